package io.elanus.role.query.search;

import io.elanus.base.column.Column;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.FieldId;
import io.elanus.base.merge.HitMerge;
import io.elanus.base.merge.HitSource;
import io.elanus.base.merge.RowPartitions;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.trace.Span;
import io.elanus.base.work.WorkCounts;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.VectorIndex;
import io.elanus.engine.index.vector.cluster.ClusteredIndex;
import io.elanus.engine.segment.SearchSpec;
import io.elanus.engine.segment.Segment;
import io.elanus.engine.segment.SegmentFilter;
import io.elanus.engine.segment.Selection;
import io.elanus.engine.segment.growing.GrowingSegment;
import io.elanus.engine.segment.sealed.SealedSegment;
import io.elanus.engine.segment.search.JointSearch;
import io.elanus.role.query.reduce.MergedHits;
import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/// Runs a vector search on local segments. A unit of work is one segment and a batch of query
/// vectors. The first unit of a segment evaluates the filter, and the others reuse its selection.
///
/// Segments that can take part in a [JointSearch] share their units instead. Each has one more unit
/// that only evaluates the filter, so that filters still run in parallel.
///
/// Units may run concurrently. Results may be read only after all units have completed.
public final class SegmentSearch implements SegmentWork {
  private static final int MAX_QUERIES_IN_UNIT = 64;

  /// A joint search takes milliseconds per query, and other requests wait for the end of a unit.
  private static final int MAX_QUERIES_IN_JOINT_UNIT = 8;

  /// Extra threads save time if they can take over this many vector components, which take about as
  /// long to score as a thread takes to wake up.
  private static final long MIN_PARALLEL_VALUES = 1_500_000;

  /// A distance costs at least as much as one of this dimension, and sparse vectors have none.
  private static final int MIN_COSTED_DIM = 100;

  /// The assumed number of distance computations per query in a segment with an index or codes.
  private static final int INDEX_VISITED_ROWS = 3_000;

  private static final String NOT_BUILT =
      "searched by its codes; the structure of this type is built once a property or the setting"
          + " makes elanus.search.recall 0";

  private final SearchSpec spec;
  private final CollectionSchema schema;
  private final SearchStrategy strategy;
  private final @Nullable SegmentFilter filter;
  private final Span span;
  private final SegmentState[] states;

  /// The segments of the joint search, if any.
  private final List<SegmentState> joint = new ArrayList<>();

  /// The other segments, in the order of their units, so that the longest do not start last.
  private final SegmentState[] largestFirst;

  private final int nq;
  private final int queriesPerUnit;
  private final int unitsPerSegment;
  private final int queriesPerJointUnit;
  private final int jointUnits;

  /// By query, the worst score of a unit that has `k` hits, or NaN; empty if segments cannot use
  /// them. Units race for the elements, which is harmless because each of their values is valid.
  private final float[] competitiveScores;

  /// The selection and the hits of one segment, which its units share.
  private final class SegmentState {
    final SegmentTarget target;

    /// Read once, because a growing segment gains rows while the states are sorted.
    final int rows;

    /// The index for the joint search, or null if the segment is searched alone.
    @Nullable ClusteredIndex jointIndex;

    TopK[] topKs = {};
    int selected;
    private final ReentrantLock lock = new ReentrantLock();
    private final AtomicInteger completedUnits = new AtomicInteger();
    private volatile @Nullable Selection selection;

    SegmentState(SegmentTarget target) {
      this.target = target;
      this.rows = target.segment().rows();
    }

    Selection select() {
      WorkScope.lock(lock);
      try {
        return selectOnce();
      } finally {
        lock.unlock();
      }
    }

    private Selection selectOnce() {
      Selection existing = selection;
      if (existing == null) {
        // One compressed reference per query.
        WorkScope.reserve(4L * nq);
        topKs = new TopK[nq];
        try (var _ = WorkScope.temporary()) {
          existing = target.select(filter, span);
        }
        if (target.segment() instanceof SealedSegment sealed
            && schema.needsBackfillOf(/* rowVersion= */ 0, spec.field())) {
          checkNoneSkipped(sealed, existing);
        }
        selected = existing.cardinality();
        selection = existing;
      }
      return existing;
    }

