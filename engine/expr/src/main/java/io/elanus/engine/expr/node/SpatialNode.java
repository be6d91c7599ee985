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

/// How the shapes of a GEOMETRY column (well-known binary) lie to the shape of the filter, or
/// whether they are valid. Those of which that can't be said don't pass.
///
/// Thread-safe: the prepared shape guards itself.
public final class SpatialNode extends StringNodes.VariableWidthNode {

  private static final double EARTH_RADIUS_METRES = 6_371_000;
  private static final double METRES_PER_DEGREE = 111_320;

  /// Degrees that a metre is at most, for shapes of any kind.
  private static final double MAX_DEGREES_PER_METRE = Math.sqrt(2) / METRES_PER_DEGREE * 1.001;

  private final Predicate<Geometry> test;
  private final Envelope box;

  public SpatialNode(int slot, Expr.Spatial expr) {
    super(slot);
    boolean isUnary = expr.wkt().isEmpty();
    this.test = isUnary ? Geometry::isValid : predicateOf(expr);
    this.box = isUnary ? new Envelope() : Geometries.readWkt(expr.wkt()).getEnvelopeInternal();
    if (expr.function().equals("st_dwithin") && !box.isNull()) {
      // Far along a parallel may be near on the sphere, so only latitudes bound the distance.
      box.expandBy(0, expr.distance() * MAX_DEGREES_PER_METRE);
      box.init(Double.NEGATIVE_INFINITY, Double.POSITIVE_INFINITY, box.getMinY(), box.getMaxY());
    }
  }

  /// Whatever the function asks, the boxes of both shapes touch.
  @Override
  public @Nullable AccessPath plan(IndexPlanner planner, boolean truth) {
    ScalarIndex index = planner.index(slot, ScalarIndex.Kind.CELLS, List.of());
    return index == null || !truth || box.isNull()
        ? null
        : AccessPath.Intersection.of(
            List.of(planner.planRanges(slot, index, SpatialGrid.intersectingRanges(index, box))),
            false);
  }

  /// `contains` and `within` ask the prepared shape the other way round.
  private static Predicate<Geometry> predicateOf(Expr.Spatial expr) {
    Geometry geometry = Geometries.readWkt(expr.wkt());
    PreparedGeometry prepared = PreparedGeometryFactory.prepare(geometry);
    return switch (expr.function()) {
      case "st_equals" -> new TopologyPredicate(geometry, geometry::equalsTopo);
      case "st_touches" -> new TopologyPredicate(geometry, prepared::touches);
      case "st_overlaps" -> new TopologyPredicate(geometry, prepared::overlaps);
      case "st_crosses" -> new TopologyPredicate(geometry, prepared::crosses);
      case "st_contains" -> new TopologyPredicate(geometry, prepared::within);
      case "st_intersects" -> prepared::intersects;
      case "st_within" -> new TopologyPredicate(geometry, prepared::contains);
      case "st_dwithin" -> value -> distanceMetres(value, (Point) geometry) <= expr.distance();
      default -> throw new IllegalStateException("no spatial function " + expr.function());
    };
  }

  @Override
  boolean test(byte[] bytes, int from, int to) {
    try (var _ = WorkScope.temporary()) {
      WorkScope.reserve(WellKnownText.BINARY_EXPANSION * (to - from));
      return test.test(Geometries.readWkb(Arrays.copyOfRange(bytes, from, to)));
    } catch (IllegalArgumentException | TopologyException e) {
      return false; // Collections cross nothing, and areas that overlap themselves have no inside.
    }
  }

  /// Between points along the sphere; from other shapes the distance in degrees, taken for as long
  /// as one is around the point's latitude. No distance is within any from an empty shape.
  private static double distanceMetres(Geometry value, Point point) {
    if (value.isEmpty() || point.isEmpty()) {
      return Double.NaN;
    }
    if (value instanceof Point other) {
      return haversineMetres(other.getCoordinate(), point.getCoordinate());
    }
    double cosine = Math.cos(Math.toRadians(point.getY()));
    return value.distance(point) * METRES_PER_DEGREE * Math.sqrt((1 + cosine * cosine) / 2);
  }

  /// The haversine formula; x is the longitude, y the latitude.
  private static double haversineMetres(Coordinate a, Coordinate b) {
    double latitude = Math.sin(Math.toRadians(b.y - a.y) / 2);
    double longitude = Math.sin(Math.toRadians(b.x - a.x) / 2);
    double h =
        latitude * latitude
            + Math.cos(Math.toRadians(a.y)) * Math.cos(Math.toRadians(b.y)) * longitude * longitude;
    return 2 * EARTH_RADIUS_METRES * Math.atan2(Math.sqrt(h), Math.sqrt(Math.max(0, 1 - h)));
  }

  @Override
  public int cost() {
    return 50;
  }
}
