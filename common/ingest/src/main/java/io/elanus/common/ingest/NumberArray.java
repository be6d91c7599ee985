package io.elanus.common.ingest;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.AbstractList;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.JsonNodeFactory;

/// A JSON array of numbers that a binary file supplies as packed little-endian values. [JsonRows]
/// converts it to a vector directly. Other code sees an ordinary array, whose nodes are created on
/// access.
///
/// Immutable.
public final class NumberArray extends ArrayNode {
  private static final long serialVersionUID = 1;

  /// The encoding of the numbers.
  public enum Element {
    INT32(4),
    UINT32(4),
    INT64(8),
    FLOAT16(2),
    FLOAT(4),
    DOUBLE(8);

    private final int widthBytes;

    Element(int widthBytes) {
      this.widthBytes = widthBytes;
    }
  }

  private final transient Numbers numbers;

  /// Wraps `packed`, which must not be modified afterwards.
  public NumberArray(Element element, byte[] packed) {
    this(new Numbers(element, ByteBuffer.wrap(packed).order(ByteOrder.LITTLE_ENDIAN)));
  }

  private NumberArray(Numbers numbers) {
    super(JsonNodeFactory.instance, numbers);
    this.numbers = numbers;
  }

  /// Returns the numbers as little-endian floats. The result must not be modified.
  @SuppressWarnings("ByteBufferBackingArray") // The buffer wraps a whole array.
  byte[] toFloatBytes() {
    if (numbers.element == Element.FLOAT) {
      return numbers.packed.array();
    }
    ByteBuffer floats = ByteBuffer.allocate(Float.BYTES * size()).order(ByteOrder.LITTLE_ENDIAN);
    floats.asFloatBuffer().put(toFloats());
    return floats.array();
  }

  float[] toFloats() {
    float[] floats = new float[size()];
    for (int i = 0; i < floats.length; i++) {
      floats[i] = (float) numbers.real(i);
    }
    return floats;
  }

  /// Returns the numbers as bytes, or null unless all are integers in `[min, min + 255]`.
  byte @Nullable [] toBytes(int min) {
    if (!path(0).isIntegralNumber()) {
      return null;
    }
    byte[] bytes = new byte[size()];
    for (int i = 0; i < bytes.length; i++) {
      double number = numbers.real(i);
      if (number < min || number > min + 255) {
        return null;
      }
      bytes[i] = (byte) number;
    }
    return bytes;
  }

  private static final class Numbers extends AbstractList<JsonNode> {
    private final Element element;
    private final ByteBuffer packed;

    Numbers(Element element, ByteBuffer packed) {
      this.element = element;
      this.packed = packed;
    }

    @Override
    public int size() {
      return packed.capacity() / element.widthBytes;
    }

    double real(int index) {
      return switch (element) {
        case INT32 -> packed.getInt(4 * index);
        case UINT32 -> (double) Integer.toUnsignedLong(packed.getInt(4 * index));
        case INT64 -> (double) packed.getLong(8 * index);
        case FLOAT16 -> Float.float16ToFloat(packed.getShort(2 * index));
        case FLOAT -> packed.getFloat(4 * index);
        case DOUBLE -> packed.getDouble(8 * index);
      };
    }

    @Override
    public JsonNode get(int index) {
      JsonNodeFactory nodes = JsonNodeFactory.instance;
      return switch (element) {
        case INT32, UINT32 -> nodes.numberNode((long) real(index));
        case INT64 -> nodes.numberNode(packed.getLong(8 * index));
        case FLOAT16, FLOAT -> nodes.numberNode((float) real(index));
        case DOUBLE -> nodes.numberNode(real(index));
      };
    }
  }
}