    void createHits(int from, int to) {
      for (int q = from; q < to; q++) {
        topKs[q] = new TopK();
        if (q < competitiveScores.length) {
          topKs[q].setCompetitiveScore(competitiveScores[q]);
        }
      }
    }

    /// Trims the hits of the queries `[from, to)`, and reserves their memory.
    void retainHits(int from, int to) {
      long retained = 0;
      for (int q = from; q < to; q++) {
        if (topKs[q].size() > 0 && topKs[q].size() >= spec.k()) {
          shareWorstScore(q, topKs[q].scoreAt(topKs[q].size() - 1));
        }
        topKs[q].trim();
        retained += topKs[q].sizeBytes();
      }
      WorkScope.reserve(retained);
    }

    /// Drops the selection after the last unit, so that a search holds only a few at a time.
    void onUnitComplete() {
      if (completedUnits.incrementAndGet()
          == (jointIndex == null ? unitsPerSegment : 1 + jointUnits)) {
        selection = null;
      }
    }
  }

  /// Creates a search.
  ///
  /// @param filter null to match all rows
  /// @param threads the size of the pool, which determines the batch size
  /// @param span the parent of the per-unit trace spans
  /// @throws io.elanus.base.error.DbException `PARAMETER_INVALID` if the hits could exceed the
  ///   output limit
  public SegmentSearch(
      SearchSpec spec,
      CollectionSchema schema,
      SearchStrategy strategy,
      @Nullable SegmentFilter filter,
      List<SegmentTarget> targets,
      int threads,
      Span span) {
    this.spec = spec.withSchema(schema).withElementFilter(filter);
    strategy.checkResultSize(this.spec, targets);
    this.schema = schema;
    this.span = span;
    this.strategy = strategy;
    this.filter = filter;
    this.nq = spec.nq();
    this.states = new SegmentState[targets.size()];
    for (int i = 0; i < states.length; i++) {
      states[i] = new SegmentState(targets.get(i));
    }
    if (strategy.canSearchJointly()) {
      chooseJointSegments();
    }
    this.largestFirst =
        Arrays.stream(states)
            .filter(state -> state.jointIndex == null)
            .toArray(SegmentState[]::new);
    Arrays.sort(largestFirst, Comparator.comparingInt(state -> -state.rows));
    // Aims for two units per thread and segment, to even out the load.
    this.queriesPerUnit =
        Math.clamp((nq + 2L * threads - 1) / (2L * threads), 1, MAX_QUERIES_IN_UNIT);
    this.unitsPerSegment = (nq + queriesPerUnit - 1) / queriesPerUnit;
    this.queriesPerJointUnit = Math.min(queriesPerUnit, MAX_QUERIES_IN_JOINT_UNIT);
    this.jointUnits = joint.isEmpty() ? 0 : Math.ceilDiv(nq, queriesPerJointUnit);
    this.competitiveScores =
        new float[states.length > 1 && strategy.isPlainTopK() && !spec.isExhaustive() ? nq : 0];
    Arrays.fill(competitiveScores, Float.NaN);
  }

  private void shareWorstScore(int query, float worst) {
    if (query < competitiveScores.length) {
      float known = competitiveScores[query];
      if (Float.isNaN(known) || (spec.metric().isLargerBetter() ? worst > known : worst < known)) {
        competitiveScores[query] = worst;
      }
    }
  }

  /// Throws the retriable COLLECTION_NOT_FULLY_LOADED if a search of `field` would miss rows that
  /// are not backfilled (rule C-12).
  public static void checkBackfilled(
      CollectionSchema schema, FieldId field, List<SegmentTarget> targets) {
    for (SegmentTarget target : targets) {
      if (schema.needsBackfillOf(target.segment().schemaVersion(), field)) {
        throw DbException.withExactMessage(
            ErrorCode.COLLECTION_NOT_FULLY_LOADED,
            "field "
                + Objects.requireNonNull(schema.field(field)).name()
                + " cannot be searched until its backfill is complete; describe its index for the progress");
      }
    }
  }

