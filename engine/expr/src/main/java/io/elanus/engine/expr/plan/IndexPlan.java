package io.elanus.engine.expr.plan;

/// How indexes find the rows of a filter.
///
/// Immutable; valid as long as the rows that it was made for.
public final class IndexPlan {
  private final AccessPath access;
  private final int rows;

  public IndexPlan(AccessPath access, int rows) {
    this.access = access;
    this.rows = rows;
  }

  /// Whether just the rows that pass are found; otherwise each has still to be tested.
  public boolean isExact() {
    return access.isExact;
  }

  /// The rows found, a bit each.
  public long[] rows() {
    long[] bits = new long[Math.ceilDiv(rows, Long.SIZE)];
    access.addTo(bits);
    return bits;
  }

  /// The most that finding and testing the rows costs, in entries of an index.
  public long cost() {
    return access.entries + (access.isExact ? 0 : IndexPlanner.ROW_COST * access.maxRows);
  }

  /// Fields with the number of index entries read, e.g. `(price:120 and not color:7), then tested`.
  @Override
  public String toString() {
    StringBuilder out = new StringBuilder();
    access.describe(out);
    return out.append(access.isExact ? "" : ", then tested").toString();
  }
}
