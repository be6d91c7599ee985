package io.elanus.engine.expr.eval;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.random.Rng;
import io.elanus.base.schema.DataType;
import io.elanus.engine.expr.TestTable;
import io.elanus.engine.expr.tree.Expr;
import io.elanus.engine.expr.tree.FilterFormatter;
import io.elanus.engine.expr.tree.Geometries;
import java.lang.foreign.MemorySegment;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.locationtech.jts.geom.Geometry;
import org.locationtech.jts.io.ByteOrderValues;
import org.locationtech.jts.io.WKBWriter;

/// Tests the `st_*` predicates. Each case is a filter and the ids of the matching rows.
final class SpatialFilterTest {
  /// Coordinates are degrees. Row 7 is 0.001° east of row 1, which is just under 111.2 meters.
  private static TestTable table() {
    return new TestTable()
        .key("id", DataType.INT64)
        .nullable("g", DataType.GEOMETRY)
        .row(1, "POINT (1 1)")
        .row(2, "POLYGON ((0 0, 4 0, 4 4, 0 4, 0 0))")
        .row(3, "LINESTRING (-1 2, 5 2)")
        .row(4, null)
        .row(5, "POINT EMPTY")
        .row(6, "POLYGON ((4 0, 8 0, 8 4, 4 4, 4 0))")
        .row(7, "POINT (1.001 1)");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = ';',
      quoteCharacter = '`',
      value = {
        "st_equals(g, 'POLYGON ((4 4, 0 4, 0 0, 4 0, 4 4))'); 2",
        "st_within(g, 'POLYGON ((0 0, 4 0, 4 4, 0 4, 0 0))'); 1 2 7",
        "st_contains(g, 'POINT (2 2)'); 2 3",
        "st_intersects(g, 'LINESTRING (2 1, 2 3)'); 2 3",
        "not st_intersects(g, 'LINESTRING (2 1, 2 3)'); 1 5 6 7",
        "st_touches(g, 'POLYGON ((0 0, 4 0, 4 4, 0 4, 0 0))'); 6",
        "st_overlaps(g, 'POLYGON ((1 1, 5 1, 5 5, 1 5, 1 1))'); 2 6",
        "st_crosses(g, 'POLYGON ((0 0, 4 0, 4 4, 0 4, 0 0))'); 3",
        "st_dwithin(g, 'POINT (1 1)', 0); 1 2",
        "st_dwithin(g, 'POINT (1 1)', 111.2); 1 2 7",
        "ST_DWITHIN(g, 'POINT (1 1)', 110000) and id > 1; 2 7",
        "st_isvalid(g); 1 2 3 5 6 7",
      })
  void evaluatesSpatialPredicates(String filter, String expected) {
    List<Object> ids =
        List.of(Arrays.stream(expected.trim().split(" ")).map(Integer::valueOf).toArray());
    Expr expr = table().parse(filter);

    assertThat(table().select(expr)).isEqualTo(ids);
    assertThat(table().parse(FilterFormatter.of(expr))).isEqualTo(expr);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "POINT EMPTY",
        "POLYGON EMPTY",
        "POINT Z (1 2 3)",
        "MULTILINESTRING Z ((1 2 30, -4 5 60), (7 -8 90, 0 0 0))",
        "GEOMETRYCOLLECTION (POINT EMPTY, LINESTRING EMPTY, MULTIPOINT ((9 -1), (2 2)),"
            + " MULTIPOLYGON (((0 0, 4 0, 4 4, 0 0), (2 1, 3 1, 3 2, 2 1))), POINT Z (-5 7 100))"
      })
  void boundsOfStoredGeometryMatchItsEnvelope(String wkt) {
    Geometry geometry = Geometries.readWkt(wkt);
    byte[] wkb = new WKBWriter(3, ByteOrderValues.LITTLE_ENDIAN).write(geometry);

    Object bounds = Geometries.boundsOf(MemorySegment.ofArray(wkb));
    assertThat(bounds).isEqualTo(geometry.getEnvelopeInternal());
  }

  @Test
  void selfIntersectingPolygonIsInvalid() {
    TestTable table = table().row(8, "POLYGON ((0 0, 9 9, 9 0, 0 9, 0 0))");

    assertThat(table.select("not st_isvalid(g)")).containsExactly(8);
  }

  /// A geometry that JTS rejects must not fail the whole read.
  @ParameterizedTest
  @ValueSource(
      strings = {
        "GEOMETRYCOLLECTION (POINT (1 1), LINESTRING (0 0, 1 1))",
        "MULTIPOLYGON (((0 3, 1 0, 2 2, 1 0, 3 1, 0 3)), ((1 0, 1 3, 0 2, 1 0)))"
      })
  void undefinedRelationDoesNotMatch(String shape) {
    String area = "'MULTIPOLYGON (((3 0, 3 1, 2 2, 2 1, 1 1, 3 0)), ((0 3, 0 1, 1 1, 0 3)))'";
    String filter = "st_crosses(g, " + area + ")";

    assertThat(table().row(8, shape).select(filter)).isEqualTo(table().select(filter));
  }

  /// A degree of a great circle has 111,194.93 meters.
  @ParameterizedTest
  @CsvSource(
      delimiter = ';',
      value = {
        "LINESTRING (-10 61, 10 61); 0 60; 111194.93",
        "LINESTRING (1 50, 1 70); 0 60; 55595.35",
        "MULTIPOINT ((50 50), (0 61)); 0 60; 111194.93",
        "POLYGON ((1 50, 9 50, 9 70, 1 70, 1 50)); 0 60; 55595.35",
        "POLYGON ((-9 50, 9 50, 9 70, -9 70, -9 50), (-1 55, 1 55, 1 65, -1 65, -1 55)); 0 60;"
            + " 55595.35",
        "GEOMETRYCOLLECTION (POINT EMPTY, LINESTRING EMPTY, MULTIPOLYGON (((1 50, 9 50, 1 70, 1"
            + " 50)))); 0 60; 55595.35",
        "LINESTRING (-179.5 -5, -179.5 5); 179.5 0; 111194.93",
        "LINESTRING (170 1, 190 1); -175 0; 111194.93",
        "LINESTRING (179 0, -179 0); 180 0; 111194.93",
        "LINESTRING (-180 89, 180 89); 0 90; 111194.93",
        "LINESTRING (170 89.5, 190 89.5); 0 89.5; 110771.79",
        "LINESTRING (90 -80, 90 80); 0 0; 10007543.40",
        "LINESTRING (0 1, 1e300 1); 0 0; 111194.93",
        "POLYGON ((170 0, 190 0, 190 9, 170 9, 170 0)); -175 5; 0",
        "POLYGON ((-180 80, 180 80, 180 90, -180 90, -180 80)); 33 90; 0",
        "LINESTRING (0 0, 3 3); 1 1; 0",
        "LINESTRING (0 0, 2 0); 1 0; 0",
      })
  void measuresMetersToTheNearestPoint(String shape, String center, double meters) {
    assertThat(isWithin(shape, center, meters == 0 ? 0 : meters + 0.05)).isTrue();
    assertThat(meters > 0 && isWithin(shape, center, meters - 0.05)).isFalse();
  }

  @Test
  void distanceToAnEdgeIsThatOfItsNearestPoint() {
    Rng rng = new Rng(1);
    for (int i = 0; i < 100; i++) {
      int[] x = {rng.nextInt(361) - 180, rng.nextInt(361) - 180, rng.nextInt(361) - 180};
      int[] y = {rng.nextInt(181) - 90, rng.nextInt(181) - 90, rng.nextInt(181) - 90};
      double maxCosine = -1;
      // The steps are shorter than 2,500 meters.
      for (int step = 0; step <= 20_000; step++) {
        double longitude = Math.toRadians(x[0] + (x[1] - x[0]) * step / 20_000.0 - x[2]);
        double latitude = Math.toRadians(y[0] + (y[1] - y[0]) * step / 20_000.0);
        double cosine =
            Math.sin(latitude) * Math.sin(Math.toRadians(y[2]))
                + Math.cos(latitude) * Math.cos(Math.toRadians(y[2])) * Math.cos(longitude);
        maxCosine = Math.max(maxCosine, cosine);
      }
      double meters = 6_371_000 * Math.acos(Math.min(1, maxCosine));
      String line = "LINESTRING (%d %d, %d %d)".formatted(x[0], y[0], x[1], y[1]);
      String center = x[2] + " " + y[2];

      assertThat(isWithin(line, center, meters + 1)).as("%s to %s", center, line).isTrue();
      assertThat(meters > 1250 && isWithin(line, center, meters - 1250)).as(line).isFalse();
    }
  }

  private static boolean isWithin(String shape, String center, double meters) {
    TestTable table =
        new TestTable().key("id", DataType.INT64).nullable("g", DataType.GEOMETRY).row(1, shape);
    return !table.select("st_dwithin(g, 'POINT (" + center + ")', " + meters + ")").isEmpty();
  }
}
