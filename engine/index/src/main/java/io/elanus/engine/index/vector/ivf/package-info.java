@NullMarked
package io.elanus.engine.index.vector.ivf;

import org.jspecify.annotations.NullMarked;
