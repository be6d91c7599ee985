package io.elanus.role.proxy.plan;

import io.elanus.engine.expr.tree.Expr;
import io.elanus.engine.expr.tree.FilterFormatter;
import java.util.List;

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

  /// Returns the text without the conjuncts that exclude a list of primary keys.
  public String textWithoutExcludedKeys() {
    if (RowRules.conjuncts(expr).noneMatch(FilterPlan::excludesKeys)) {
      return text;
    }
    List<Expr> rest = RowRules.conjuncts(expr).filter(each -> !excludesKeys(each)).toList();
    return rest.isEmpty()
        ? ""
        : FilterFormatter.of(rest.size() == 1 ? rest.getFirst() : new Expr.And(rest));
  }

  private static boolean excludesKeys(Expr condition) {
    return condition instanceof Expr.Not(Expr.In keys) && keys.field().field().isPrimaryKey();
  }
}
