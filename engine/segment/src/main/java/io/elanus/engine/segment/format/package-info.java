@NullMarked
package io.elanus.engine.segment.format;

import org.jspecify.annotations.NullMarked;
