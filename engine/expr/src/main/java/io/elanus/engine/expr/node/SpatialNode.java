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
    if (test instanceof DistancePredicate distance) {
      this.box = distance.box();
    } else {
      this.box = isUnary ? new Envelope() : Geometries.readWkt(expr.wkt()).getEnvelopeInternal();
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
      case "st_dwithin" -> new DistancePredicate((Point) geometry, expr.distance());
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

  @Override
  public int cost() {
    return 50;
  }
}
