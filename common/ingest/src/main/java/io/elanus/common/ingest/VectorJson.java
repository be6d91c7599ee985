package io.elanus.common.ingest;

import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Base64;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/// Parses JSON vectors of types other than float32, in rows, import files and search requests.
///
/// | type | accepted forms |
/// | --- | --- |
/// | BINARY_VECTOR | bytes, as base64 or as numbers from 0 to 255 |
/// | FLOAT16_VECTOR, BFLOAT16_VECTOR | components, or bytes as above |
/// | INT8_VECTOR | components, or bytes as base64 |
/// | SPARSE_FLOAT_VECTOR | `{"indices":[3,7],"values":[0.5,1]}` or `{"3":0.5,"7":1}`, in any order |
public final class VectorJson {
  /// The exclusive upper bound of a sparse vector's indices.
  private static final long MAX_INDEX = 0xFFFFFFFFL;

  private VectorJson() {}

  /// Returns the vector in column encoding, or null if `value` does not match the field's type and
  /// dimension.
  public static byte @Nullable [] parse(FieldSchema field, JsonNode value) {
    if (field.type() == DataType.SPARSE_FLOAT_VECTOR) {
      return value.isObject() ? parseSparse(value) : null;
    }
    if (VectorValues.isHalfPrecision(field.type())
        && value.isArray()
        && value.size() == field.dim()) {
      return parseHalfPrecision(field, value);
    }
    byte @Nullable [] bytes =
        value.isArray()
            ? parseByteArray(value, field.type() == DataType.INT8_VECTOR ? Byte.MIN_VALUE : 0)
            : decodeBase64(value);
    return bytes != null && bytes.length == field.type().widthBytes(field.dim()) ? bytes : null;
  }

  private static byte @Nullable [] decodeBase64(JsonNode value) {
    if (!value.isString()) {
      return null;
    }
    try {
      return Base64.getDecoder().decode(value.stringValue());
    } catch (IllegalArgumentException e) {
      return null;
    }
  }

  /// Parses integers in `[min, min + 255]`; returns null for any other element.
  private static byte @Nullable [] parseByteArray(JsonNode array, int min) {
    if (array instanceof NumberArray numbers) {
      return numbers.toBytes(min);
    }
    byte[] bytes = new byte[array.size()];
    for (int i = 0; i < bytes.length; i++) {
      JsonNode number = array.get(i);
      if (!number.isIntegralNumber()
          || !number.canConvertToInt()
          || number.intValue() < min
          || number.intValue() > min + 255) {
        return null;
      }
      bytes[i] = (byte) number.intValue();
    }
    return bytes;
  }

  private static float @Nullable [] parseFloats(JsonNode array) {
    float[] numbers = new float[array.size()];
    for (int i = 0; i < numbers.length; i++) {
      if (!array.get(i).isNumber()) {
        return null;
      }
      numbers[i] = (float) JsonText.toDouble(array.get(i));
    }
    return numbers;
  }

  private static byte @Nullable [] parseHalfPrecision(FieldSchema field, JsonNode array) {
    float[] numbers = array instanceof NumberArray packed ? packed.toFloats() : parseFloats(array);
    if (numbers == null) {
      return null;
    }
    ColumnBuilder out = new ColumnBuilder(field.type(), field.dim(), /* expectedRows= */ 1);
    out.addFloatVector(numbers, 0);
    return out.build().sliceAt(0).toArray(ValueLayout.JAVA_BYTE);
  }

  private static byte @Nullable [] parseSparse(JsonNode object) {
    Map<Long, Float> entries = new TreeMap<>();
    JsonNode indices = object.get("indices");
    JsonNode values = object.get("values");
    boolean valid = true;
    if (indices == null && values == null) {
      for (Map.Entry<String, JsonNode> entry : object.properties()) {
        valid &= put(entries, indexOf(entry.getKey()), entry.getValue());
      }
    } else {
      if (indices == null
          || values == null
          || !indices.isArray()
          || !values.isArray()
          || indices.size() != values.size()) {
        return null;
      }
      for (int i = 0; i < indices.size(); i++) {
        JsonNode index = RestValues.integral(indices.get(i));
        boolean isIndex = index.isIntegralNumber() && index.canConvertToLong();
        valid &= put(entries, isIndex ? index.longValue() : -1, values.get(i));
      }
    }
    return valid ? bytesOf(entries) : null;
  }

  /// Parses an index. Returns -1, which [#put] rejects, if it is not an integer.
  private static long indexOf(String digits) {
    try {
      return Long.parseLong(digits);
    } catch (NumberFormatException e) {
      return -1;
    }
  }

  /// Adds a sparse entry. Returns false if it is invalid or its index is a duplicate.
  private static boolean put(Map<Long, Float> entries, long index, JsonNode value) {
    return index >= 0
        && index < MAX_INDEX
        && value.isNumber()
        && entries.put(index, (float) JsonText.toDouble(value)) == null;
  }

  /// Encodes each sparse entry in 8 bytes: a uint32 index and a float32 value.
  private static byte[] bytesOf(Map<Long, Float> entries) {
    ByteBuffer bytes = ByteBuffer.allocate(8 * entries.size()).order(ByteOrder.LITTLE_ENDIAN);
    entries.forEach((index, value) -> bytes.putInt(index.intValue()).putFloat(value));
    return bytes.array();
  }
}
