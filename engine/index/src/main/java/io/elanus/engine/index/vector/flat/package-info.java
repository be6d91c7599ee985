@NullMarked
package io.elanus.engine.index.vector.flat;

import org.jspecify.annotations.NullMarked;
