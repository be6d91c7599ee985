package io.elanus.common.ingest;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.FunctionSchema;
import io.elanus.base.schema.FunctionType;
import java.nio.charset.StandardCharsets;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/// Tests defaults, type coercion and the error messages for invalid columns.
class RowAssemblerTest {
  private static final FieldSchema.Flags NULLABLE = FieldSchema.Flags.NULLABLE;
  private static final FieldSchema.Flags DYNAMIC = FieldSchema.Flags.DYNAMIC;

  private static final CollectionSchema SCHEMA =
      new CollectionSchema(
          "c",
          "",
          /* dynamicFieldEnabled= */ true,
          /* version= */ 0,
          List.of(
              FieldSchema.of(100, "id", DataType.INT64).withFlags(FieldSchema.Flags.PRIMARY_KEY),
              FieldSchema.of(101, "v", DataType.FLOAT_VECTOR).withTypeParams(Map.of("dim", "2")),
              FieldSchema.of(102, "small", DataType.INT8).withFlags(NULLABLE),
              new FieldSchema(
                  new FieldId(103),
                  "t",
                  "",
                  DataType.VARCHAR,
                  /* elementType= */ null,
                  NULLABLE,
                  Map.of("max_length", "4"),
                  new FieldSchema.DefaultValue.Text("dflt")),
              FieldSchema.of(104, "j", DataType.JSON).withFlags(NULLABLE),
              FieldSchema.of(105, "$meta", DataType.JSON).withFlags(DYNAMIC)));

  private static NamedColumn ids(long... ids) {
    ColumnBuilder column = new ColumnBuilder(DataType.INT64, /* dim= */ 0, ids.length);
    for (long id : ids) {
      column.addInteger(id);
    }
    return new NamedColumn("id", /* dynamic= */ false, column.build());
  }

  /// Returns the column `v`, with one vector per pair of values.
  private static NamedColumn vectors(float... values) {
    ColumnBuilder column =
        new ColumnBuilder(DataType.FLOAT_VECTOR, /* dim= */ 2, values.length / 2);
    for (int i = 0; i < values.length; i += 2) {
      column.addFloatVector(values, i);
    }
    return new NamedColumn("v", /* dynamic= */ false, column.build());
  }

  private static NamedColumn integers(@Nullable Integer... values) {
    ColumnBuilder column = new ColumnBuilder(DataType.INT32, /* dim= */ 0, values.length);
    for (Integer value : values) {
      if (value == null) {
        column.addNull();
      } else {
        column.addInteger(value);
      }
    }
    return new NamedColumn("small", /* dynamic= */ false, column.build());
  }

  private static NamedColumn strings(String name, boolean json, @Nullable String... values) {
    ColumnBuilder column =
        new ColumnBuilder(json ? DataType.JSON : DataType.VARCHAR, /* dim= */ 0, values.length);
    for (String value : values) {
      if (value == null) {
        column.addNull();
      } else {
        column.addString(value);
      }
    }
    return new NamedColumn(name, name.equals("$meta"), column.build());
  }

  /// Assembles `rows` rows of generated ids and zero vectors, plus `extraColumns`.
  private static ColumnBatch build(int rows, NamedColumn... extraColumns) {
    List<NamedColumn> columns = new ArrayList<>(List.of(ids(range(rows)), vectors(rows)));
    columns.addAll(List.of(extraColumns));
    return new RowAssembler(SCHEMA, ZoneOffset.UTC, /* allowOutputs= */ false, columns, rows)
        .build();
  }

  /// Returns the column `v` with `rows` zero vectors.
  private static NamedColumn vectors(int rows) {
    return vectors(new float[2 * rows]);
  }

  private static long[] range(int rows) {
    long[] ids = new long[rows];
    for (int i = 0; i < rows; i++) {
      ids[i] = i;
    }
    return ids;
  }

  private static Column column(ColumnBatch batch, long id) {
    return Objects.requireNonNull(batch.column(new FieldId(id)));
  }

