package io.elanus.engine.expr.plan;

import io.elanus.base.work.WorkScope;
import io.elanus.engine.expr.index.ScalarIndex;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;

/// How indexes find the rows of a test; nothing is read before [#addTo].
///
/// Immutable.
public abstract sealed class AccessPath {
  /// Entries of indexes that finding the rows reads: its price.
  final long entries;

  /// It finds at most so many rows.
  final long maxRows;

  /// Whether it finds just the rows of the test, or candidates among which they are.
  final boolean isExact;

  private AccessPath(long entries, long maxRows, boolean isExact) {
    this.entries = entries;
    this.maxRows = maxRows;
    this.isExact = isExact;
  }

  /// Sets the bits of the rows.
  abstract void addTo(long[] bits);

  /// What is read, in words.
  abstract void describe(StringBuilder out);

  /// Runs of keys: pairs of the first one and the one behind the last.
  static final class KeyRanges extends AccessPath {
    private final String field;
    private final ScalarIndex index;
    private final int[] ordinalRanges;

    KeyRanges(String field, ScalarIndex index, int[] ordinalRanges, boolean isExact) {
      this(field, index, ordinalRanges, countEntries(index, ordinalRanges), isExact);
    }

    private KeyRanges(
        String field, ScalarIndex index, int[] ordinalRanges, long entries, boolean isExact) {
      super(entries, Math.min(entries, index.values().rows()), isExact);
      this.field = field;
      this.index = index;
      this.ordinalRanges = ordinalRanges;
    }

    private static long countEntries(ScalarIndex index, int[] ordinalRanges) {
      long entries = 0;
      for (int i = 0; i < ordinalRanges.length; i += 2) {
        entries += index.values().entries(ordinalRanges[i], ordinalRanges[i + 1]);
      }
      return entries;
    }

    @Override
    void addTo(long[] bits) {
      WorkScope.checkCancelled();
      for (int i = 0; i < ordinalRanges.length; i += 2) {
        index.values().addRows(ordinalRanges[i], ordinalRanges[i + 1], bits);
      }
    }

    @Override
    void describe(StringBuilder out) {
      out.append(field).append(':').append(entries);
    }

    /// Whether both are one run of an index in which each row has one key at most.
    boolean canIntersect(KeyRanges other) {
      return index.values() == other.index.values()
          && index.isSingleValued()
          && ordinalRanges.length == 2
          && other.ordinalRanges.length == 2;
    }

    /// The rows of both; only when [#canIntersect].
    KeyRanges intersect(KeyRanges other) {
      int from = Math.max(ordinalRanges[0], other.ordinalRanges[0]);
      int to = Math.max(from, Math.min(ordinalRanges[1], other.ordinalRanges[1]));
      return new KeyRanges(field, index, new int[] {from, to}, isExact && other.isExact);
    }
  }

  /// The rows of a set that another access doesn't find.
  static final class Complement extends AccessPath {
    private final AccessPath excluded;
    private final long[] nonNullRows;

    /// `excluded` has to be exact.
    Complement(AccessPath excluded, long[] nonNullRows, int rows) {
      super(excluded.entries + nonNullRows.length, rows, true);
      this.excluded = excluded;
      this.nonNullRows = nonNullRows;
    }

    @Override
    void addTo(long[] bits) {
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

  /// Rows that any of the parts finds.
  public static final class Union extends AccessPath {
    private final List<AccessPath> children;

    private Union(List<AccessPath> children, long entries, long maxRows, boolean isExact) {
      super(entries, maxRows, isExact);
      this.children = children;
    }

    public static Union of(List<AccessPath> children) {
      long entries = 0;
      long maxRows = 0;
      boolean exact = true;
      for (AccessPath child : children) {
        entries += child.entries;
        maxRows += child.maxRows;
        exact &= child.isExact;
      }
      return new Union(children, entries, maxRows, exact);
    }

    @Override
    void addTo(long[] bits) {
      children.forEach(child -> child.addTo(bits));
    }

    @Override
    void describe(StringBuilder out) {
      join(children, " or ", out);
    }
  }

  /// Rows that all of the parts find.
  public static final class Intersection extends AccessPath {
    private final List<AccessPath> children;

    private Intersection(List<AccessPath> children, long entries, boolean isExact) {
      super(entries, children.getFirst().maxRows, isExact);
      this.children = children;
    }

    /// Takes the part that finds least, and the others as long as reading them costs less than
    /// looking at the rows that are left. What isn't taken makes the rest candidates.
    public static AccessPath of(List<AccessPath> children, boolean coversAllOperands) {
      List<AccessPath> joined = intersectRanges(children);
      joined.sort(Comparator.comparingLong((AccessPath child) -> child.maxRows));
      List<AccessPath> selected = new ArrayList<>();
      long entries = 0;
      boolean exact = coversAllOperands;
      for (AccessPath child : joined) {
        if (selected.isEmpty()
            || child.entries < IndexPlanner.ROW_COST * selected.getFirst().maxRows) {
          selected.add(child);
          entries += child.entries;
          exact &= child.isExact;
        } else {
          exact = false;
        }
      }
      return selected.size() == 1 && selected.getFirst().isExact == exact
          ? selected.getFirst()
          : new Intersection(selected, entries, exact);
    }

    /// Bounds of one field from both sides become one run.
    private static List<AccessPath> intersectRanges(List<AccessPath> children) {
      List<AccessPath> joined = new ArrayList<>();
      for (AccessPath child : children) {
        int slot = 0;
        while (slot < joined.size()
            && !(child instanceof KeyRanges ranges
                && joined.get(slot) instanceof KeyRanges other
                && ranges.canIntersect(other))) {
          slot++;
        }
        if (slot == joined.size()) {
          joined.add(child);
        } else {
          joined.set(slot, ((KeyRanges) child).intersect((KeyRanges) joined.get(slot)));
        }
      }
      return joined;
    }

    @Override
    void addTo(long[] bits) {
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
