package io.elanus.engine.expr.node;

import io.elanus.base.work.WorkScope;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import org.locationtech.jts.algorithm.locate.SimplePointInAreaLocator;
import org.locationtech.jts.geom.Coordinate;
import org.locationtech.jts.geom.Envelope;
import org.locationtech.jts.geom.Geometry;
import org.locationtech.jts.geom.LineString;
import org.locationtech.jts.geom.Point;
import org.locationtech.jts.geom.Polygon;

/// Evaluates `st_dwithin`: whether any point of a geometry is within a great-circle distance of a
/// center. `x` is the longitude and `y` the latitude, in degrees.
///
/// An edge is straight in these coordinates, as it is for the other predicates and for the bounding
/// boxes of an index. Geodesy libraries take it for a geodesic instead, so they do not apply. Its
/// nearest point has no closed form, and is approached by bisection.
///
/// Immutable.
final class DistancePredicate implements Predicate<Geometry> {
  /// The radius that Milvus uses.
  private static final double EARTH_RADIUS_METERS = 6_371_000;

  /// The errors of a haversine at which the bisection ends. As distances, they are half a
  /// millimeter in 1,000 kilometers, and about a hundredth of a millimeter.
  private static final double RELATIVE_ERROR = 1e-9;

  private static final double ABSOLUTE_ERROR = 1e-24;

  /// Widens the box by more than these errors.
  private static final double MARGIN_DEGREES = 1e-6;

  /// Larger coordinates are not degrees. Their edges could wind around the sphere any number of
  /// times, so only the ends are measured.
  private static final double MAX_DEGREES = 720;

  private final Coordinate center;
  private final double centerCosine;
  private final double meters;
  private final Envelope box = new Envelope();

  /// A point of an edge, and the haversine of its angle from the center.
  private record Sample(double x, double y, double haversine) {}

  DistancePredicate(Point point, double meters) {
    this.center = point.isEmpty() ? new Coordinate() : point.getCoordinate();
    this.centerCosine = Math.cos(Math.toRadians(center.y));
    this.meters = meters;
    if (!point.isEmpty()) {
      // Distant longitudes can be close on the sphere, so only the latitude is bounded.
      double reach = Math.toDegrees(meters / EARTH_RADIUS_METERS) + MARGIN_DEGREES;
      box.init(
          Double.NEGATIVE_INFINITY, Double.POSITIVE_INFINITY, center.y - reach, center.y + reach);
    }
  }

  /// Returns a box that every matching geometry intersects, which must not be changed.
  Envelope box() {
    return box;
  }

  @Override
  public boolean test(Geometry geometry) {
    return box.intersects(geometry.getEnvelopeInternal())
        && switch (geometry) {
          case Point point -> isNear(sample(point.getX(), point.getY()).haversine);
          case LineString line -> hasNearEdge(line.getCoordinates());
          case Polygon polygon -> coversCenter(polygon) || test(polygon.getBoundary());
          default ->
              IntStream.range(0, geometry.getNumGeometries())
                  .anyMatch(i -> test(geometry.getGeometryN(i)));
        };
  }

  /// Also tries the center's longitude in the polygon's own range, such as 170 to 190.
  private boolean coversCenter(Polygon polygon) {
    double turns = Math.ceil((polygon.getEnvelopeInternal().getMinX() - center.x) / 360);
    Coordinate turned = new Coordinate(center.x + 360 * turns, center.y);
    return SimplePointInAreaLocator.containsPointInPolygon(center, polygon)
        || (turns != 0 && SimplePointInAreaLocator.containsPointInPolygon(turned, polygon));
  }

  private boolean hasNearEdge(Coordinate[] vertices) {
    Sample from = sample(vertices[0].x, vertices[0].y);
    for (int i = 1; i < vertices.length; i++) {
      Sample to = sample(vertices[i].x, vertices[i].y);
      if (hasNearPoint(from, to, maxDip(from, to))) {
        return true;
      }
      from = to;
    }
    return false;
  }

  /// Returns by how much the haversine along an edge can fall below that of its nearer end. This is
  /// at most an eighth of its second derivative, and is doubled here to cover rounding.
  private double maxDip(Sample from, Sample to) {
    if (!isInDegrees(from) || !isInDegrees(to)) {
      return 0;
    }
    double dx = Math.toRadians(Math.abs(to.x - from.x));
    double dy = Math.toRadians(Math.abs(to.y - from.y));
    double maxCosine = Math.abs(Math.cos(Math.toRadians(from.y))) + dy;
    double maxSecondDerivative =
        (dy * dy + Math.abs(centerCosine) * (2 * dx * dy + maxCosine * dx * dx)) / 2;
    return maxSecondDerivative / 4;
  }

  private static boolean isInDegrees(Sample point) {
    return Math.abs(point.x) <= MAX_DEGREES && Math.abs(point.y) <= MAX_DEGREES;
  }

  /// Halves the edge until an end is near or the [dip][#maxDip] rules that out. Each half has a
  /// quarter of the dip, so few are examined.
  private boolean hasNearPoint(Sample from, Sample to, double dip) {
    WorkScope.checkCancelled();
    double nearer = Math.min(from.haversine, to.haversine);
    if (!isNear(Math.max(0, nearer - dip))) {
      return false;
    }
    if (dip <= RELATIVE_ERROR * nearer + ABSOLUTE_ERROR || isNear(nearer)) {
      return true;
    }
    Sample middle = sample((from.x + to.x) / 2, (from.y + to.y) / 2);
    return hasNearPoint(from, middle, dip / 4) || hasNearPoint(middle, to, dip / 4);
  }

  private Sample sample(double x, double y) {
    double latitude = Math.sin(Math.toRadians(center.y - y) / 2);
    double longitude = Math.sin(Math.toRadians(center.x - x) / 2);
    double cosines = Math.cos(Math.toRadians(y)) * centerCosine;
    return new Sample(x, y, latitude * latitude + cosines * longitude * longitude);
  }

  private boolean isNear(double haversine) {
    double halfAngle = Math.atan2(Math.sqrt(haversine), Math.sqrt(Math.max(0, 1 - haversine)));
    return 2 * EARTH_RADIUS_METERS * halfAngle <= meters;
  }
}