  @Test
  void fillsAbsentColumnsWithNullsDefaultsAndEmptyObjects() {
    ColumnBatch batch = build(2);

    assertThat(column(batch, 102).isNull(1)).isTrue();
    assertThat(column(batch, 103).stringAt(1)).isEqualTo("dflt");
    assertThat(column(batch, 103).hasNulls()).isFalse();
    assertThat(column(batch, 104).isNull(0)).isTrue();
    assertThat(column(batch, 105).stringAt(0)).isEqualTo("{}");
  }

  @Test
  void narrowsIntegersAndKeepsNulls() {
    ColumnBatch batch = build(3, integers(-128, null, 127));

    assertThat(column(batch, 102).type()).isEqualTo(DataType.INT8);
    assertThat(column(batch, 102).integerAt(0)).isEqualTo(-128);
    assertThat(column(batch, 102).isNull(1)).isTrue();
    assertThat(column(batch, 102).integerAt(2)).isEqualTo(127);
  }

  @Test
  void turnsExplicitNullsIntoTheDefault() {
    ColumnBatch batch = build(2, strings("t", /* json= */ false, "ab", null));

    assertThat(column(batch, 103).stringAt(0)).isEqualTo("ab");
    assertThat(column(batch, 103).stringAt(1)).isEqualTo("dflt");
  }

  @Test
  void reusesValidColumnsWithoutCopying() {
    NamedColumn vectors = vectors(1);

    ColumnBatch batch =
        new RowAssembler(
                SCHEMA,
                ZoneOffset.UTC,
                /* allowOutputs= */ false,
                List.of(ids(1), vectors),
                /* rows= */ 1)
            .build();

    assertThat(column(batch, 101)).isSameAs(vectors.column());
  }

  private static void assertRejected(String message, int rows, NamedColumn... columns) {
    assertThatThrownBy(() ->
            new RowAssembler(
                    SCHEMA, ZoneOffset.UTC, /* allowOutputs= */ false, List.of(columns), rows)
                .build())
        .hasMessageContaining(message);
  }

  @Test
  void rejectsMissingUnknownAndDuplicateColumns() {
    assertRejected("fieldSchema(v) has no corresponding fieldData pass in", /* rows= */ 1, ids(1));
    assertRejected(
        "fieldName x not exist in collection schema",
        /* rows= */ 1,
        ids(1),
        vectors(1),
        strings("x", /* json= */ false, "a"));
    assertRejected("duplicated field id found", /* rows= */ 1, ids(1), ids(2), vectors(1));
    assertRejected("num_rows should be greater than 0", /* rows= */ 0, ids(), vectors(0));
  }

  @Test
  void rejectsFunctionOutputColumns() {
    assertOutputRejected(FunctionType.BM25, "attempt to insert bm25 function output field");
    assertOutputRejected(
        FunctionType.TEXT_EMBEDDING,
        "`collection.function.allowInsertNonBM25FunctionOutputs` is not enable");
  }

  private static void assertOutputRejected(FunctionType type, String message) {
    FieldSchema output =
        FieldSchema.of(101, "v", DataType.FLOAT_VECTOR)
            .withTypeParams(Map.of("dim", "2"))
            .withFlags(FieldSchema.Flags.NONE.withFunctionOutput(true));
    FunctionSchema function =
        new FunctionSchema(100, "f", "", type, List.of("t"), List.of("v"), Map.of());
    CollectionSchema schema =
        new CollectionSchema(
            "c",
            "",
            /* dynamicFieldEnabled= */ false,
            /* version= */ 0,
            List.of(output),
            List.of(),
            List.of(function));

    assertThatThrownBy(() ->
            new RowAssembler(
                schema,
                ZoneOffset.UTC,
                /* allowOutputs= */ false,
                List.of(vectors(1)),
                /* rows= */ 1))
        .hasMessageContaining(message);
  }

