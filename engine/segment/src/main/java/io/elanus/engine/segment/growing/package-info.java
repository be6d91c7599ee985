@NullMarked
package io.elanus.engine.segment.growing;

import org.jspecify.annotations.NullMarked;
