package io.elanus.base.column;

import io.elanus.base.schema.DataType;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/// `rows` values of one type, readable in place from the heap, from native or from mapped memory.
///
/// Layout, all little-endian:
///
/// | part | content |
/// | --- | --- |
/// | `data`, fixed width | `rows × type.widthBytes(dim)`; a null scalar holds zeros, a null vector takes no room ([VectorOrdinals]) |
/// | `data`, variable width | the values' bytes one after another (UTF-8 for VARCHAR, JSON text for JSON) |
/// | `offsets`, variable width only | `rows + 1` int32: value `i` is `data[offsets[i] .. offsets[i+1])` |
/// | `validity` | one bit a row, bit `i & 7` of byte `i >> 3`, 1 = present; absent when no row is null |
///
/// Vector rows are `dim` float32, float16, bfloat16 or int8, or `dim` bits, the lowest first; a
/// SPARSE_FLOAT_VECTOR value is pairs of uint32 index and float32 value, by rising index, an
/// ARRAY_OF_VECTOR value vectors one after another, of the type that the field's elements have.
/// Immutable once built: whoever made the segments may not write them any more. The owner of the
/// segments' arena must outlive the column.
public final class Column {
  private static final ValueLayout.OfShort SHORT =
      ValueLayout.JAVA_SHORT_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);
  private static final ValueLayout.OfInt INT =
      ValueLayout.JAVA_INT_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);
  private static final ValueLayout.OfLong LONG =
      ValueLayout.JAVA_LONG_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);
  private static final ValueLayout.OfFloat FLOAT =
      ValueLayout.JAVA_FLOAT_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);
  private static final ValueLayout.OfDouble DOUBLE =
      ValueLayout.JAVA_DOUBLE_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);

  private final DataType type;
  private final int dim;
  private final int rows;
  private final MemorySegment data;
  private final @Nullable MemorySegment offsets;
  private final @Nullable MemorySegment validity;
  private final @Nullable VectorOrdinals ordinals;

  private Column(
      DataType type,
      int dim,
      int rows,
      MemorySegment data,
      @Nullable MemorySegment offsets,
      @Nullable MemorySegment validity,
      @Nullable VectorOrdinals ordinals) {
    this.type = type;
    this.dim = dim;
    this.rows = rows;
    this.data = data;
    this.offsets = offsets;
    this.validity = validity;
    this.ordinals = ordinals;
  }

  /// A fixed-width column; `dim` is 0 for scalars.
  public static Column fixed(
      DataType type, int dim, int rows, MemorySegment data, @Nullable MemorySegment validity) {
    VectorOrdinals ordinals =
        validity == null || !type.isVector() ? null : VectorOrdinals.of(validity, rows);
    return new Column(type, dim, rows, data, null, validity, ordinals);
  }

  /// Vectors of fixed width with gaps whose places are known.
  public static Column nullableVectors(
      DataType type,
      int dim,
      int rows,
      MemorySegment data,
      MemorySegment validity,
      VectorOrdinals ordinals) {
    return new Column(type, dim, rows, data, null, validity, ordinals);
  }

  /// A variable-width column; `dim` counts for lists of vectors, it is 0 for others.
  public static Column variable(
      DataType type,
      int dim,
      int rows,
      MemorySegment data,
      MemorySegment offsets,
      @Nullable MemorySegment validity) {
    return new Column(type, dim, rows, data, offsets, validity, null);
  }

  public DataType type() {
    return type;
  }

  /// Dimension of a column of dense vectors or lists of them, 0 otherwise.
  public int dim() {
    return dim;
  }

  public int rows() {
    return rows;
  }

  public MemorySegment data() {
    return data;
  }

  public @Nullable MemorySegment offsets() {
    return offsets;
  }

  public @Nullable MemorySegment validity() {
    return validity;
  }

  public boolean hasNulls() {
    return validity != null;
  }

  public boolean isNull(int row) {
    return validity != null
        && (validity.get(ValueLayout.JAVA_BYTE, row >> 3) & (1 << (row & 7))) == 0;
  }

  /// Where the vectors of fixed width lie when some rows have none; null when value `i` is at `i`.
  public @Nullable VectorOrdinals ordinals() {
    return ordinals;
  }

  /// How many fixed-width values [#data] holds before that of `row`, which may be [#rows].
  public int ordinalAt(int row) {
    return ordinals == null ? row : ordinals.ordinalOf(row);
  }

  /// The vectors alone, without rows that have none. A sparse column stays as it is: there a row
  /// without a vector is one without entries.
  public Column vectors() {
    if (ordinals == null) {
      return this;
    }
    int count = ordinals.count();
    MemorySegment values = data.asSlice(0, (long) count * type.widthBytes(dim));
    return new Column(type, dim, count, values, null, null, null);
  }

  /// The vectors of all rows of a column of lists, each a row of its own; they are of type
  /// `element`.
  public Column elements(DataType element) {
    return elements(element, 0, rows);
  }

  /// Those of the rows `from .. to`.
  public Column elements(DataType element, int from, int to) {
    int start = offsetAt(from);
    int bytes = offsetAt(to) - start;
    int count = bytes / element.widthBytes(dim);
    return new Column(element, dim, count, data.asSlice(start, bytes), null, null, null);
  }

  public boolean boolAt(int row) {
    return data.get(ValueLayout.JAVA_BYTE, row) != 0;
  }

  /// Returns the value of an [integer-backed][io.elanus.base.schema.DataType#isIntegerBacked]
  /// column, widened to `long`.
  public long integerAt(int row) {
    return switch (type.physicalType()) {
      case INT64 -> data.get(LONG, 8L * row);
      case INT32 -> data.get(INT, 4L * row);
      case INT16 -> data.get(SHORT, 2L * row);
      case INT8 -> data.get(ValueLayout.JAVA_BYTE, row);
      default -> throw new IllegalStateException(type + " is not an integer column");
    };
  }

  /// A row of an INT64 column, without the switch.
  public long longAt(int row) {
    return data.get(LONG, 8L * row);
  }

  public float floatAt(int row) {
    return data.get(FLOAT, 4L * row);
  }

  public double doubleAt(int row) {
    return data.get(DOUBLE, 8L * row);
  }

  /// First byte of a variable-width value within [#data].
  public int offsetAt(int row) {
    return java.util.Objects.requireNonNull(offsets).get(INT, 4L * row);
  }

  public int lengthBytesAt(int row) {
    return offsetAt(row + 1) - offsetAt(row);
  }

  /// Returns the bytes that a row of any type occupies in [#data].
  public int dataBytesAt(int row) {
    if (offsets != null) {
      return lengthBytesAt(row);
    }
    return ordinals != null && isNull(row) ? 0 : type.widthBytes(dim);
  }

  /// A copy of a variable-width value.
  public byte[] bytesAt(int row) {
    int from = offsetAt(row);
    byte[] value = new byte[offsetAt(row + 1) - from];
    MemorySegment.copy(data, ValueLayout.JAVA_BYTE, from, value, 0, value.length);
    return value;
  }

  public String stringAt(int row) {
    return new String(bytesAt(row), StandardCharsets.UTF_8);
  }

  /// The bytes of a fixed-width row, a view.
  public MemorySegment sliceAt(int row) {
    int width = type.widthBytes(dim);
    return data.asSlice((long) ordinalAt(row) * width, width);
  }

  /// A copy of a row of a vector column, as float32: exact for FLOAT16, BFLOAT16 and INT8 numbers.
  public float[] floatVectorAt(int row) {
    float[] vector = new float[dim];
    long first = (long) ordinalAt(row) * dim;
    switch (type) {
      case FLOAT_VECTOR -> MemorySegment.copy(data, FLOAT, 4 * first, vector, 0, dim);
      case FLOAT16_VECTOR -> {
        for (int i = 0; i < dim; i++) {
          vector[i] = Float.float16ToFloat(data.get(SHORT, 2 * (first + i)));
        }
      }
      case BFLOAT16_VECTOR -> {
        for (int i = 0; i < dim; i++) {
          vector[i] = Float.intBitsToFloat(data.get(SHORT, 2 * (first + i)) << 16);
        }
      }
      case INT8_VECTOR -> {
        for (int i = 0; i < dim; i++) {
          vector[i] = data.get(ValueLayout.JAVA_BYTE, first + i);
        }
      }
      default -> throw new IllegalStateException(type + " holds no dense numbers");
    }
    return vector;
  }

  /// Bytes held, for memory accounting.
  public long sizeBytes() {
    return data.byteSize()
        + (offsets == null ? 0 : offsets.byteSize())
        + (validity == null ? 0 : validity.byteSize());
  }
}
