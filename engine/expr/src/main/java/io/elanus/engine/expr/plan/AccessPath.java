package io.elanus.engine.expr.plan;

import io.elanus.base.work.WorkScope;
import io.elanus.engine.expr.index.ScalarIndex;
import io.elanus.engine.expr.index.ValueIndex;
import io.elanus.engine.expr.tree.Condition;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Set;

/// A way to find the rows of a predicate in scalar indexes. No postings are read until [#addTo] is
/// called.
///
/// Not modified once its plan is complete.
public abstract sealed class AccessPath {
  /// The number of postings read, which is the cost of this path.
  final long postingCount;

  /// An upper bound of the number of rows found.
  final long maxRows;

  /// True if the path finds exactly the matching rows, false if it finds a superset.
  final boolean isExact;

  /// The conditions that this path evaluates as a whole.
  final List<Condition> conditions = new ArrayList<>(0);

  private AccessPath(long postingCount, long maxRows, boolean isExact) {
    this.postingCount = postingCount;
    this.maxRows = maxRows;
    this.isExact = isExact;
  }

  /// Reads the indexes and sets the bit of each row found.
  final void addTo(long[] bits) {
    read(bits);
    for (Condition condition : conditions) {
      condition.report("scalar index", postingCount, Integer.BYTES * postingCount);
    }
  }

  abstract void read(long[] bits);

  /// Makes `explain` report the postings of this path under `condition`. Returns this path.
  public AccessPath serving(Condition condition) {
    conditions.add(condition);
    return this;
  }

  /// Adds the conditions that have the value that they were planned for in all rows of this path.
  void collectProven(Set<Condition> proven) {
    if (isExact) {
      proven.addAll(conditions);
    }
  }

  /// Appends a description for explain output.
  abstract void describe(StringBuilder out);

  /// Reads ranges of one index, given as pairs of inclusive start and exclusive end ordinals.
  static final class KeyRanges extends AccessPath {
    private final String field;
    private final ScalarIndex index;
    private final int[] ordinalRanges;

    KeyRanges(String field, ScalarIndex index, int[] ordinalRanges, boolean isExact) {
      this(field, index, ordinalRanges, countPostings(index, ordinalRanges), isExact);
    }

    private KeyRanges(
        String field, ScalarIndex index, int[] ordinalRanges, long postingCount, boolean isExact) {
      super(postingCount, Math.min(postingCount, index.values().rows()), isExact);
      this.field = field;
      this.index = index;
      this.ordinalRanges = ordinalRanges;
    }

    private static long countPostings(ScalarIndex index, int[] ordinalRanges) {
      long postingCount = 0;
      for (int i = 0; i < ordinalRanges.length; i += 2) {
        postingCount += index.values().postingCount(ordinalRanges[i], ordinalRanges[i + 1]);
      }
      return postingCount;
    }

    @Override
    void read(long[] bits) {
      WorkScope.checkCancelled();
      for (int i = 0; i < ordinalRanges.length; i += 2) {
        index.values().addRows(ordinalRanges[i], ordinalRanges[i + 1], bits);
      }
    }

    @Override
    void describe(StringBuilder out) {
      out.append(field).append(':').append(postingCount);
    }

    /// Returns whether this path reads one range of a single-valued index.
    boolean canIntersect() {
      return index.isSingleValued() && ordinalRanges.length == 2;
    }

    /// Returns the overlap of ranges of the same index. Requires [#canIntersect] of each.
    static KeyRanges intersect(List<KeyRanges> ranges) {
      int from = 0;
      int to = Integer.MAX_VALUE;
      boolean exact = true;
      for (KeyRanges range : ranges) {
        from = Math.max(from, range.ordinalRanges[0]);
        to = Math.min(to, range.ordinalRanges[1]);
        exact &= range.isExact;
      }
      KeyRanges last = ranges.getLast();
      KeyRanges overlap =
          new KeyRanges(last.field, last.index, new int[] {from, Math.max(from, to)}, exact);
      ranges.forEach(range -> overlap.conditions.addAll(range.conditions));
      return overlap;
    }
  }

  /// The non-null rows that another path does not find.
  static final class Complement extends AccessPath {
    private final AccessPath excluded;
    private final long[] nonNullRows;

    /// Creates the complement of `excluded`, which must be exact. Each word of the bit set
    /// `nonNullRows` costs as much as one posting.
    Complement(AccessPath excluded, long[] nonNullRows, int rows) {
      super(excluded.postingCount + nonNullRows.length, rows, /* isExact= */ true);
      this.excluded = excluded;
      this.nonNullRows = nonNullRows;
    }

