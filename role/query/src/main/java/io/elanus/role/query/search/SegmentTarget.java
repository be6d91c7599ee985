package io.elanus.role.query.search;

import io.elanus.base.id.SegmentId;
import io.elanus.base.trace.FilterProfile;
import io.elanus.base.trace.Span;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.segment.PrimaryKeyRows;
import io.elanus.engine.segment.ReadPoint;
import io.elanus.engine.segment.Segment;
import io.elanus.engine.segment.SegmentFilter;
import io.elanus.engine.segment.Selection;
import io.elanus.engine.segment.sealed.SealedSegment;
import org.jspecify.annotations.Nullable;

/// A segment to read and the MVCC snapshot to read it at. The creator holds the reference to the
/// segment.
public record SegmentTarget(SegmentId id, Segment segment, ReadPoint readPoint, RowSlice slice) {
  /// Creates a target for all rows.
  public SegmentTarget(SegmentId id, Segment segment, ReadPoint readPoint) {
    this(id, segment, readPoint, RowSlice.ALL);
  }

  /// Returns the visible rows of the slice that match `filter`, and profiles it if `span` asks.
  Selection select(@Nullable SegmentFilter filter, Span span) {
    return FilterProfile.bind(span, () -> slice.select(this, filter));
  }

  /// Returns the first `limit` matches by key if they can be found without evaluating `filter` on
  /// all rows, and otherwise null.
  int @Nullable [] firstMatches(SegmentFilter filter, long limit, Span span) {
    return FilterProfile.<int @Nullable []>bind(
        span, () -> PrimaryKeyRows.firstMatches(segment, readPoint, filter, limit));
  }

  /// Records on `span` whether the filter is served by indexes or by a scan.
  void explain(Span span, @Nullable SegmentFilter filter) {
    if (!span.equals(Span.NONE) && filter != null) {
      span.with("filter.plan", segment.describePlan(filter));
    }
  }

  /// Ends the span of a unit of work, with the counts of that unit.
  static void endSpan(Span span) {
    if (!span.equals(Span.NONE)) {
      WorkScope.counts().describe(span::with);
      if (WorkScope.unguidedQueries() > 0) {
        span.with("queries.unguided", WorkScope.unguidedQueries());
      }
      span.end();
    }
  }

  /// Starts a child span with the attributes of this segment.
  Span startSpan(Span parent, String name) {
    return parent
        .child(name)
        .with("segment", id.value())
        .with("segment.state", segment instanceof SealedSegment ? "sealed" : "growing")
        .with("rows", segment.rows());
  }
}
