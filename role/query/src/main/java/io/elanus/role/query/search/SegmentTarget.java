package io.elanus.role.query.search;

import io.elanus.base.id.SegmentId;
import io.elanus.base.trace.Span;
import io.elanus.engine.segment.ReadPoint;
import io.elanus.engine.segment.Segment;
import io.elanus.engine.segment.SegmentFilter;
import io.elanus.engine.segment.sealed.SealedSegment;
import org.jspecify.annotations.Nullable;

/// A segment that a read looks at, held by whoever made the target, and when it looks.
///
/// Immutable.
public record SegmentTarget(SegmentId id, Segment segment, ReadPoint readPoint) {
  /// Tells in a step how the rows that pass the filter are found.
  void explain(Span span, @Nullable SegmentFilter filter) {
    if (!span.equals(Span.NONE) && filter != null) {
      span.with(
          "filter.plan",
          segment instanceof SealedSegment sealed ? sealed.describePlan(filter) : "scan");
    }
  }

  /// Begins a step of `parent` that works on the segment.
  Span startSpan(Span parent, String name) {
    return parent
        .child(name)
        .with("segment", id.value())
        .with("segment.state", segment instanceof SealedSegment ? "sealed" : "growing")
        .with("rows", segment.rows());
  }
}
