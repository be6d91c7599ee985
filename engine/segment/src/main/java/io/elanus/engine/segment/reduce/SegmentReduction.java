package io.elanus.engine.segment.reduce;

import io.elanus.base.column.Column;
import io.elanus.base.column.Columns;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.reduce.Reducer;
import io.elanus.base.reduce.Reduction;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.segment.RowBatches;
import io.elanus.engine.segment.Selection;
import io.elanus.engine.segment.format.HashedKeys;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Sorts or groups the matches in the segments of one node. One reducer takes the segments in the
/// order of their ids, so that memory does not grow with their number and sums are reproducible.
///
/// Groups cover all matches. A sort returns only the newest match of each primary key, by the rules
/// of [io.elanus.base.merge.RowMerge]. It looks up just the keys that it is about to return, and
/// sorts again without their older rows if there are any. Usually there are none, because an upsert
/// deletes them.
///
/// Not thread-safe.
public final class SegmentReduction {
  private static final int CANDIDATES_FACTOR = 8;
  private static final int MAX_CANDIDATES = 1 << 16;

  /// A [Version] with its entry in a map.
  private static final int VERSION_BYTES = 96;

  private final Reduction reduction;
  private final List<SegmentMatches> matches;

  /// A matching row of the segment at index `source` of `matches`.
  private record Version(int source, int row) {}

  private SegmentReduction(Reduction reduction, List<SegmentMatches> all) {
    this.reduction = reduction;
    this.matches = new ArrayList<>(all);
    matches.removeIf(each -> each.rows().isEmpty());
    matches.sort(Comparator.comparing(SegmentMatches::id));
  }

  /// Applies `reduction`, whose last key must be the primary key if it sorts.
  ///
  /// @return null if so many superseded rows precede the result that merging all matches by key is
  ///   cheaper
  /// @throws io.elanus.base.error.DbException PARAMETER_INVALID if there are too many groups
  public static @Nullable List<Column> run(Reduction reduction, List<SegmentMatches> matches) {
    SegmentReduction work = new SegmentReduction(reduction, matches);
    return reduction.sortsRows() ? work.sort() : work.reduce(reduction);
  }

  private List<Column> reduce(Reduction wanted) {
    Reducer reducer = Reducer.of(wanted);
    matches.forEach(segment -> segment.addTo(reducer, wanted));
    return reducer.result();
  }

  private @Nullable List<Column> sort() {
    long candidates = reduction.limit();
    while (true) {
      List<Column> first = sortUnlessRepeated(reduction);
      if (first != null) {
        WorkScope.reserve(Columns.sizeBytes(first));
        return first;
      }
      if (candidates >= MAX_CANDIDATES) {
        return null;
      }
      candidates = Math.min(MAX_CANDIDATES, candidates * CANDIDATES_FACTOR);
      List<Column> _ = sortUnlessRepeated(reduction.withLimit((int) candidates));
    }
  }

  /// Returns the first rows if each is the only match of its key. Otherwise, it removes the older
  /// matches of their keys and returns null.
  private @Nullable List<Column> sortUnlessRepeated(Reduction wanted) {
    try (var _ = WorkScope.temporary()) {
      List<Column> first = reduce(wanted);
      PrimaryKeys sorted = PrimaryKeys.ofColumn(first.getLast());
      if (sorted.size() == 0) {
        return first;
      }
      HashedKeys keys = new HashedKeys(PrimaryKeys.copyOf(sorted.positions().keySet()));
      List<int[]> found = new ArrayList<>();
      for (SegmentMatches each : matches) {
        WorkScope.checkCancelled();
        found.add(each.segment().rowsOf(keys, each.rows()));
        WorkScope.reserve((long) Integer.BYTES * found.getLast().length);
      }
      if (found.stream().mapToLong(rows -> rows.length).sum() == keys.keys().size()) {
        return first;
      }
      removeSuperseded(found);
      return null;
    }
  }

  /// Removes all of `found`, which has rows for each of `matches`, except the newest of each key.
  private void removeSuperseded(List<int[]> found) {
    Map<Object, Version> newest = new HashMap<>();
    for (int source = 0; source < found.size(); source++) {
      int index = source;
      int[] rows = found.get(source);
      RowBatches.forEachKey(
          matches.get(source).segment(),
          rows,
          (key, i) -> newest.merge(key, new Version(index, rows[i]), this::newer));
    }
    WorkScope.reserve((long) VERSION_BYTES * newest.size());
    Set<Version> kept = new HashSet<>(newest.values());
    for (int source = 0; source < found.size(); source++) {
      int index = source;
      int[] older =
          Arrays.stream(found.get(source))
              .filter(row -> !kept.contains(new Version(index, row)))
              .sorted()
              .toArray();
      if (older.length > 0) {
        SegmentMatches own = matches.get(source);
        Selection rest = own.rows().without(Selection.ofList(own.rows().bound(), older));
        matches.set(source, new SegmentMatches(own.id(), own.partition(), own.segment(), rest));
      }
    }
  }

  private Version newer(Version a, Version b) {
    SegmentMatches ofA = matches.get(a.source);
    SegmentMatches ofB = matches.get(b.source);
    int order = Long.compareUnsigned(ofA.segment().rowTsAt(a.row), ofB.segment().rowTsAt(b.row));
    if (order == 0) {
      order = Long.compare(ofB.partition().value(), ofA.partition().value());
    }
    if (order == 0) {
      order = a.source == b.source ? a.row - b.row : b.source - a.source;
    }
    return order > 0 ? a : b;
  }
}
