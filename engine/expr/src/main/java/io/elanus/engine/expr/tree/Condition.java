package io.elanus.engine.expr.tree;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorText;
import io.elanus.base.trace.FilterProfile;
import org.jspecify.annotations.Nullable;

/// A part of a filter under which `explain` reports work.
///
/// Thread-safe.
public final class Condition {
  private static final int MAX_CHARS = 200;

  private final Expr expr;

  /// Formatted on first use, because few requests are explained.
  private volatile @Nullable String text;

  public Condition(Expr expr) {
    this.expr = expr;
  }

  public Expr expr() {
    return expr;
  }

  /// Adds to the [current][FilterProfile#current] profile, if there is one.
  ///
  /// @param method how the rows were evaluated, as the guide to searches lists it
  public void report(String method, long rows, long bytes) {
    FilterProfile profile = FilterProfile.current();
    if (profile != null) {
      String known = text;
      if (known == null) {
        known = format();
        text = known;
      }
      profile.add(known, method, rows, bytes);
    }
  }

  private String format() {
    try {
      return ErrorText.abbreviate(FilterFormatter.of(expr), MAX_CHARS);
    } catch (DbException e) {
      return FilterProfile.OTHERS; // An infinite constant has no literal.
    }
  }
}
