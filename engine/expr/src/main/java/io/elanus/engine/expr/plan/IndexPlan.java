package io.elanus.engine.expr.plan;

import io.elanus.engine.expr.tree.Condition;
import java.util.HashSet;
import java.util.Set;

/// The index lookups that serve a filter on one column source.
///
/// Immutable. Valid as long as that source is.
public final class IndexPlan {
  private final AccessPath access;
  private final int rows;

  public IndexPlan(AccessPath access, int rows) {
    this.access = access;
    this.rows = rows;
  }

  /// Returns true if [#rows] is the filter's result, false if the filter must still be applied to
  /// it.
  public boolean isExact() {
    return access.isExact;
  }

  /// Returns the conditions that have the same value in all of [#rows]. For a conjunct of the whole
  /// filter, that value is true.
  public Set<Condition> provenConditions() {
    Set<Condition> proven = new HashSet<>();
    access.collectProven(proven);
    return proven;
  }

  /// Runs the lookups and returns a new bit set with one bit per row.
  public long[] rows() {
    long[] bits = new long[Math.ceilDiv(rows, Long.SIZE)];
    access.addTo(bits);
    return bits;
  }

  /// Returns the worst-case cost of the lookups and of testing the candidates, in postings.
  public long cost() {
    return access.postingCount + (access.isExact ? 0 : IndexPlanner.ROW_COST * access.maxRows);
  }

  /// Lists each field with the number of postings read, for example `(price:120 and not color:7),
  /// then tested`.
  @Override
  public String toString() {
    StringBuilder out = new StringBuilder();
    access.describe(out);
    return out.append(access.isExact ? "" : ", then tested").toString();
  }
}
