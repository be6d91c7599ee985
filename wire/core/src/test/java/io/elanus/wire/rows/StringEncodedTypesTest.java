package io.elanus.wire.rows;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import java.time.ZoneOffset;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class StringEncodedTypesTest {
  private static final FieldSchema PLACE = FieldSchema.of(101, "place", DataType.GEOMETRY);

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
  void shapesComeBackAsTheyWereWritten(String text) {
    ColumnBuilder texts = new ColumnBuilder(DataType.VARCHAR, 0, 2);
    texts.addText(text);
    texts.addNull();

    Column stored = StringEncodedTypes.stored(PLACE, texts.build(), ZoneOffset.UTC);
    Column shown = StringEncodedTypes.shown(stored, ZoneOffset.UTC);

    assertThat(stored.type()).isEqualTo(DataType.GEOMETRY);
    assertThat(shown.textAt(0)).isEqualTo(text);
    assertThat(shown.isNull(1)).isTrue();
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
  void refusesTextsThatAreNoShapes(String text) {
    ColumnBuilder texts = new ColumnBuilder(DataType.VARCHAR, 0, 1);
    texts.addText(text);

    assertThatExceptionOfType(DbException.class)
        .isThrownBy(() -> StringEncodedTypes.stored(PLACE, texts.build(), ZoneOffset.UTC))
        .withMessageContaining("invalid Geometry data, transform to wkb failed: syntax error");
  }

  @Test
  void refusesTimestampsThatDoNotExist() {
    FieldSchema time = FieldSchema.of(102, "at", DataType.TIMESTAMPTZ);
    ColumnBuilder texts = new ColumnBuilder(DataType.VARCHAR, 0, 1);
    texts.addText("2025-04-31T00:00:00Z");

    assertThatExceptionOfType(DbException.class)
        .isThrownBy(() -> StringEncodedTypes.stored(time, texts.build(), ZoneOffset.UTC))
        .withMessageContainingAll(
            "invalid timestamp string: '2025-04-31T00:00:00Z'. Does not match any known format",
            "got invalid timestamptz string '2025-04-31T00:00:00Z': invalid timezone name; must be");
  }

  /// What reads a shape calls itself for each level, here and wherever the row is looked at later.
  @Test
  void refusesShapesThatAreNestedTooDeep() {
    ColumnBuilder texts = new ColumnBuilder(DataType.VARCHAR, 0, 1);
    texts.addText("GEOMETRYCOLLECTION (".repeat(1000) + "POINT (1 1)" + ")".repeat(1000));

    assertThatExceptionOfType(DbException.class)
        .isThrownBy(() -> StringEncodedTypes.stored(PLACE, texts.build(), ZoneOffset.UTC))
        .satisfies(rejected -> assertThat(rejected.code()).isEqualTo(ErrorCode.PARAMETER_INVALID))
        .withMessageContaining("nested deeper than");
  }
}
