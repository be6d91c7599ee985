@NullMarked
package io.elanus.engine.index.vector.spi;

import org.jspecify.annotations.NullMarked;
