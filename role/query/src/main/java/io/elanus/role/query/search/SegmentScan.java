package io.elanus.role.query.search;

import io.elanus.base.id.PartitionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.merge.RowPartitions;
import io.elanus.base.trace.Span;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.segment.Segment;
import io.elanus.engine.segment.SegmentFilter;
import io.elanus.engine.segment.Selection;
import io.elanus.engine.segment.format.HashedKeys;
import io.elanus.engine.segment.reduce.SegmentMatches;
import io.elanus.role.query.reduce.MergedRows;
import io.elanus.role.query.reduce.SortedRows;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// Finds or counts the rows that match a filter in local segments. Each segment is one unit of
/// work.
///
/// Units may run concurrently. Results may be read only after all units have completed.
public final class SegmentScan implements SegmentWork {
  /// Below this number of rows, extra threads cost more than they save.
  private static final long MIN_PARALLEL_ROWS = 20_000;

  /// The same for the lookups of primary keys, which are the keys times the segments.
  private static final long MIN_PARALLEL_LOOKUPS = 256;

  /// A unit with more matches defers collecting them to [#merge], which can wait for memory.
  private static final int MAX_ROWS_IN_UNIT = 16_384;

  private final @Nullable SegmentFilter filter;
  private final List<SegmentTarget> targets;
  private final long limit;
  private final boolean countOnly;
  private final Span span;
  private final SortedRows[] results;
  private final long[] counts;

  /// By target, the matches that [#merge] has yet to collect, or null if they are in `results`.
  private final @Nullable Selection[] deferred;

  private boolean keepsMatches;

  /// Creates a scan.
  ///
  /// @param filter null to match all rows
  /// @param limit the maximum number of rows, or -1 for no limit
  /// @param countOnly whether to count the matches without collecting them
  /// @param span the parent of the per-segment trace spans
  public SegmentScan(
      @Nullable SegmentFilter filter,
      List<SegmentTarget> targets,
      long limit,
      boolean countOnly,
      Span span) {
    this.span = span;
    this.filter = filter;
    this.targets = targets;
    this.limit = limit;
    this.countOnly = countOnly;
    this.results = new SortedRows[targets.size()];
    this.counts = new long[targets.size()];
    this.deferred = new Selection[targets.size()];
  }

  @Override
  public int unitCount() {
    return targets.size();
  }

  @Override
  public int maxExtraThreads() {
    HashedKeys lookup = filter == null ? null : filter.lookup();
    if (targets.size() < 2
        || (lookup != null
            && (long) lookup.keys().size() * targets.size() < MIN_PARALLEL_LOOKUPS)) {
      return 0;
    }
    long rows = 0;
    for (SegmentTarget target : targets) {
      rows += target.segment().rows();
    }
    return rows < MIN_PARALLEL_ROWS || (filter == null && countOnly) ? 0 : targets.size() - 1;
  }

  @Override
  public void runUnit(int unit) {
    Segment segment = targets.get(unit).segment();
    Span segmentSpan = targets.get(unit).startSpan(span, "Segment-Query");
    try {
      int[] first = null;
      if (filter != null && !countOnly) {
        try (var _ = WorkScope.temporary()) {
          first = targets.get(unit).firstMatches(filter, limit, span);
        }
      }
      if (first != null) {
        counts[unit] = first.length;
        segmentSpan.with("rows.passed", first.length).with("filter.plan", "key order");
        WorkScope.reserve(MergedRows.ROW_BYTES * first.length);
        results[unit] = withKeys(segment, first);
        return;
      }
      Selection selection;
      try (var _ = WorkScope.temporary()) {
        selection = targets.get(unit).select(filter, span);
      }
      counts[unit] = selection.cardinality();
      segmentSpan.with("rows.passed", counts[unit]);
      targets.get(unit).explain(segmentSpan, filter);
      if (keepsMatches) {
        WorkScope.reserve(selection.sizeBytes());
        deferred[unit] = selection;
      }
      if (countOnly) {
        return;
      }
      if (limited(counts[unit]) > MAX_ROWS_IN_UNIT) {
        // The retained selection takes one bit per row.
        WorkScope.reserve(selection.bound() / 8);
        deferred[unit] = selection;
      } else {
        results[unit] = rows(segment, selection);
      }
    } finally {
      SegmentTarget.endSpan(segmentSpan);
    }
  }

  private SortedRows rows(Segment segment, Selection selection) {
    WorkScope.reserve(MergedRows.ROW_BYTES * limited(selection.cardinality()));
    int[] rows;
    try (var _ = WorkScope.temporary()) {
      rows = segment.firstByKey(selection, limit);
    }
    return withKeys(segment, rows);
  }

  private static SortedRows withKeys(Segment segment, int[] rows) {
    long[] rowTs = new long[rows.length];
    for (int i = 0; i < rows.length; i++) {
      rowTs[i] = segment.rowTsAt(rows[i]);
    }
    return new SortedRows(segment.keysAt(rows), rowTs, rows);
  }

  private long limited(long rows) {
    return limit < 0 ? rows : Math.min(limit, rows);
  }

  /// Returns the bytes that [#merge] needs, given the number of rows from remote nodes.
  public long mergeBytes(long remoteRows) {
    long rows = limited(count() + remoteRows);
    for (int unit = 0; unit < counts.length; unit++) {
      rows += deferred[unit] == null ? 0 : limited(counts[unit]);
    }
    return MergedRows.ROW_BYTES * rows;
  }

  /// Merges the rows by primary key. Local segments are numbered first, followed by `remote`.
  public MergedRows merge(List<SortedRows> remote, RowPartitions partitions, boolean stringKeys) {
    List<SortedRows> sources = new ArrayList<>();
    for (int unit = 0; unit < results.length; unit++) {
      Selection selection = deferred[unit];
      sources.add(selection == null ? results[unit] : rows(targets.get(unit).segment(), selection));
    }
    sources.addAll(remote);
    return MergedRows.merge(sources, partitions, limit, stringKeys);
  }

  /// Makes a count keep its [#matches]. Must be called before the first unit runs.
  public void keepMatches() {
    keepsMatches = true;
  }

  /// Returns the matches of each segment; see [#keepMatches].
  public List<SegmentMatches> matches(Function<SegmentId, PartitionId> partitionOf) {
    List<SegmentMatches> matches = new ArrayList<>();
    for (SegmentTarget target : targets) {
      Selection rows = Objects.requireNonNull(deferred[matches.size()]);
      matches.add(
          new SegmentMatches(target.id(), partitionOf.apply(target.id()), target.segment(), rows));
    }
    return matches;
  }

  /// Returns the number of local matches. With a limit, it may omit those beyond it.
  public long count() {
    long total = 0;
    for (long count : counts) {
      total += count;
    }
    return total;
  }

  /// Makes the per-segment results eligible for garbage collection.
  public void clear() {
    Arrays.fill(results, null);
  }
}
