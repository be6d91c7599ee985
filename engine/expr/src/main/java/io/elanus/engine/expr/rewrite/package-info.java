/// Rewrites filters into equivalent ones that are cheaper to evaluate, and applies the cast
/// functions of indexes to them.
@NullMarked
package io.elanus.engine.expr.rewrite;

import org.jspecify.annotations.NullMarked;
