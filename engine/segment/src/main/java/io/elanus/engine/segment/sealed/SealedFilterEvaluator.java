package io.elanus.engine.segment.sealed;

import io.elanus.base.column.Column;
import io.elanus.base.id.FieldId;
import io.elanus.base.trace.FilterProfile;
import io.elanus.engine.expr.index.ScalarIndex;
import io.elanus.engine.expr.json.ShreddedJson;
import io.elanus.engine.expr.plan.IndexPlan;
import io.elanus.engine.expr.source.ColumnSource;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.segment.FilterResults;
import io.elanus.engine.segment.Segment;
import io.elanus.engine.segment.SegmentFilter;
import io.elanus.engine.segment.format.SegmentFormat;
import io.elanus.engine.segment.format.ZoneMap;
import io.elanus.engine.segment.format.ZonePredicate;
import io.elanus.engine.text.terms.TermIndex;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Evaluates filters on a sealed segment with its scalar indexes and zone maps. Results ignore
/// deletes and timestamps, so they never change and the most recent ones are cached.
///
/// Thread-safe.
final class SealedFilterEvaluator {
  private final SealedColumns columns;
  private final SegmentIndexes indexes;
  private final ColumnSource source = new Source();
  private final FilterResults cache;

  SealedFilterEvaluator(SealedColumns columns, SegmentIndexes indexes) {
    this.columns = columns;
    this.indexes = indexes;
    this.cache = new FilterResults(columns.allocator());
  }

  /// Returns the columns and indexes in the form that compiled predicates read.
  ColumnSource source() {
    return source;
  }

  /// Returns the plan that evaluates `filter` with scalar indexes, or null if it needs a scan.
  @Nullable IndexPlan plan(SegmentFilter filter) {
    return indexes.hasScalarIndexes()
        ? indexes.<@Nullable IndexPlan>withScalarIndexes(() -> filter.predicate().plan(source))
        : null;
  }

  /// Returns the rows that match `filter`. Results are cached by the identity of the filter.
  ///
  /// @param segment the segment of these columns, from which candidate rows are fetched
  RowSet evaluate(SegmentFilter filter, Segment segment) {
    RowSet cached = cache.get(filter);
    if (cached != null) {
      return cached;
    }
    long[] words =
        indexes.hasScalarIndexes()
            ? indexes.withScalarIndexes(() -> executeOrScan(filter, segment))
            : scan(filter);
    // Applies random_sample, if the filter has one.
    filter.predicate().sample(words);
    RowSet rows = RowSet.of(words, columns.rows());
    cache.put(filter, rows);
    return rows;
  }

  void discardResults() {
    cache.clear();
  }

  private long[] executeOrScan(SegmentFilter filter, Segment segment) {
    IndexPlan plan = filter.predicate().plan(source);
    return plan == null ? scan(filter) : execute(plan, filter, segment);
  }

  /// Returns the matches as a bit set. An inexact plan yields a superset, which is checked against
  /// the filter.
  private long[] execute(IndexPlan plan, SegmentFilter filter, Segment segment) {
    long[] words = plan.rows();
    if (!plan.isExact()) {
      filter.retainMatching(segment, source, /* firstRow= */ 0, words);
    }
    return words;
  }

  /// Evaluates the predicate on each run of zones that may contain a match.
  private long[] scan(SegmentFilter filter) {
    int rows = columns.rows();
    long[] words = new long[(rows + 63) >> 6];
    int zoneCount = columns.zoneCount();
    reportSkippedZones(filter);
    int zone = 0;
    while (zone < zoneCount) {
      if (!mayMatch(filter, zone)) {
        zone++;
        continue;
      }
      int first = zone;
      while (zone < zoneCount && mayMatch(filter, zone)) {
        zone++;
      }
      int to = Math.min(rows, zone * SegmentFormat.ZONE_ROWS);
      filter.predicate().evaluate(source, first * SegmentFormat.ZONE_ROWS, to, words);
    }
    return words;
  }

  /// Returns false if the zone maps prove that no row matches.
  boolean mayMatch(@Nullable SegmentFilter filter) {
    if (filter == null || filter.zonePredicates().isEmpty()) {
      return true;
    }
    for (int zone = 0; zone < columns.zoneCount(); zone++) {
      if (mayMatch(filter, zone)) {
        return true;
      }
    }
    reportSkippedZones(filter);
    return false;
  }

  private boolean mayMatch(SegmentFilter filter, int zone) {
    return firstExcluding(filter, zone) < 0;
  }

  private void reportSkippedZones(SegmentFilter filter) {
    for (int zone = 0; FilterProfile.current() != null && zone < columns.zoneCount(); zone++) {
      int index = firstExcluding(filter, zone);
      if (index >= 0) {
        int rows =
            Math.min(SegmentFormat.ZONE_ROWS, columns.rows() - zone * SegmentFormat.ZONE_ROWS);
        filter.zoneCondition(index).report("zone skip", rows, /* bytes= */ 0);
      }
    }
  }

  /// Returns the index of the first zone predicate that excludes the zone, or -1.
  private int firstExcluding(SegmentFilter filter, int zone) {
    for (int i = 0; i < filter.zonePredicates().size(); i++) {
      ZonePredicate test = filter.zonePredicates().get(i);
      ZoneMap zones = columns.zonesOf(test.field());
      if (zones != null && !test.mayMatch(zones, zone)) {
        return i;
      }
    }
    return -1;
  }

  private final class Source implements ColumnSource {
    @Override
    public int rows() {
      return columns.rows();
    }

    @Override
    public @Nullable Column column(FieldId id) {
      return columns.column(id);
    }

    @Override
    public List<ScalarIndex> indexes(FieldId id) {
      return indexes.scalarIndexes(id);
    }

    @Override
    public @Nullable ShreddedJson shredded(FieldId id, List<String> path, int row, int wantedRows) {
      return columns.shredded(id, path, row, wantedRows);
    }

    @Override
    public TermIndex terms(FieldId id) {
      return columns.terms(id);
    }
  }
}
