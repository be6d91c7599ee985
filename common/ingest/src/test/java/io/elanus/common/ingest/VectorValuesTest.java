package io.elanus.common.ingest;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.time.ZoneOffset;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.Test;

/// Tests the JSON forms, conversion and validation of vectors.
class VectorValuesTest {
  private static FieldSchema field(DataType type, int dim) {
    Map<String, String> params = dim == 0 ? Map.of() : Map.of("dim", Integer.toString(dim));
    return FieldSchema.of(101, "v", type).withTypeParams(params);
  }

  private static CollectionSchema schema(FieldSchema vector) {
    FieldSchema key =
        FieldSchema.of(100, "id", DataType.INT64).withFlags(FieldSchema.Flags.PRIMARY_KEY);
    return new CollectionSchema(
        "c", "", /* dynamicFieldEnabled= */ false, /* version= */ 0, List.of(key, vector));
  }

  private static RowAssembler assembler(FieldSchema vector, List<NamedColumn> columns) {
    return new RowAssembler(
        schema(vector), ZoneOffset.UTC, /* allowOutputs= */ false, columns, /* rows= */ 1);
  }

  private static Column read(FieldSchema vector, String json) {
    String rows = "[{'id':1,'v':" + json + "}]";
    JsonRows read =
        JsonRows.read(
            schema(vector),
            JsonText.mapper().readTree(rows.replace('\'', '"')),
            JsonRows.Mode.INSERT);
    Column column = assembler(vector, read.columns()).build().column(vector.id());
    return Objects.requireNonNull(column);
  }

  private static void assertRejected(FieldSchema vector, String json, String message) {
    assertThatThrownBy(() -> read(vector, json)).hasMessageContaining(message);
  }

  /// Builds one sparse vector from alternating indices and values. Indices are unsigned, so -1 is
  /// `2^32 - 1`.
  private static Column sparse(Object... entries) {
    ByteBuffer bytes = ByteBuffer.allocate(4 * entries.length).order(ByteOrder.LITTLE_ENDIAN);
    for (Object entry : entries) {
      if (entry instanceof Integer index) {
        bytes.putInt(index);
      } else {
        bytes.putFloat((Float) entry);
      }
    }
    ColumnBuilder out =
        new ColumnBuilder(DataType.SPARSE_FLOAT_VECTOR, /* dim= */ 0, /* expectedRows= */ 1);
    out.addBytes(bytes.array());
    return out.build();
  }

  private static void assertRejected(Column column, String message) {
    assertThatThrownBy(() -> VectorValues.check(column)).hasMessageContaining(message);
  }

  @Test
  void readsEveryFormOfJsonVectors() {
    FieldSchema half = field(DataType.FLOAT16_VECTOR, 2);
    assertThat(read(half, "[0.1, -2]").floatVectorAt(0)).containsExactly(0.099975586f, -2f);
    // The little-endian bytes of the float16 values 1 (0x3C00) and -2 (0xC000), then in base64.
    assertThat(read(half, "[0, 60, 0, 192]").floatVectorAt(0)).containsExactly(1f, -2f);
    assertThat(read(half, "'ADwAwA=='").floatVectorAt(0)).containsExactly(1f, -2f);
    FieldSchema bfloat = field(DataType.BFLOAT16_VECTOR, 2);
    // Near 1, bfloat16 has steps of 1/128, so 1 + 3/512 rounds up.
    assertThat(read(bfloat, "[1.005859375, 3e38]").floatVectorAt(0)[0]).isEqualTo(1.0078125f);
    FieldSchema bytes = field(DataType.INT8_VECTOR, 3);
    assertThat(read(bytes, "[-128, 0, 127]").floatVectorAt(0)).containsExactly(-128f, 0f, 127f);
    FieldSchema bits = field(DataType.BINARY_VECTOR, 16);
    assertThat(read(bits, "[255, 1]").data().byteSize()).isEqualTo(2);
    assertThat(read(bits, "'/wE='").data().mismatch(read(bits, "[255, 1]").data())).isEqualTo(-1);
    FieldSchema sparse = field(DataType.SPARSE_FLOAT_VECTOR, 0);
    Column expected = sparse(3, 0.5f, -2, 1f);
    assertThat(read(sparse, "{'4294967294':1,'3':0.5}").bytesAt(0)).isEqualTo(expected.bytesAt(0));
    assertThat(read(sparse, "{'indices':[4294967294,3],'values':[1,0.5]}").bytesAt(0))
        .isEqualTo(expected.bytesAt(0));
    assertThat(read(sparse, "{}").bytesAt(0)).isEmpty();
  }

