package io.elanus.role.query.search;

import io.elanus.base.id.FieldId;
import io.elanus.base.trace.Span;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.VectorIndex;
import io.elanus.engine.segment.GrowingSegment;
import io.elanus.engine.segment.SealedSegment;
import io.elanus.engine.segment.SearchSpec;
import io.elanus.engine.segment.Segment;
import io.elanus.engine.segment.SegmentFilter;
import io.elanus.engine.segment.Selection;
import io.elanus.role.query.reduce.HitMerge;
import io.elanus.role.query.reduce.HitSource;
import io.elanus.role.query.reduce.MergedHits;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// A vector search in some segments of this process. A unit is one segment with some of the
/// queries; which rows of a segment are searched is found out by its first unit.
///
/// Thread-safe: units may run at once; the results are read after all have ended.
public final class SegmentSearch implements SegmentWork {
  private static final int MAX_QUERIES_IN_UNIT = 64;

  /// Scored rows below which a helper costs more than it brings.
  private static final long SPREAD_FROM = 20_000;

  /// What a walk through an index is taken to score for a query.
  private static final int WALKED_ROWS = 3_000;

  private final SearchSpec spec;
  private final HitRules rules;
  private final @Nullable SegmentFilter filter;
  private final Span span;
  private final Part[] parts;
  private final int nq;
  private final int queriesInUnit;
  private final int unitsInPart;

  private final class Part {
    final Target target;
    TopK[] outs = {};
    int selected;
    private @Nullable Selection selection;
    private int endedUnits;

    Part(Target target) {
      this.target = target;
    }

    synchronized Selection select() {
      Selection known = selection;
      if (known == null) {
        WorkScope.reserve(4L * nq);
        outs = new TopK[nq];
        try (var _ = WorkScope.temporary()) {
          known = target.segment().select(target.at(), filter);
        }
        selected = known.cardinality();
        selection = known;
      }
      return known;
    }

    /// Drops the selection after the last unit, so that a search holds only a few at a time.
    synchronized void unitEnded() {
      if (++endedUnits == unitsInPart) {
        selection = null;
      }
    }
  }

  /// `threads` is how many could share the work; every unit is a step within `span`. Error 1100
  /// when there may be more hits than can be answered.
  public SegmentSearch(
      SearchSpec spec,
      HitRules rules,
      @Nullable SegmentFilter filter,
      List<Target> targets,
      int threads,
      Span span) {
    rules.checkHits(spec, targets);
    this.span = span;
    this.spec = spec.withElementFilter(filter);
    this.rules = rules;
    this.filter = filter;
    this.nq = spec.nq();
    this.parts = new Part[targets.size()];
    for (int i = 0; i < parts.length; i++) {
      parts[i] = new Part(targets.get(i));
    }
    this.queriesInUnit =
        Math.clamp((nq + 2L * threads - 1) / (2L * threads), 1, MAX_QUERIES_IN_UNIT);
    this.unitsInPart = (nq + queriesInUnit - 1) / queriesInUnit;
  }

  public HitRules rules() {
    return rules;
  }

  @Override
  public int units() {
    return parts.length * unitsInPart;
  }

  @Override
  public int helpers() {
    if (units() < 2) {
      return 0;
    }
    long work = 0;
    for (Part part : parts) {
      work += (long) scoredRows(part.target.segment()) * nq;
    }
    return work < SPREAD_FROM ? 0 : units() - 1;
  }

  static boolean isIndexed(Segment segment, FieldId field) {
    return segment instanceof SealedSegment sealed && sealed.isIndexed(field);
  }

  private int scoredRows(Segment segment) {
    return isIndexed(segment, spec.field())
        ? Math.min(WALKED_ROWS, segment.rows())
        : segment.rows();
  }

  @Override
  public void unit(int unit) {
    Part part = parts[unit / unitsInPart];
    int from = unit % unitsInPart * queriesInUnit;
    int to = Math.min(nq, from + queriesInUnit);
    Segment segment = part.target.segment();
    Span step = part.target.step(span, "Segment-Search");
    try {
      Selection selection = part.select();
      step.with("rows.passed", selection.cardinality());
      noteIndex(step, segment);
      part.target.explain(step, filter);
      search(part, selection, from, to);
      part.unitEnded();
    } finally {
      step.end();
    }
  }

  private void search(Part part, Selection selection, int from, int to) {
    for (int q = from; q < to; q++) {
      part.outs[q] = new TopK();
    }
    try (var _ = WorkScope.temporary()) {
      rules.search(part.target.segment(), spec, selection, from, to, part.outs);
    }
    long retained = 0;
    for (int q = from; q < to; q++) {
      part.outs[q].trim();
      retained += part.outs[q].sizeBytes();
    }
    WorkScope.reserve(retained);
  }

  private long depth() {
    return (long) spec.k() * Math.max(1, rules.groupSize());
  }

  @Override
  public long maxBytes() {
    long bytes = 0;
    long rows = 0;
    for (Part part : parts) {
      int segmentRows = part.target.segment().rows();
      bytes += TopK.sizeBytes(Math.min(depth(), segmentRows));
      rows += segmentRows;
    }
    return nq * (bytes + HitMerge.HIT_BYTES * Math.min(depth(), rows));
  }

  /// Returns the memory that [#merge] needs for these sources.
  public long mergeBytes(List<HitSource> sources) {
    return HitMerge.HIT_BYTES * HitMerge.maxHits(sources, nq, depth());
  }

  /// Merges [#hits] and any hits of other nodes.
  public MergedHits merge(List<HitSource> sources, boolean textKeys) {
    return HitMerge.mergeGroups(
        sources, nq, spec.k(), rules.groupSize(), spec.metric().isLargerBetter(), textKeys);
  }

  private void noteIndex(Span step, Segment segment) {
    switch (segment) {
      case SealedSegment sealed -> {
        VectorIndex index = sealed.index(spec.field());
        step.with("index", index == null ? "none" : index.type().name());
      }
      case GrowingSegment growing -> step.with("rows.indexed", growing.indexedRows(spec.field()));
    }
  }

  /// What each segment found, in the order of the targets.
  public List<HitSource> hits() {
    List<HitSource> hits = new ArrayList<>(parts.length);
    for (Part part : parts) {
      hits.add(new LocalHits(part.target.segment(), spec, part.outs, rules));
    }
    return hits;
  }

  /// Visible rows that pass the filter.
  public long searched() {
    long total = 0;
    for (Part part : parts) {
      total += part.selected;
    }
    return total;
  }

  /// Drops the hits of the segments.
  public void clear() {
    for (Part part : parts) {
      Arrays.fill(part.outs, null);
    }
  }
}
