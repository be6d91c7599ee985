package io.elanus.common.ingest;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import java.time.ZoneOffset;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests the parsing and formatting of geometries and timestamps.
final class StringEncodedTypesTest {
  private static final FieldSchema GEOMETRY_FIELD = FieldSchema.of(101, "place", DataType.GEOMETRY);

  @ParameterizedTest
  @ValueSource(
      strings = {
        "POINT (1.5 -2)",
        "POINT (-0.25631041551406497 0.00001234567890123457)",
        "POINT Z(1 2 3)",
        "POINT EMPTY",
        "LINESTRING (0 0, 1 1)",
        "POLYGON ((0 0, 4 0, 4 4, 0 0), (1 0.5, 2 0.5, 2 1, 1 0.5))",
        "MULTIPOINT ((1 1), (2 2))",
        "MULTIPOLYGON (((0 0, 4 0, 4 4, 0 0)))",
        "GEOMETRYCOLLECTION (POINT (1 1), LINESTRING (0 0, 1 1))"
      })
  void roundTripsWkt(String text) {
    ColumnBuilder strings =
        new ColumnBuilder(DataType.VARCHAR, /* dim= */ 0, /* expectedRows= */ 2);
    strings.addString(text);
    strings.addNull();

    Column stored = StringEncodedTypes.parseColumn(GEOMETRY_FIELD, strings.build(), ZoneOffset.UTC);
    Column formatted = StringEncodedTypes.formatColumn(stored, ZoneOffset.UTC);

    assertThat(stored.type()).isEqualTo(DataType.GEOMETRY);
    assertThat(formatted.stringAt(0)).isEqualTo(text);
    assertThat(formatted.isNull(1)).isTrue();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "",
        "SHAPE OF A STRING",
        "POINT ()",
        "POINT (abc def)",
        "POINT (1 2 3 4 5)",
        "LINESTRING (0 0)",
        "POLYGON ((0 0, 1 1))",
        "POLYGON ((0 0, 1 0, 1 1, 0 1))"
      })
  void rejectsMalformedWkt(String text) {
    ColumnBuilder strings =
        new ColumnBuilder(DataType.VARCHAR, /* dim= */ 0, /* expectedRows= */ 1);
    strings.addString(text);

    assertThatExceptionOfType(DbException.class)
        .isThrownBy(
            () -> StringEncodedTypes.parseColumn(GEOMETRY_FIELD, strings.build(), ZoneOffset.UTC))
        .withMessageContaining("invalid Geometry data, transform to wkb failed: syntax error");
  }

  @Test
  void rejectsNonexistentDate() {
    FieldSchema time = FieldSchema.of(102, "at", DataType.TIMESTAMPTZ);
    ColumnBuilder strings =
        new ColumnBuilder(DataType.VARCHAR, /* dim= */ 0, /* expectedRows= */ 1);
    strings.addString("2025-04-31T00:00:00Z");

    assertThatExceptionOfType(DbException.class)
        .isThrownBy(() -> StringEncodedTypes.parseColumn(time, strings.build(), ZoneOffset.UTC))
        .withMessageContainingAll(
            "invalid timestamp string: '2025-04-31T00:00:00Z'. Does not match any known format",
            "got invalid timestamptz string '2025-04-31T00:00:00Z': invalid timezone name; must be");
  }

  /// Geometry parsers are recursive, so such a row could overflow the stack in every later read.
  @Test
  void rejectsDeeplyNestedGeometry() {
    ColumnBuilder strings =
        new ColumnBuilder(DataType.VARCHAR, /* dim= */ 0, /* expectedRows= */ 1);
    strings.addString("GEOMETRYCOLLECTION (".repeat(1000) + "POINT (1 1)" + ")".repeat(1000));

    assertThatExceptionOfType(DbException.class)
        .isThrownBy(
            () -> StringEncodedTypes.parseColumn(GEOMETRY_FIELD, strings.build(), ZoneOffset.UTC))
        .satisfies(rejected -> assertThat(rejected.code()).isEqualTo(ErrorCode.PARAMETER_INVALID))
        .withMessageContaining("nested deeper than");
  }

  @ParameterizedTest
  @CsvSource({
    "TIMESTAMPTZ, 2025-04-30T01:00:00Z, 2025-04-30T03:00:00+02:00, true",
    "TIMESTAMPTZ, 2025-04-30T01:00:00Z, 2025-04-30T01:00:00+02:00, false",
    "GEOMETRY, POINT (1 2), POINT(1.0 2.0), true",
    "GEOMETRY, POINT (1 2), POINT (2 1), false"
  })
  void comparesValuesRegardlessOfFormatting(
      DataType type, String left, String right, boolean same) {
    assertThat(StringEncodedTypes.isSameValue(type, left, right)).isEqualTo(same);
  }

  @Test
  void roundTripsEveryStringEncodedType() {
    Map<DataType, String> samples =
        Map.of(DataType.GEOMETRY, "POINT (1 2)", DataType.TIMESTAMPTZ, "2025-04-30T01:02:03Z");
    assertThat(DataType.values())
        .filteredOn(DataType::isStringEncoded)
        .as("every string-encoded type needs a sample")
        .hasSameElementsAs(samples.keySet());
    samples.forEach((type, text) -> {
      ColumnBuilder strings =
          new ColumnBuilder(DataType.VARCHAR, /* dim= */ 0, /* expectedRows= */ 1);
      strings.addString(text);
      Column stored =
          StringEncodedTypes.parseColumn(
              FieldSchema.of(101, "f", type), strings.build(), ZoneOffset.UTC);
      assertThat(StringEncodedTypes.formatColumn(stored, ZoneOffset.UTC).stringAt(0))
          .isEqualTo(text);
      assertThat(StringEncodedTypes.isSameValue(type, text, text)).isTrue();
      if (type.isIntegerBacked()) {
        assertThat(StringEncodedTypes.formatDefault(type, stored.integerAt(0), ZoneOffset.UTC))
            .isEqualTo(text);
      }
    });
  }
}
