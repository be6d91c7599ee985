@NullMarked
package io.elanus.engine.index.vector.sparse;

import org.jspecify.annotations.NullMarked;
