package io.elanus.engine.segment.sealed;

import io.elanus.base.column.Column;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.trace.FilterProfile;
import io.elanus.engine.expr.eval.CompiledFilter;
import io.elanus.engine.expr.index.ScalarIndex;
import io.elanus.engine.expr.json.ShreddedJson;
import io.elanus.engine.expr.plan.IndexPlan;
import io.elanus.engine.expr.source.ColumnSource;
import io.elanus.engine.expr.tree.FieldRef;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.segment.FilterResults;
import io.elanus.engine.segment.Segment;
import io.elanus.engine.segment.SegmentFilter;
import io.elanus.engine.segment.format.SegmentFormat;
import io.elanus.engine.segment.format.SegmentMemory;
import io.elanus.engine.segment.format.ZoneMap;
import io.elanus.engine.segment.format.ZonePredicate;
import io.elanus.engine.segment.memory.OnDemandIndexes;
import io.elanus.engine.segment.memory.TermDictionaries;
import io.elanus.engine.text.fuzzy.TermDictionary;
import io.elanus.engine.text.terms.TermIndex;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// Evaluates filters on a sealed segment with its scalar indexes and zone maps. Selective scans
/// earn [OnDemandIndexes], which are built in the background. Results ignore deletes and
/// timestamps, so they never change and the most recent ones are cached.
///
/// Thread-safe.
final class SealedFilterEvaluator {
  private final SealedColumns columns;
  private final SegmentIndexes indexes;
  private final ColumnSource source = new Source(List.of());
  private final FilterResults cache;
  private final SegmentMemory memory;
  private final OnDemandIndexes automatic;
  private final TermDictionaries dictionaries;

  /// See [SealedSegment#enableAutomaticIndexes]; null until then.
  private volatile @Nullable Function<Runnable, Future<?>> background;

  /// One build at a time keeps the filters on one segment from filling the executor's queue.
  private volatile Future<?> lastBuild = CompletableFuture.completedFuture(null);

  SealedFilterEvaluator(
      SealedColumns columns,
      SegmentIndexes indexes,
      OnDemandIndexes automatic,
      TermDictionaries dictionaries,
      SegmentMemory memory) {
    this.columns = columns;
    this.indexes = indexes;
    this.memory = memory;
    this.cache = new FilterResults(columns.allocator());
    this.automatic = automatic;
    this.dictionaries = dictionaries;
  }

  /// Returns the columns and indexes in the form that compiled predicates read.
  ColumnSource source() {
    return source;
  }

  void enableAutomaticIndexes(Function<Runnable, Future<?>> executor) {
    background = executor;
  }

  /// Returns whether a field of `filter` has an index, without opening it.
  boolean hasIndexes(SegmentFilter filter) {
    return filter.fields().stream().anyMatch(field -> indexes.hasScalarIndex(field.id()))
        || filter.automaticIndexes().stream()
            .anyMatch(kind -> automatic.find(kind, /* firstRow= */ 0) != null);
  }

  /// Returns the plan that evaluates `filter` with scalar indexes, or null if it needs a scan.
  @Nullable IndexPlan plan(SegmentFilter filter) {
    return hasIndexes(filter)
        ? indexes.<@Nullable IndexPlan>withScalarIndexes(
            () -> filter.predicate().plan(new Source(filter.automaticIndexes())))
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
    long[] words = indexes.withScalarIndexes(() -> executeOrScan(filter, segment));
    // Applies random_sample, if the filter has one.
    filter.predicate().sample(words);
    RowSet rows = RowSet.of(words, columns.rows());
    cache.put(filter, rows);
    return rows;
  }

  void discardDerived() {
    cache.clear();
  }

  private long[] executeOrScan(SegmentFilter filter, Segment segment) {
    IndexPlan plan = plan(filter);
    long[] words = plan == null ? new long[CompiledFilter.words(columns.rows())] : plan.rows();
    int testedRows =
        plan == null
            ? scan(filter, words)
            : filter.retainMatching(plan, segment, source, /* firstRow= */ 0, words);
    Function<Runnable, Future<?>> executor = background;
    if (executor != null
        && testedRows > 0
        && columns.rows() >= OnDemandIndexes.MIN_SEGMENT_ROWS
        && SegmentFilter.isSelective(RowSet.of(words, columns.rows()).cardinality(), testedRows)) {
      filter
          .automaticIndexes()
          .forEach(kind -> recordScan(kind, filter.scanCost(testedRows), executor));
    }
    return words;
  }

  private void recordScan(
      OnDemandIndexes.Scalar kind, long cost, Function<Runnable, Future<?>> executor) {
    FieldRef field = kind.field();
    Column column = columns.column(field.id());
    if (column != null
        && lastBuild.isDone()
        && indexes.scalarIndexes(field.id()).stream()
            .noneMatch(index -> index.hasValuesAt(field.path()))
        && automatic.recordScan(kind, /* firstRow= */ 0, column, /* isComplete= */ true, cost)) {
      lastBuild =
          executor.apply(() ->
              automatic.build(
                  kind, /* firstRow= */ 0, column, /* isComplete= */ true, memory.watchCache()));
    }
  }

  /// Evaluates the predicate on each run of zones that may contain a match, and returns the number
  /// of their rows.
  private int scan(SegmentFilter filter, long[] words) {
    int rows = columns.rows();
    int testedRows = 0;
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
      testedRows += to - first * SegmentFormat.ZONE_ROWS;
    }
    return testedRows;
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
    /// The automatic indexes to offer, if they have been built.
    private final List<OnDemandIndexes.Scalar> kinds;

    Source(List<OnDemandIndexes.Scalar> kinds) {
      this.kinds = kinds;
    }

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
      List<ScalarIndex> all = new ArrayList<>(indexes.scalarIndexes(id));
      for (OnDemandIndexes.Scalar kind : kinds) {
        OnDemandIndexes.Prefix<ScalarIndex> built =
            kind.field().id().equals(id) ? automatic.find(kind, /* firstRow= */ 0) : null;
        if (built != null) {
          all.add(built.index());
        }
      }
      return all;
    }

    @Override
    public @Nullable ShreddedJson shredded(FieldId id, List<String> path, int row, int wantedRows) {
      return columns.shredded(id, path, row, wantedRows);
    }

    @Override
    public TermDictionary dictionary(FieldSchema field) {
      return dictionaries.of(List.of(field));
    }

    @Override
    public TermIndex terms(FieldId id) {
      return columns.terms(id);
    }
  }
}
