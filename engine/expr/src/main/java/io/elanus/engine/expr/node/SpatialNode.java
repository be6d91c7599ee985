package io.elanus.engine.expr.node;

import io.elanus.base.schema.WellKnownText;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.expr.index.ScalarIndex;
import io.elanus.engine.expr.index.SpatialGrid;
import io.elanus.engine.expr.plan.AccessPath;
import io.elanus.engine.expr.plan.IndexPlanner;
import io.elanus.engine.expr.tree.Expr;
import io.elanus.engine.expr.tree.Geometries;
import java.util.Arrays;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.locationtech.jts.geom.Coordinate;
import org.locationtech.jts.geom.Envelope;
import org.locationtech.jts.geom.Geometry;
import org.locationtech.jts.geom.Point;
import org.locationtech.jts.geom.TopologyException;
import org.locationtech.jts.geom.prep.PreparedGeometry;
import org.locationtech.jts.geom.prep.PreparedGeometryFactory;

/// Evaluates the `st_*` predicates on a GEOMETRY column, which stores well-known binary. A row does
/// not match if JTS cannot compute the relation.
///
/// Thread-safe. JTS synchronizes prepared geometries internally.
public final class SpatialNode extends StringNodes.VariableWidthNode {

  private static final double EARTH_RADIUS_METERS = 6_371_000;
  private static final double METERS_PER_DEGREE = 111_320;

  /// An upper bound that holds for both formulas of [#distanceMeters]. The planar one shrinks a
  /// degree by at most √2, at the poles, and 0.1% is added as a margin.
  private static final double MAX_DEGREES_PER_METER = Math.sqrt(2) / METERS_PER_DEGREE * 1.001;

  /// The indexes that JTS builds for a point of a prepared geometry, some only on first use.
  private static final int INDEXED_POINT_BYTES = 256;

  private final Predicate<Geometry> test;

  /// A box that every matching geometry intersects. It is JTS's null envelope for `st_isvalid` and
  /// for an empty geometry.
  private final Envelope box;

  public SpatialNode(int slot, Expr.Spatial expr) {
    super(slot);
    boolean isUnary = expr.wkt().isEmpty();
    this.test = isUnary ? Geometry::isValid : predicateOf(expr);
    this.box = isUnary ? new Envelope() : Geometries.readWkt(expr.wkt()).getEnvelopeInternal();
    if (expr.function().equals("st_dwithin") && !box.isNull()) {
      // Distant longitudes can be close on the sphere, so only the latitude is bounded.
      box.expandBy(0, expr.distance() * MAX_DEGREES_PER_METER);
      box.init(Double.NEGATIVE_INFINITY, Double.POSITIVE_INFINITY, box.getMinY(), box.getMaxY());
    }
  }

  /// Plans a lookup by bounding box: every supported relation implies that the boxes intersect.
  @Override
  public @Nullable AccessPath plan(IndexPlanner planner, boolean truth) {
    ScalarIndex index = planner.index(slot, ScalarIndex.Kind.CELLS, List.of());
    // The single-child intersection marks the path as inexact, so that candidates are still tested.
    return index == null || !truth || box.isNull()
        ? null
        : AccessPath.Intersection.of(
            List.of(planner.planRanges(slot, index, SpatialGrid.intersectingRanges(index, box))),
            /* coversAllOperands= */ false);
  }

  /// Creates the predicate. `contains` and `within` are swapped because the prepared geometry is
  /// the second argument.
  private static Predicate<Geometry> predicateOf(Expr.Spatial expr) {
    Geometry geometry = Geometries.readWkt(expr.wkt());
    WorkScope.reserve((long) INDEXED_POINT_BYTES * geometry.getNumPoints());
    PreparedGeometry prepared = PreparedGeometryFactory.prepare(geometry);
    return switch (expr.function()) {
      case "st_equals" -> new TopologyPredicate(geometry, geometry::equalsTopo);
      case "st_touches" -> new TopologyPredicate(geometry, prepared::touches);
      case "st_overlaps" -> new TopologyPredicate(geometry, prepared::overlaps);
      case "st_crosses" -> new TopologyPredicate(geometry, prepared::crosses);
      case "st_contains" -> new TopologyPredicate(geometry, prepared::within);
      case "st_intersects" -> prepared::intersects;
      case "st_within" -> new TopologyPredicate(geometry, prepared::contains);
      case "st_dwithin" -> value -> distanceMeters(value, (Point) geometry) <= expr.distance();
      default -> throw new IllegalStateException("unknown spatial function " + expr.function());
    };
  }

  @Override
  boolean test(byte[] bytes, int from, int to) {
    try (var _ = WorkScope.temporary()) {
      WorkScope.reserve(WellKnownText.BINARY_EXPANSION * (to - from));
      return test.test(Geometries.readWkb(Arrays.copyOfRange(bytes, from, to)));
    } catch (IllegalArgumentException | TopologyException e) {
      return false; // JTS rejects some relations on collections and self-intersecting polygons.
    }
  }

  /// Returns the great-circle distance if `value` is a point. For other geometries, scales the
  /// planar distance by the length of a degree at the point's latitude. Returns NaN if either is
  /// empty.
  private static double distanceMeters(Geometry value, Point point) {
    if (value.isEmpty() || point.isEmpty()) {
      return Double.NaN;
    }
    if (value instanceof Point other) {
      return haversineMeters(other.getCoordinate(), point.getCoordinate());
    }
    double cosine = Math.cos(Math.toRadians(point.getY()));
    return value.distance(point) * METERS_PER_DEGREE * Math.sqrt((1 + cosine * cosine) / 2);
  }

  /// Returns the great-circle distance. `x` is the longitude and `y` the latitude, in degrees.
  private static double haversineMeters(Coordinate a, Coordinate b) {
    double latitude = Math.sin(Math.toRadians(b.y - a.y) / 2);
    double longitude = Math.sin(Math.toRadians(b.x - a.x) / 2);
    double h =
        latitude * latitude
            + Math.cos(Math.toRadians(a.y)) * Math.cos(Math.toRadians(b.y)) * longitude * longitude;
    return 2 * EARTH_RADIUS_METERS * Math.atan2(Math.sqrt(h), Math.sqrt(Math.max(0, 1 - h)));
  }

  @Override
  public int cost() {
    return 50;
  }
}
