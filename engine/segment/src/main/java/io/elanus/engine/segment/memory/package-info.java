@NullMarked
package io.elanus.engine.segment.memory;

import org.jspecify.annotations.NullMarked;
