/// The typed tree of a filter and what can be asked of it without data: start at [Expr], then
/// [ExprAnalysis].
@NullMarked
package io.elanus.engine.expr.tree;

import org.jspecify.annotations.NullMarked;
