package io.elanus.engine.expr.tree;

import io.elanus.base.column.PrimaryKeys;
import org.jspecify.annotations.Nullable;

/// A filter decomposed into a list of primary keys and a residual predicate.
///
/// @param condition the part of the filter that lists the keys
/// @param residual the predicate that the rows must also satisfy, or null if there is none
public record PrimaryKeyLookup(PrimaryKeys keys, Expr condition, @Nullable Expr residual) {
  /// Returns whether the keys alone are equivalent to the filter.
  public boolean isExact() {
    return residual == null;
  }
}
