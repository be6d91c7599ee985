@NullMarked
package io.elanus.engine.index.vector.dense;

import org.jspecify.annotations.NullMarked;
