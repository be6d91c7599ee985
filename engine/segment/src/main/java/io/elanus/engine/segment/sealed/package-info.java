@NullMarked
package io.elanus.engine.segment.sealed;

import org.jspecify.annotations.NullMarked;
