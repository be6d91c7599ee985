package io.elanus.common.ingest;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.column.ArrayRows;
import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests the conversion and validation of arrays from JSON and gRPC input.
class ArrayValuesTest {
  private static final FieldSchema KEY =
      FieldSchema.of(100, "id", DataType.INT64).withFlags(FieldSchema.Flags.PRIMARY_KEY);

  /// Returns a schema with a primary key and the array `a`, limited to 3 elements of 4 bytes.
  private static CollectionSchema schema(DataType element) {
    FieldSchema array =
        new FieldSchema(
            new FieldId(101),
            "a",
            "",
            DataType.ARRAY,
            element,
            FieldSchema.Flags.NULLABLE,
            Map.of("max_capacity", "3", "max_length", "4"),
            /* defaultValue= */ null);
    return new CollectionSchema(
        "c", "", /* dynamicFieldEnabled= */ false, /* version= */ 0, List.of(KEY, array));
  }

  private static Column fromJson(DataType element, String... values) {
    CollectionSchema schema = schema(element);
    StringBuilder rows = new StringBuilder("[");
    for (int i = 0; i < values.length; i++) {
      rows.append(i == 0 ? "" : ",").append("{\"id\":").append(i).append(",\"a\":");
      rows.append(values[i].replace('\'', '"')).append('}');
    }
    JsonRows read =
        JsonRows.read(
            schema, JsonText.mapper().readTree(rows.append(']').toString()), JsonRows.Mode.INSERT);
    return Objects.requireNonNull(
        new RowAssembler(
                schema, ZoneOffset.UTC, /* allowOutputs= */ false, read.columns(), read.rows())
            .build()
            .column(new FieldId(101)));
  }

  private static String format(DataType element, byte[] array) {
    List<Object> values = new ArrayList<>();
    for (int i = 0; i < ArrayRows.length(element, array, 0, array.length); i++) {
      if (element == DataType.VARCHAR) {
        values.add(ArrayRows.stringAt(array, 0, i));
      } else if (element.isFloating()) {
        values.add(ArrayRows.realAt(element, array, 0, i));
      } else {
        values.add(ArrayRows.integerAt(element, array, 0, i));
      }
    }
    return values.toString();
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          BOOL    | [true,false]                | [1, 0]
          INT8    | [-128,127]                  | [-128, 127]
          INT16   | [-32768]                    | [-32768]
          INT32   | [2147483647,0,1]            | [2147483647, 0, 1]
          INT64   | [-9223372036854775808]      | [-9223372036854775808]
          FLOAT   | [0.5,2]                     | [0.5, 2.0]
          DOUBLE  | [1e300]                     | [1.0E300]
          VARCHAR | ['','äö','a,b']             | [, äö, a,b]
          """)
  void readsArraysOfEveryElementType(DataType element, String json, String expected) {
    Column column = fromJson(element, json, "null", "[]");

    assertThat(format(element, column.bytesAt(0))).isEqualTo(expected);
    assertThat(column.isNull(1)).isTrue();
    assertThat(column.isNull(2)).isFalse();
    assertThat(format(element, column.bytesAt(2))).isEqualTo("[]");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          BOOL    | [1]
          INT8    | [128]
          INT16   | [-32769]
          INT32   | [2147483648]
          INT64   | [9223372036854775808]
          INT64   | [1.5]
          INT64   | [null]
          INT64   | [[1]]
          INT64   | 7
          FLOAT   | [1e39]
          DOUBLE  | [1e400]
          VARCHAR | [1]
          """)
  void rejectsJsonOfWrongElementType(DataType element, String json) {
    assertThatThrownBy(() -> fromJson(element, json))
        .hasMessageContaining("expected=Array of " + element.wireName());
  }

  @Test
  void enforcesMaxCapacityAndMaxLength() {
    assertThatThrownBy(() -> fromJson(DataType.INT64, "[]", "[1,2,3,4]"))
        .hasMessageContaining("the length (4) of 1th array exceeds max capacity (3)")
        .hasMessageContaining("array length exceeds max capacity");
    assertThatThrownBy(() -> fromJson(DataType.VARCHAR, "['a']", "['ok','äöü']"))
        .hasMessageContaining(
            "length of Array array field \"a\" exceeds max length, row number: 1, array index: 1,"
                + " length: 6, max length: 4");
  }

  /// Assembles a column in the form that gRPC supplies, where small integers are INT32.
  private static Column fromGrpc(DataType field, DataType element, long... values) {
    ArrayRows.Writer writer = new ArrayRows.Writer(element);
    for (long value : values) {
      writer.addInteger(value);
    }
    ColumnBuilder arrays = new ColumnBuilder(DataType.ARRAY, /* dim= */ 0, /* expectedRows= */ 2);
    arrays.addBytes(writer.finish());
    arrays.addNull();
    ColumnBuilder keys = new ColumnBuilder(DataType.INT64, /* dim= */ 0, /* expectedRows= */ 2);
    keys.addInteger(1);
    keys.addInteger(2);
    List<NamedColumn> columns =
        List.of(
            new NamedColumn("id", /* dynamic= */ false, keys.build()),
            new NamedColumn("a", /* dynamic= */ false, DataType.ARRAY, arrays.build(), element));
    return Objects.requireNonNull(
        new RowAssembler(
                schema(field), ZoneOffset.UTC, /* allowOutputs= */ false, columns, /* rows= */ 2)
            .build()
            .column(new FieldId(101)));
  }

  @Test
  void narrowsSmallIntegers() {
    Column column = fromGrpc(DataType.INT8, DataType.INT32, -128, 127);

    assertThat(column.bytesAt(0)).containsExactly(-128, 127);
    assertThat(column.isNull(1)).isTrue();
    assertThatThrownBy(() -> fromGrpc(DataType.INT16, DataType.INT32, 1, 40000))
        .hasMessageContaining("the 1th element (40000) out of range: [-32768, 32767]");
  }

  @Test
  void rejectsColumnOfWrongElementType() {
    assertThatThrownBy(() -> fromGrpc(DataType.INT32, DataType.INT64, 1))
        .hasMessageContaining(
            "insert data does not match: invalid parameter[expected=int array][actual=int64"
                + " array]");
    assertThatThrownBy(() -> fromGrpc(DataType.VARCHAR, DataType.INT32, 1))
        .hasMessageContaining("[expected=string array][actual=int array]");
  }
}
