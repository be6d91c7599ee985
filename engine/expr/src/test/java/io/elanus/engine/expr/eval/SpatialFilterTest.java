package io.elanus.engine.expr.eval;

import static org.assertj.core.api.Assertions.assertThat;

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
}