  /// A backfill skips deleted and expired rows, which a read of the past or a longer TTL selects
  /// again. The error is retriable because a stale read may select them too.
  private void checkNoneSkipped(SealedSegment segment, Selection selection) {
    FieldSchema output = Objects.requireNonNull(schema.field(spec.field()));
    Column vectors = segment.column(output.id());
    MemorySegment validity = vectors == null ? null : vectors.validity();
    if (validity == null) {
      return;
    }
    String input = Objects.requireNonNull(schema.functionOf(output)).inputs().getFirst();
    Column texts = segment.column(Objects.requireNonNull(schema.field(input)).id());
    BitSet present = BitSet.valueOf(validity.asByteBuffer());
    for (int row = present.nextClearBit(0);
        texts != null && row < segment.rows();
        row = present.nextClearBit(row + 1)) {
      if (selection.contains(row) && texts.lengthBytesAt(row) > 0) {
        throw DbException.withExactMessage(
            ErrorCode.COLLECTION_NOT_FULLY_LOADED,
            "field %s lacks the vectors of rows that were deleted or expired during its backfill; search a later time, or call compact if a longer TTL has brought them back"
                .formatted(output.name()));
      }
    }
  }

  private void chooseJointSegments() {
    long rows = 0;
    for (SegmentState state : states) {
      if (rows + state.rows < Integer.MAX_VALUE) {
        state.jointIndex = JointSearch.indexOf(state.target.segment(), spec);
      }
      if (state.jointIndex != null) {
        joint.add(state);
        rows += state.rows;
      }
    }
    if (joint.size() == 1) {
      joint.removeFirst().jointIndex = null;
    }
  }

  @Override
  public int unitCount() {
    return joint.size() + jointUnits + largestFirst.length * unitsPerSegment;
  }

  @Override
  public int maxExtraThreads() {
    if (unitCount() < 2) {
      return 0;
    }
    long rows = 0;
    for (SegmentState state : largestFirst) {
      rows += (long) scoredRows(state.target.segment()) * nq;
    }
    // The calling thread runs the first unit in any case.
    if (joint.isEmpty()) {
      rows -= (long) scoredRows(largestFirst[0].target.segment()) * queriesPerUnit;
    }
    int otherQueries = nq - queriesPerJointUnit + (filter == null ? 0 : 1);
    for (SegmentState state : joint) {
      rows += (long) scoredRows(state.target.segment()) * otherQueries;
    }
    long values = rows * Math.max(MIN_COSTED_DIM, spec.queries().dim());
    return values < MIN_PARALLEL_VALUES ? 0 : unitCount() - 1;
  }

  static boolean isIndexed(Segment segment, FieldId field) {
    return segment instanceof SealedSegment sealed && sealed.isIndexed(field);
  }

  private int scoredRows(Segment segment) {
    boolean hasCodes =
        segment instanceof GrowingSegment growing && growing.indexedRows(spec.field()) > 0;
    return hasCodes || isIndexed(segment, spec.field())
        ? Math.min(INDEX_VISITED_ROWS, segment.rows())
        : segment.rows();
  }

  @Override
  public void runUnit(int unit) {
    int jointUnit = unit - joint.size();
    int ownUnit = jointUnit - jointUnits;
    if (jointUnit < 0) {
      runSegmentUnit(joint.get(unit), /* from= */ 0, /* to= */ 0);
    } else if (ownUnit < 0) {
      int from = jointUnit * queriesPerJointUnit;
      runJointUnit(from, Math.min(nq, from + queriesPerJointUnit));
    } else {
      int from = ownUnit % unitsPerSegment * queriesPerUnit;
      int to = Math.min(nq, from + queriesPerUnit);
      runSegmentUnit(largestFirst[ownUnit / unitsPerSegment], from, to);
    }
  }

  /// Evaluates the filter of a segment, and searches it for the queries `[from, to)`, if any.
  private void runSegmentUnit(SegmentState state, int from, int to) {
    Segment segment = state.target.segment();
    Span segmentSpan = state.target.startSpan(span, "Segment-Search");
    try {
      Selection selection = state.select();
      segmentSpan.with("rows.passed", selection.cardinality());
      if (!segmentSpan.equals(Span.NONE)) {
        traceIndex(segmentSpan, segment);
      }
      state.target.explain(segmentSpan, filter);
      if (from < to) {
        state.createHits(from, to);
        try (var _ = WorkScope.temporary()) {
          strategy.search(segment, spec, selection, from, to, state.topKs);
        }
        state.retainHits(from, to);
      }
      if (segment instanceof SealedSegment sealed && !segmentSpan.equals(Span.NONE)) {
        traceEffort(segmentSpan, sealed);
      }
      state.onUnitComplete();
    } finally {
      SegmentTarget.endSpan(segmentSpan);
    }
  }

