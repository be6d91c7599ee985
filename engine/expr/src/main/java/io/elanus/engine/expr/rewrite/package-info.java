/// Rewrites filters into equivalent ones that are cheaper to evaluate.
@NullMarked
package io.elanus.engine.expr.rewrite;

import org.jspecify.annotations.NullMarked;