    @Override
    void read(long[] bits) {
      long[] excludedRows = new long[nonNullRows.length];
      excluded.addTo(excludedRows);
      for (int w = 0; w < excludedRows.length; w++) {
        bits[w] |= nonNullRows[w] & ~excludedRows[w];
      }
    }

    @Override
    void describe(StringBuilder out) {
      out.append("not ");
      excluded.describe(out);
    }
  }

  /// The rows that at least one child finds.
  public static final class Union extends AccessPath {
    private final List<AccessPath> children;

    private Union(List<AccessPath> children, long postingCount, long maxRows, boolean isExact) {
      super(postingCount, maxRows, isExact);
      this.children = children;
    }

    /// Returns the union, which is exact if all children are.
    public static Union of(List<AccessPath> children) {
      long postingCount = 0;
      long maxRows = 0;
      boolean exact = true;
      for (AccessPath child : children) {
        postingCount += child.postingCount;
        maxRows += child.maxRows;
        exact &= child.isExact;
      }
      return new Union(children, postingCount, maxRows, exact);
    }

    @Override
    void read(long[] bits) {
      children.forEach(child -> child.addTo(bits));
    }

    @Override
    void describe(StringBuilder out) {
      join(children, " or ", out);
    }
  }

  /// The rows that all children find.
  public static final class Intersection extends AccessPath {
    private final List<AccessPath> children;

    private Intersection(List<AccessPath> children, long postingCount, boolean isExact) {
      super(postingCount, children.getFirst().maxRows, isExact);
      this.children = children;
    }

    /// Intersects the most selective child with every other child that is cheaper to read than
    /// testing the candidate rows. Skipping a child makes the result inexact.
    ///
    /// @param coversAllOperands whether the children represent the entire predicate
    public static AccessPath of(List<AccessPath> children, boolean coversAllOperands) {
      List<AccessPath> joined = intersectRanges(children);
      joined.sort(Comparator.comparingLong((AccessPath child) -> child.maxRows));
      List<AccessPath> selected = new ArrayList<>();
      long postingCount = 0;
      boolean exact = coversAllOperands;
      for (AccessPath child : joined) {
        if (selected.isEmpty()
            || child.postingCount < IndexPlanner.ROW_COST * selected.getFirst().maxRows) {
          selected.add(child);
          postingCount += child.postingCount;
          exact &= child.isExact;
        } else {
          exact = false;
        }
      }
      return selected.size() == 1 && selected.getFirst().isExact == exact
          ? selected.getFirst()
          : new Intersection(selected, postingCount, exact);
    }

    /// Combines ranges of the same index, so that `a > 1 and a < 5` reads a single range.
    private static List<AccessPath> intersectRanges(List<AccessPath> children) {
      List<AccessPath> joined = new ArrayList<>();
      IdentityHashMap<ValueIndex, List<KeyRanges>> rangesByIndex = new IdentityHashMap<>();
      for (AccessPath child : children) {
        if (child instanceof KeyRanges ranges && ranges.canIntersect()) {
          rangesByIndex.computeIfAbsent(ranges.index.values(), _ -> new ArrayList<>()).add(ranges);
        }
      }
      for (AccessPath child : children) {
        if (child instanceof KeyRanges ranges && ranges.canIntersect()) {
          // The overlap takes the place of the first range of its index.
          List<KeyRanges> all = rangesByIndex.remove(ranges.index.values());
          if (all != null) {
            joined.add(all.size() == 1 ? child : KeyRanges.intersect(all));
          }
        } else {
          joined.add(child);
        }
      }
      return joined;
    }

    @Override
    void collectProven(Set<Condition> proven) {
      super.collectProven(proven);
      children.forEach(child -> child.collectProven(proven));
    }

    @Override
    void read(long[] bits) {
      // Each level of a nested filter holds two bit sets.
      long scratchBytes = 2L * Long.BYTES * bits.length;
      WorkScope.reserve(scratchBytes);
      long[] all = new long[bits.length];
      children.getFirst().addTo(all);
      for (AccessPath child : children.subList(1, children.size())) {
        long[] childRows = new long[bits.length];
        child.addTo(childRows);
        for (int w = 0; w < all.length; w++) {
          all[w] &= childRows[w];
        }
      }
      for (int w = 0; w < all.length; w++) {
        bits[w] |= all[w];
      }
      WorkScope.release(scratchBytes);
    }

    @Override
    void describe(StringBuilder out) {
      join(children, " and ", out);
    }
  }

  private static void join(List<AccessPath> children, String separator, StringBuilder out) {
    out.append('(');
    for (int i = 0; i < children.size(); i++) {
      out.append(i == 0 ? "" : separator);
      children.get(i).describe(out);
    }
    out.append(')');
  }
}
