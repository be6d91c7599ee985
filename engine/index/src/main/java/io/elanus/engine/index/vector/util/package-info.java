@NullMarked
package io.elanus.engine.index.vector.util;

import org.jspecify.annotations.NullMarked;
