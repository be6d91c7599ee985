package io.elanus.role.proxy.plan;

import io.elanus.engine.expr.tree.Expr;

/// A parsed and type-checked filter.
///
/// @param text the expression sent to the shards, with templates substituted; empty to match every
///   row
public record FilterPlan(Expr expr, String text) {
  static final FilterPlan ALL = new FilterPlan(Expr.TRUE, "");

  /// Returns a plan that can only be sent to the shards. It does not retain the tree, whose size is
  /// not bounded by the text.
  public FilterPlan textOnly() {
    return new FilterPlan(Expr.TRUE, text);
  }
}
