package io.elanus.engine.expr.node;

import io.elanus.base.work.WorkScope;
import java.util.function.Predicate;
import org.locationtech.jts.algorithm.LineIntersector;
import org.locationtech.jts.algorithm.RobustLineIntersector;
import org.locationtech.jts.geom.Envelope;
import org.locationtech.jts.geom.Geometry;
import org.locationtech.jts.noding.MCIndexSegmentSetMutualIntersector;
import org.locationtech.jts.noding.SegmentIntersector;
import org.locationtech.jts.noding.SegmentString;
import org.locationtech.jts.noding.SegmentStringUtil;

/// Wraps a JTS topological predicate and reserves its memory in advance. JTS builds a graph with a
/// node for each crossing of two line segments. Their number can be quadratic, and JTS cannot be
/// interrupted. Counting the crossings first needs little memory and can be cancelled.
///
/// Thread-safe.
final class TopologyPredicate implements Predicate<Geometry> {
  /// The estimated heap of the graph per crossing.
  private static final int CROSSING_BYTES = 1024;

  /// Crossings are counted only above this number of segment pairs.
  private static final int MIN_PAIRS = 2048;

  private final Predicate<Geometry> relation;
  private final Envelope box;
  private final int points;
  private final MCIndexSegmentSetMutualIntersector segments;

  /// The heap for the crossings of the filter's geometry with itself.
  private final long selfCrossingBytes;

  TopologyPredicate(Geometry geometry, Predicate<Geometry> relation) {
    this.relation = relation;
    this.box = geometry.getEnvelopeInternal();
    this.points = geometry.getNumPoints();
    this.segments = index(geometry);
    try (var _ = WorkScope.temporary()) {
      this.selfCrossingBytes = reserveCrossings(segments, geometry);
    }
  }

  /// Tests a stored geometry. The caller's [WorkScope] releases the reserved memory.
  @Override
  public boolean test(Geometry value) {
    if (box.intersects(value.getEnvelopeInternal())) {
      WorkScope.reserve(selfCrossingBytes);
      long count = value.getNumPoints();
      // The value's line segments can cross each other and those of the filter's geometry.
      if ((count - 1) * (count + points) > MIN_PAIRS) {
        reserveCrossings(segments, value);
        reserveCrossings(index(value), value);
      }
    }
    return relation.test(value);
  }

  private static MCIndexSegmentSetMutualIntersector index(Geometry geometry) {
    return new MCIndexSegmentSetMutualIntersector(
        SegmentStringUtil.extractSegmentStrings(geometry));
  }

  /// Reserves memory for each crossing of `geometry` with the indexed segments, and returns the
  /// total.
  private static long reserveCrossings(
      MCIndexSegmentSetMutualIntersector index, Geometry geometry) {
    Crossings crossings = new Crossings();
    index.process(SegmentStringUtil.extractSegmentStrings(geometry), crossings);
    return crossings.bytes;
  }

  private static final class Crossings implements SegmentIntersector {
    private final LineIntersector lines = new RobustLineIntersector();
    long bytes;

    @Override
    public void processIntersections(SegmentString a, int i, SegmentString b, int j) {
      WorkScope.checkCancelled();
      lines.computeIntersection(
          a.getCoordinate(i), a.getCoordinate(i + 1), b.getCoordinate(j), b.getCoordinate(j + 1));
      if (lines.isInteriorIntersection()) {
        WorkScope.reserve(CROSSING_BYTES);
        bytes += CROSSING_BYTES;
      }
    }

    @Override
    public boolean isDone() {
      return false;
    }
  }
}