  @Test
  void rejectsRowCountMismatch() {
    assertRejected(
        "'id' is illegal, array type mismatch: invalid"
            + " parameter[expected=need long int array][actual=got nil]",
        /* rows= */ 2,
        ids(),
        vectors(2));
    assertRejected(
        "the num_rows (1) of field (id) is not equal to passed num_rows (2): invalid"
            + " parameter[expected=2][actual=1]",
        /* rows= */ 2,
        ids(1),
        vectors(2));
  }

  @Test
  void rejectsDimensionMismatch() {
    ColumnBuilder wide =
        new ColumnBuilder(DataType.FLOAT_VECTOR, /* dim= */ 3, /* expectedRows= */ 1);
    wide.addFloatVector(new float[3], 0);

    assertRejected(
        "the length(3) of float data should divide the dim(2)",
        /* rows= */ 1,
        ids(1),
        new NamedColumn("v", /* dynamic= */ false, wide.build()));

    wide = new ColumnBuilder(DataType.FLOAT_VECTOR, /* dim= */ 4, /* expectedRows= */ 1);
    wide.addFloatVector(new float[4], 0);
    assertRejected(
        "the dim (4) of field data(v) is not equal to schema dim (2)",
        /* rows= */ 1,
        ids(1),
        new NamedColumn("v", /* dynamic= */ false, wide.build()));
  }

  @Test
  void rejectsInvalidValues() {
    assertRejected(
        "the 1th element (128) out of range: [-128, 127]",
        /* rows= */ 2,
        ids(1, 2),
        vectors(2),
        integers(0, 128));
    assertRejected(
        "length of varchar field t exceeds max length, row number: 1, length: 6, max length: 4",
        /* rows= */ 2,
        ids(1, 2),
        vectors(2),
        strings("t", /* json= */ false, "ok", "äöü"));
    assertRejected(
        "value 'NaN' is not a number or infinity", /* rows= */ 1, ids(1), vectors(1, Float.NaN));
    assertRejected(
        "value '-Inf' is not a number or infinity",
        /* rows= */ 1,
        ids(1),
        vectors(1, Float.NEGATIVE_INFINITY));
    assertRejected(
        "varchar field 't' is illegal, array type mismatch: invalid parameter[expected=need string"
            + " array]",
        /* rows= */ 1,
        ids(1),
        vectors(1),
        new NamedColumn("t", /* dynamic= */ false, ids(1).column()));
  }

  @Test
  void rejectsMalformedAndOversizedJson() {
    assertRejected(
        "json field 'j' is illegal",
        /* rows= */ 1,
        ids(1),
        vectors(1),
        strings("j", /* json= */ true, "{\"a\":"));
    String large = "\"" + "x".repeat(65536) + "\"";
    assertThat(large.getBytes(StandardCharsets.UTF_8).length).isGreaterThan(65536);
    assertRejected(
        "of json field (j) exceeds max length (65536)",
        /* rows= */ 1,
        ids(1),
        vectors(1),
        strings("j", /* json= */ true, large));
  }

  @Test
  void rejectsInvalidDynamicField() {
    assertRejected(
        "invalid dynamic field data, only json map is supported",
        /* rows= */ 1,
        ids(1),
        vectors(1),
        strings("$meta", /* json= */ true, "[1]"));
    assertRejected(
        "cannot set json key to: $meta",
        /* rows= */ 1,
        ids(1),
        vectors(1),
        strings("$meta", /* json= */ true, "{\"$meta\":1}"));
    assertRejected(
        "dynamic field name cannot include the static field name: small",
        /* rows= */ 1,
        ids(1),
        vectors(1),
        strings("$meta", /* json= */ true, "{\"a\":{\"small\":1},\"small\":2}"));
  }

  @Test
  void rejectsNullInNonNullableField() {
    ColumnBuilder ids = new ColumnBuilder(DataType.INT64, /* dim= */ 0, /* expectedRows= */ 1);
    ids.addNull();

    assertRejected(
        "the length of valid_data of field(id) is wrong",
        /* rows= */ 1,
        new NamedColumn("id", /* dynamic= */ false, ids.build()),
        vectors(1));
  }
}
