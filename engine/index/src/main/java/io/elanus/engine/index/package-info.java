@NullMarked
package io.elanus.engine.index;

import org.jspecify.annotations.NullMarked;
