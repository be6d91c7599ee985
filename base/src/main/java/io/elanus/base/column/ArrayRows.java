package io.elanus.base.column;

import static io.elanus.base.bytes.ByteArrayViews.INT;
import static io.elanus.base.bytes.ByteArrayViews.LONG;
import static io.elanus.base.bytes.ByteArrayViews.SHORT;

import io.elanus.base.schema.DataType;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/// Reads and writes the values of an ARRAY column. The little-endian layout of a value depends on
/// the field's element type:
///
/// | element type | layout |
/// | --- | --- |
/// | BOOL, INT8 to INT64, FLOAT, DOUBLE | the packed elements |
/// | VARCHAR | int32 count `n`, `n` int32 end offsets, the UTF-8 data |
///
/// End offsets are relative to the start of the UTF-8 data; the first string starts at 0. An empty
/// array of fixed-width elements has no bytes. The accessors expect the encoded array at
/// `bytes[from, to)`.
///
/// Elements are scalars, so the vector dimension passed to [DataType#widthBytes] is always 0.
public final class ArrayRows {
  private ArrayRows() {}

  private static boolean isString(DataType element) {
    return element == DataType.VARCHAR || element == DataType.STRING;
  }

  /// Returns the number of elements.
  public static int length(DataType element, byte[] bytes, int from, int to) {
    if (isString(element)) {
      return from == to ? 0 : (int) INT.get(bytes, from);
    }
    return (to - from) / element.widthBytes(0);
  }

  /// Returns an element of an integer or BOOL array, widened to `long`. A BOOL is 0 or 1.
  public static long integerAt(DataType element, byte[] bytes, int from, int index) {
    return switch (element.widthBytes(0)) {
      case 1 -> bytes[from + index];
      case 2 -> (short) SHORT.get(bytes, from + 2 * index);
      case 4 -> (int) INT.get(bytes, from + 4 * index);
      default -> (long) LONG.get(bytes, from + 8 * index);
    };
  }

  /// Returns an element of a FLOAT or DOUBLE array.
  public static double realAt(DataType element, byte[] bytes, int from, int index) {
    return element == DataType.FLOAT
        ? Float.intBitsToFloat((int) INT.get(bytes, from + 4 * index))
        : Double.longBitsToDouble((long) LONG.get(bytes, from + 8 * index));
  }

  /// Returns the offset in `bytes` of an element of a VARCHAR array. The element ends at the offset
  /// of `index + 1`, which may equal the element count.
  public static int stringOffset(byte[] bytes, int from, int index) {
    int count = (int) INT.get(bytes, from);
    // The end offset of element index - 1, which follows the 4-byte count.
    int end = index == 0 ? 0 : (int) INT.get(bytes, from + 4 * index);
    return from + 4 + 4 * count + end;
  }

  /// Decodes an element of a VARCHAR array.
  public static String stringAt(byte[] bytes, int from, int index) {
    int start = stringOffset(bytes, from, index);
    return new String(
        bytes, start, stringOffset(bytes, from, index + 1) - start, StandardCharsets.UTF_8);
  }

  /// Returns a view of each element's bytes, which can be compared without decoding.
  public static List<ByteBuffer> elements(DataType element, byte[] array) {
    int length = length(element, array, 0, array.length);
    List<ByteBuffer> elements = new ArrayList<>(length);
    for (int i = 0; i < length; i++) {
      int from = elementOffset(element, array, i);
      elements.add(ByteBuffer.wrap(array, from, elementOffset(element, array, i + 1) - from));
    }
    return elements;
  }

  /// Returns the offset of an element; `index` may equal the element count.
  private static int elementOffset(DataType element, byte[] array, int index) {
    return isString(element) ? stringOffset(array, 0, index) : index * element.widthBytes(0);
  }

  /// Encodes one array at a time and can be reused after [#finish].
  ///
  /// Not thread-safe.
  public static final class Writer {
    private final DataType element;
    private byte[] data = new byte[64];
    private int size;

    /// The end offsets in `data` of the first `count` strings; unused for other element types.
    private int[] ends = new int[8];

    private int count;

    public Writer(DataType element) {
      this.element = element;
    }

    private int allocate(int sizeBytes) {
      int offset = size;
      size = Math.addExact(size, sizeBytes);
      if (size > data.length) {
        data = Arrays.copyOf(data, Math.max(size, 2 * data.length));
      }
      return offset;
    }

    public void addBool(boolean value) {
      int offset = allocate(1);
      data[offset] = (byte) (value ? 1 : 0);
    }

    /// Appends an integer, which must fit the element type.
    public void addInteger(long value) {
      int offset = allocate(element.widthBytes(0));
      switch (element.widthBytes(0)) {
        case 1 -> data[offset] = (byte) value;
        case 2 -> SHORT.set(data, offset, (short) value);
        case 4 -> INT.set(data, offset, (int) value);
        default -> LONG.set(data, offset, value);
      }
    }

    /// Appends a floating-point element, rounding it if the element type is FLOAT.
    public void addReal(double value) {
      int offset = allocate(element.widthBytes(0));
      if (element == DataType.FLOAT) {
        INT.set(data, offset, Float.floatToRawIntBits((float) value));
      } else {
        LONG.set(data, offset, Double.doubleToRawLongBits(value));
      }
    }

    public void addString(String value) {
      byte[] utf8 = value.getBytes(StandardCharsets.UTF_8);
      add(utf8, 0, utf8.length);
    }

    /// Appends an element that [ArrayRows#elements] returned for an array of the same type.
    public void add(ByteBuffer value) {
      add(value.array(), value.arrayOffset() + value.position(), value.remaining());
    }

    private void add(byte[] bytes, int from, int length) {
      int offset = allocate(length);
      System.arraycopy(bytes, from, data, offset, length);
      if (isString(element)) {
        if (count == ends.length) {
          ends = Arrays.copyOf(ends, 2 * count);
        }
        ends[count++] = size;
      }
    }

    /// Returns the encoded array and resets the writer.
    public byte[] finish() {
      byte[] result;
      if (isString(element)) {
        result = new byte[4 + 4 * count + size];
        INT.set(result, 0, count);
        for (int i = 0; i < count; i++) {
          INT.set(result, 4 + 4 * i, ends[i]);
        }
        System.arraycopy(data, 0, result, 4 + 4 * count, size);
      } else {
        result = Arrays.copyOf(data, size);
      }
      size = 0;
      count = 0;
      return result;
    }
  }
}
