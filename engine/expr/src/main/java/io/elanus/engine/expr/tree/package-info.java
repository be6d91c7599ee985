/// The typed expression tree of a filter, its operators and its static analysis.
///
/// Start at [Expr]. [ExprAnalysis] derives facts that need no data, and [FilterFormatter] converts
/// a tree back to a string. Trees are immutable and bound to the schema they were parsed with.
@NullMarked
package io.elanus.engine.expr.tree;

import org.jspecify.annotations.NullMarked;
