@NullMarked
package io.elanus.engine.log.memory;

import org.jspecify.annotations.NullMarked;