  @Test
  void rejectsInvalidJsonVectors() {
    for (String json : List.of("[1]", "'AA=='", "'?'", "[1,'a']", "7", "{'1':2}")) {
      assertRejected(field(DataType.FLOAT16_VECTOR, 2), json, "expected=Float16Vector");
    }
    assertRejected(field(DataType.INT8_VECTOR, 2), "[1,128]", "expected=Int8Vector");
    assertRejected(field(DataType.BINARY_VECTOR, 16), "[1,256]", "expected=BinaryVector");
    for (String json :
        List.of(
            "[1]",
            "{'a':1}",
            "{'-1':1}",
            "{'4294967295':1}",
            "{'1':'x'}",
            "{'indices':[1],'values':[]}",
            "{'indices':[1,1],'values':[1,2]}")) {
      assertRejected(field(DataType.SPARSE_FLOAT_VECTOR, 0), json, "expected=SparseFloatVector");
    }
    assertRejected(field(DataType.SPARSE_FLOAT_VECTOR, 0), "{'1':-1}", "negative value");
    // 65520 is the smallest number that rounds to infinity in float16.
    assertRejected(field(DataType.FLOAT16_VECTOR, 2), "[65520,1]", "nan or infinity");
  }

  @Test
  void convertsFloat32ToHalfPrecisionOnly() {
    ColumnBuilder floats =
        new ColumnBuilder(DataType.FLOAT_VECTOR, /* dim= */ 2, /* expectedRows= */ 1);
    floats.addFloatVector(new float[] {0.1f, 65504}, 0);
    ColumnBuilder key = new ColumnBuilder(DataType.INT64, /* dim= */ 0, /* expectedRows= */ 1);
    key.addInteger(1);
    List<NamedColumn> columns =
        List.of(
            new NamedColumn("id", /* dynamic= */ false, key.build()),
            new NamedColumn("v", /* dynamic= */ false, floats.build()));

    FieldSchema half = field(DataType.FLOAT16_VECTOR, 2);
    Column stored = assembler(half, columns).build().column(half.id());
    assertThat(Objects.requireNonNull(stored).floatVectorAt(0))
        .containsExactly(0.099975586f, 65504f);
    assertThatThrownBy(() -> assembler(field(DataType.INT8_VECTOR, 2), columns).build())
        .hasMessageContaining("int8 vector field 'v' is illegal, array type mismatch");
    assertThatThrownBy(() -> assembler(field(DataType.FLOAT16_VECTOR, 3), columns).build())
        .hasMessageContaining("the length(2) of float data should divide the dim(3)");
  }

  @Test
  void rejectsMalformedSparseVectors() {
    VectorValues.check(sparse());
    VectorValues.check(sparse(1, 0f, -2, 3f));
    assertRejected(sparse(2, 1f, 1, 1f), "unsorted or same indices");
    assertRejected(sparse(2, 1f, 2, 1f), "unsorted or same indices");
    assertRejected(sparse(-2, 1f, 1, 1f), "unsorted or same indices");
    assertRejected(sparse(-1, 1f), "must be less than 2^32-1");
    assertRejected(sparse(1, Float.NaN), "is not a number or infinity");
    assertRejected(sparse(1, -1f), "negative value");
    assertRejected(sparse(1), "invalid data length in sparse float vector: 4");
  }
}
