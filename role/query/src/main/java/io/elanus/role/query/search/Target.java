package io.elanus.role.query.search;

import io.elanus.base.id.SegmentId;
import io.elanus.base.trace.Span;
import io.elanus.engine.segment.ReadPoint;
import io.elanus.engine.segment.SealedSegment;
import io.elanus.engine.segment.Segment;
import io.elanus.engine.segment.SegmentFilter;
import org.jspecify.annotations.Nullable;

/// A segment that a read looks at, held by whoever made the target, and when it looks.
///
/// Immutable.
public record Target(SegmentId id, Segment segment, ReadPoint at) {
  /// Tells in a step how the rows that pass the filter are found.
  void explain(Span step, @Nullable SegmentFilter filter) {
    if (!step.equals(Span.NONE) && filter != null) {
      step.with(
          "filter.plan",
          segment instanceof SealedSegment sealed ? sealed.describePlan(filter) : "scan");
    }
  }

  /// Begins a step of `read` that works on the segment.
  Span step(Span read, String name) {
    return read.child(name)
        .with("segment", id.value())
        .with("segment.state", segment instanceof SealedSegment ? "sealed" : "growing")
        .with("rows", segment.rows());
  }
}