  private void runJointUnit(int from, int to) {
    Span jointSpan = span.child("Joint-Search").with("segments", joint.size());
    try {
      List<JointSearch.Member> members = new ArrayList<>(joint.size());
      for (SegmentState state : joint) {
        Selection selection = state.select();
        state.createHits(from, to);
        SealedSegment segment = (SealedSegment) state.target.segment();
        ClusteredIndex index = Objects.requireNonNull(state.jointIndex);
        members.add(new JointSearch.Member(segment, index, selection, state.topKs));
      }
      try (var _ = WorkScope.temporary()) {
        float[] worstScores = strategy.searchJointly(members, spec, from, to);
        for (int q = from; q < to; q++) {
          shareWorstScore(q, worstScores[q - from]);
        }
      }
      for (SegmentState state : joint) {
        state.retainHits(from, to);
        state.onUnitComplete();
      }
    } finally {
      SegmentTarget.endSpan(jointSpan);
    }
  }

  /// Returns the maximum number of hits per query. With grouping, `k` counts groups.
  private long depth() {
    return (long) spec.k() * Math.max(1, strategy.groupSize());
  }

  @Override
  public long maxBytes() {
    long bytes = 0;
    long rows = 0;
    for (SegmentState state : states) {
      int segmentRows = state.target.segment().rows();
      bytes += TopK.sizeBytes(Math.min(depth(), segmentRows));
      rows += segmentRows;
    }
    return nq * (bytes + MergedHits.HIT_BYTES * Math.min(depth(), rows));
  }

  /// Returns the memory that [#merge] needs for these sources.
  public long mergeBytes(List<HitSource> sources) {
    return MergedHits.HIT_BYTES * HitMerge.maxHits(sources, nq, depth());
  }

  /// Merges [#hits] and any hits of other nodes.
  public MergedHits merge(List<HitSource> sources, RowPartitions partitions, boolean stringKeys) {
    return MergedHits.merge(
        sources,
        partitions,
        nq,
        spec.k(),
        strategy.groupSize(),
        spec.metric().isLargerBetter(),
        stringKeys);
  }

  private void traceIndex(Span segmentSpan, Segment segment) {
    switch (segment) {
      case SealedSegment sealed -> {
        VectorIndex index = sealed.index(spec.field());
        segmentSpan.with("index", index == null ? "none" : index.type().name());
        if (index instanceof ClusteredIndex codes) {
          segmentSpan.with("index.copies", codes.copiesPerRow());
          segmentSpan.with("index.lists", codes.lists().isShared() ? "shared" : "own");
          if (codes.lacksNamedStructure() && !spec.paramsFor(index.type()).hasTarget()) {
            segmentSpan.with("index.note", NOT_BUILT);
          }
        }
      }
      case GrowingSegment growing ->
          segmentSpan.with("rows.indexed", growing.indexedRows(spec.field()));
      default -> {}
    }
  }

  /// Follows the search of a segment, because only that shows whether its index preferred a scan.
  private void traceEffort(Span segmentSpan, SealedSegment segment) {
    VectorIndex index = segment.index(spec.field());
    if (index == null) {
      return;
    }
    String used = spec.searcher(index).describeEffort(spec.k(), spec.paramsFor(index.type()));
    if (used != null) {
      WorkCounts work = WorkScope.counts();
      boolean isScanned = work.scannedCandidates() == 0 && work.rescoredRows() > 0;
      segmentSpan
          .with("effort.requested", spec.describeRequestedEffort())
          .with("effort.used", isScanned ? "exact scan" : used);
    }
  }

  /// Returns a new mutable list with the hits of each segment, in target order.
  public List<HitSource> hits() {
    List<HitSource> hits = new ArrayList<>(states.length);
    for (SegmentState state : states) {
      hits.add(new LocalHits(state.target.segment(), spec, state.topKs, strategy));
    }
    return hits;
  }

  /// Returns the number of visible rows that match the filter.
  public long searchedRows() {
    long total = 0;
    for (SegmentState state : states) {
      total += state.selected;
    }
    return total;
  }

  /// Makes the per-segment hits eligible for garbage collection.
  public void clear() {
    for (SegmentState state : states) {
      Arrays.fill(state.topKs, null);
    }
  }
}
