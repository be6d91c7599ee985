@NullMarked
package io.elanus.engine.segment.search;

import org.jspecify.annotations.NullMarked;
