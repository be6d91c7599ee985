package io.elanus.engine.expr.eval;

import io.elanus.base.work.WorkScope;
import io.elanus.engine.expr.index.ScalarIndex;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;

/// How indexes find the rows of a test; nothing is read before [#addTo].
///
/// Immutable.
abstract sealed class Access {
  /// Entries of indexes that finding the rows reads: its price.
  final long entries;

  /// It finds at most so many rows.
  final long matches;

  /// Whether it finds just the rows of the test, or candidates among which they are.
  final boolean isExact;

  private Access(long entries, long matches, boolean isExact) {
    this.entries = entries;
    this.matches = matches;
    this.isExact = isExact;
  }

  /// Sets the bits of the rows.
  abstract void addTo(long[] bits);

  /// What is read, in words.
  abstract void describe(StringBuilder out);

  /// Runs of keys: pairs of the first one and the one behind the last.
  static final class Runs extends Access {
    private final String field;
    private final ScalarIndex index;
    private final int[] runs;

    Runs(String field, ScalarIndex index, int[] runs, boolean isExact) {
      this(field, index, runs, entriesOf(index, runs), isExact);
    }

    private Runs(String field, ScalarIndex index, int[] runs, long entries, boolean isExact) {
      super(entries, Math.min(entries, index.values().rows()), isExact);
      this.field = field;
      this.index = index;
      this.runs = runs;
    }

    private static long entriesOf(ScalarIndex index, int[] runs) {
      long entries = 0;
      for (int i = 0; i < runs.length; i += 2) {
        entries += index.values().entries(runs[i], runs[i + 1]);
      }
      return entries;
    }

    @Override
    void addTo(long[] bits) {
      WorkScope.checkCancelled();
      for (int i = 0; i < runs.length; i += 2) {
        index.values().addRows(runs[i], runs[i + 1], bits);
      }
    }

    @Override
    void describe(StringBuilder out) {
      out.append(field).append(':').append(entries);
    }

    /// Whether both are one run of an index in which each row has one key at most.
    boolean joins(Runs other) {
      return index.values() == other.index.values()
          && index.hasSingleKeys()
          && runs.length == 2
          && other.runs.length == 2;
    }

    /// The rows of both; only when [#joins].
    Runs and(Runs other) {
      int from = Math.max(runs[0], other.runs[0]);
      int to = Math.max(from, Math.min(runs[1], other.runs[1]));
      return new Runs(field, index, new int[] {from, to}, isExact && other.isExact);
    }
  }

  /// The rows of a set that another access doesn't find.
  static final class Others extends Access {
    private final Access found;
    private final long[] all;

    /// `found` has to be exact.
    Others(Access found, long[] all, int rows) {
      super(found.entries + all.length, rows, true);
      this.found = found;
      this.all = all;
    }

    @Override
    void addTo(long[] bits) {
      long[] not = new long[all.length];
      found.addTo(not);
      for (int w = 0; w < not.length; w++) {
        bits[w] |= all[w] & ~not[w];
      }
    }

    @Override
    void describe(StringBuilder out) {
      out.append("not ");
      found.describe(out);
    }
  }

  /// Rows that any of the parts finds.
  static final class Any extends Access {
    private final List<Access> parts;

    private Any(List<Access> parts, long entries, long matches, boolean isExact) {
      super(entries, matches, isExact);
      this.parts = parts;
    }

    static Any of(List<Access> parts) {
      long entries = 0;
      long matches = 0;
      boolean exact = true;
      for (Access part : parts) {
        entries += part.entries;
        matches += part.matches;
        exact &= part.isExact;
      }
      return new Any(parts, entries, matches, exact);
    }

    @Override
    void addTo(long[] bits) {
      parts.forEach(part -> part.addTo(bits));
    }

    @Override
    void describe(StringBuilder out) {
      join(parts, " or ", out);
    }
  }

  /// Rows that all of the parts find.
  static final class All extends Access {
    private final List<Access> parts;

    private All(List<Access> parts, long entries, boolean isExact) {
      super(entries, parts.getFirst().matches, isExact);
      this.parts = parts;
    }

    /// Takes the part that finds least, and the others as long as reading them costs less than
    /// looking at the rows that are left. What isn't taken makes the rest candidates.
    static Access of(List<Access> parts, boolean isWhole) {
      List<Access> joined = joinedRuns(parts);
      joined.sort(Comparator.comparingLong((Access part) -> part.matches));
      List<Access> taken = new ArrayList<>();
      long entries = 0;
      boolean exact = isWhole;
      for (Access part : joined) {
        if (taken.isEmpty() || part.entries < Lookup.ROW_PRICE * taken.getFirst().matches) {
          taken.add(part);
          entries += part.entries;
          exact &= part.isExact;
        } else {
          exact = false;
        }
      }
      return taken.size() == 1 && taken.getFirst().isExact == exact
          ? taken.getFirst()
          : new All(taken, entries, exact);
    }

    /// Bounds of one field from both sides become one run.
    private static List<Access> joinedRuns(List<Access> parts) {
      List<Access> joined = new ArrayList<>();
      for (Access part : parts) {
        int at = 0;
        while (at < joined.size()
            && !(part instanceof Runs runs
                && joined.get(at) instanceof Runs other
                && runs.joins(other))) {
          at++;
        }
        if (at == joined.size()) {
          joined.add(part);
        } else {
          joined.set(at, ((Runs) part).and((Runs) joined.get(at)));
        }
      }
      return joined;
    }

    @Override
    void addTo(long[] bits) {
      long[] all = new long[bits.length];
      parts.getFirst().addTo(all);
      for (Access part : parts.subList(1, parts.size())) {
        long[] one = new long[bits.length];
        part.addTo(one);
        for (int w = 0; w < all.length; w++) {
          all[w] &= one[w];
        }
      }
      for (int w = 0; w < all.length; w++) {
        bits[w] |= all[w];
      }
    }

    @Override
    void describe(StringBuilder out) {
      join(parts, " and ", out);
    }
  }

  private static void join(List<Access> parts, String word, StringBuilder out) {
    out.append('(');
    for (int i = 0; i < parts.size(); i++) {
      out.append(i == 0 ? "" : word);
      parts.get(i).describe(out);
    }
    out.append(')');
  }
}
