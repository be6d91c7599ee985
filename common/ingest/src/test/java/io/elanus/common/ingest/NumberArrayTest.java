package io.elanus.common.ingest;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.error.DbException;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.JsonNodeFactory;

final class NumberArrayTest {
  private static final double[] EDGES = {
    -0.0, 0.1, -1, -128, -129, 127, 128, 255, 256, 65520, 16777217, 1e39, Double.NaN
  };

  private static final List<DataType> TYPES =
      List.of(
          DataType.FLOAT_VECTOR,
          DataType.FLOAT16_VECTOR,
          DataType.BFLOAT16_VECTOR,
          DataType.INT8_VECTOR,
          DataType.BINARY_VECTOR);

  /// The dimension is 8, so the lengths are those of bits, of components and of half-precision
  /// bytes.
  @ParameterizedTest
  @EnumSource
  void givesTheSameVectorsAndErrorsAsAnOrdinaryArray(NumberArray.Element element) {
    for (int length : new int[] {1, 8, 16}) {
      for (double last : EDGES) {
        NumberArray packed = array(element, length, last);
        JsonNode ordinary = JsonNodeFactory.instance.arrayNode().addAll(packed);
        for (DataType type : TYPES) {
          assertThat(convert(type, packed))
              .as("%s as %s", ordinary, type)
              .isEqualTo(convert(type, ordinary));
        }
      }
    }
  }

  private static NumberArray array(NumberArray.Element element, int length, double last) {
    ByteBuffer bytes = ByteBuffer.allocate(8 * length).order(ByteOrder.LITTLE_ENDIAN);
    for (int i = 1; i <= length; i++) {
      double value = i == length ? last : i;
      switch (element) {
        case INT32, UINT32 -> bytes.putInt((int) value);
        case INT64 -> bytes.putLong((long) value);
        case FLOAT16 -> bytes.putShort(Float.floatToFloat16((float) value));
        case FLOAT -> bytes.putFloat((float) value);
        case DOUBLE -> bytes.putDouble(value);
      }
    }
    return new NumberArray(element, Arrays.copyOf(bytes.array(), bytes.position()));
  }

  /// Returns the vector in hexadecimal, or the error message.
  private static String convert(DataType type, JsonNode vector) {
    List<FieldSchema> fields =
        List.of(
            FieldSchema.of(100, "id", DataType.INT64).withFlags(FieldSchema.Flags.PRIMARY_KEY),
            FieldSchema.of(101, "v", type).withTypeParams(Map.of("dim", "8")));
    CollectionSchema schema =
        new CollectionSchema("c", "", /* dynamicFieldEnabled= */ false, /* version= */ 1, fields);
    JsonNode row = JsonNodeFactory.instance.objectNode().set("v", vector);
    try {
      NamedColumn read = JsonRows.read(schema, row, JsonRows.Mode.IMPORT).columns().getFirst();
      return HexFormat.of().formatHex(read.column().data().toArray(ValueLayout.JAVA_BYTE));
    } catch (DbException e) {
      return String.valueOf(e.getMessage());
    }
  }
}
