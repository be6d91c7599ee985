package io.elanus.base.column;

import static io.elanus.base.bytes.LittleEndian.DOUBLE;
import static io.elanus.base.bytes.LittleEndian.FLOAT;
import static io.elanus.base.bytes.LittleEndian.INT;
import static io.elanus.base.bytes.LittleEndian.LONG;
import static io.elanus.base.bytes.LittleEndian.SHORT;

import io.elanus.base.memory.PagedMemory;
import io.elanus.base.schema.DataType;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.charset.StandardCharsets;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// A sequence of values of one type that is read in place from heap, native or mapped memory.
///
/// The layout is little-endian and similar to Apache Arrow's:
///
/// | buffer | content |
/// | --- | --- |
/// | `data`, fixed width | `type.widthBytes(dim)` bytes per value |
/// | `data`, variable width | the concatenated values; UTF-8 for VARCHAR and JSON |
/// | `offsets`, variable width only | `rows + 1` int32; value `i` is `data[offsets[i], offsets[i + 1])` |
/// | `validity`, optional | bit `i & 7` of byte `i >> 3` is set if row `i` is not null |
///
/// A null scalar of fixed width is stored as zeros. A null vector takes no space, so vectors are
/// addressed by ordinal (see [VectorOrdinals]). A dense vector is `dim` float32, float16, bfloat16
/// or int8 components, or `dim` bits, least significant first. A SPARSE_FLOAT_VECTOR value is pairs
/// of a uint32 index and a float32 value in ascending index order. An ARRAY_OF_VECTOR value is the
/// concatenation of vectors of the field's element type.
///
/// For speed, accessors such as [#longAt] check neither the type nor [#isNull].
///
/// The values of a [stored][#stored] column are read and verified on first use, so any accessor may
/// wait for the disk or throw `DATA_INTEGRITY`. [#data()] does so for all values, and the others
/// only for those that they return.
///
/// Immutable, provided that the creator no longer writes to the buffers. Their arena must outlive
/// the column.
public final class Column {
  private final DataType type;
  private final int dim;
  private final int rows;
  private final MemorySegment data;
  private final @Nullable PagedMemory pages;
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
    this.pages = null;
    this.offsets = offsets;
    this.validity = validity;
    this.ordinals = ordinals;
  }

  private Column(Column shape, PagedMemory pages) {
    this.type = shape.type;
    this.dim = shape.dim;
    this.rows = shape.rows;
    this.data = pages.unverified();
    this.pages = pages;
    this.offsets = shape.offsets;
    this.validity = shape.validity;
    this.ordinals = shape.ordinals;
  }

  /// Wraps a column of a file, whose offsets and validity are already verified.
  ///
  /// @param offsets null for a fixed-width column
  public static Column stored(
      DataType type,
      int dim,
      int rows,
      PagedMemory data,
      @Nullable MemorySegment offsets,
      @Nullable MemorySegment validity) {
    return new Column(
        offsets == null
            ? fixed(type, dim, rows, data.unverified(), validity)
            : variable(type, dim, rows, data.unverified(), offsets, validity),
        data);
  }

  /// Wraps the buffers of a fixed-width column.
  ///
  /// @param dim the vector dimension, or 0 for scalars
  /// @param validity null if no row is null
  public static Column fixed(
      DataType type, int dim, int rows, MemorySegment data, @Nullable MemorySegment validity) {
    VectorOrdinals ordinals =
        validity == null || !type.isVector() ? null : VectorOrdinals.of(validity, rows);
    return new Column(type, dim, rows, data, null, validity, ordinals);
  }

  /// Wraps the buffers of a nullable dense vector column whose ordinals are already computed.
  public static Column nullableVectors(
      DataType type,
      int dim,
      int rows,
      MemorySegment data,
      MemorySegment validity,
      VectorOrdinals ordinals) {
    return new Column(type, dim, rows, data, null, validity, ordinals);
  }

  /// Wraps the buffers of a variable-width column.
  ///
  /// @param dim the vector dimension of an ARRAY_OF_VECTOR column, otherwise 0
  /// @param validity null if no row is null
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

  /// Returns the same values as another variable-width type, without copying them.
  public Column withType(DataType other) {
    return variable(other, dim, rows, data(), Objects.requireNonNull(offsets), validity);
  }

  /// Returns the dimension of dense vectors and embedding lists, or 0 for other types.
  public int dim() {
    return dim;
  }

  public int rows() {
    return rows;
  }

  /// Returns all values. The first call reads the whole of a stored column.
  public MemorySegment data() {
    return pages == null ? data : pages.verifyAll();
  }

  /// Returns `length` bytes of the values. Calls for consecutive ranges read ahead.
  public MemorySegment data(long offset, long length) {
    return loaded(offset, length).asSlice(offset, length);
  }

  /// Returns the values, of which only the given range may be accessed.
  MemorySegment loaded(long offset, long length) {
    if (pages != null) {
      pages.load(offset, length);
    }
    return data;
  }

  /// Like [#loaded], but cheaper; see [PagedMemory#verify].
  private MemorySegment verified(long offset, long length) {
    if (pages != null) {
      pages.verify(offset, length);
    }
    return data;
  }

  /// Returns the values of a stored column, for readers that load ranges themselves; otherwise
  /// null.
  public @Nullable PagedMemory pages() {
    return pages;
  }

  /// Starts reading the values of the first `count` of `ids` in parallel, without waiting.
  public void prefetch(int[] ids, int count) {
    if (pages != null) {
      pages.prefetch(count, i -> dataOffsetAt(ids[i]), i -> dataOffsetAt(ids[i] + 1));
    }
  }

  /// Returns the offset of a row of any type in [#data()]; `row` may equal [#rows].
  public long dataOffsetAt(int row) {
    return offsets != null ? offsetAt(row) : (long) ordinalAt(row) * type.widthBytes(dim);
  }

  /// Returns the offsets buffer, or null for a fixed-width column.
  public @Nullable MemorySegment offsets() {
    return offsets;
  }

  /// Returns the validity bitmap, or null if no row is null.
  public @Nullable MemorySegment validity() {
    return validity;
  }

  /// Returns whether the column has a validity bitmap. If not, no row is null.
  public boolean hasNulls() {
    return validity != null;
  }

  public boolean isNull(int row) {
    return validity != null
        && (validity.get(ValueLayout.JAVA_BYTE, row >> 3) & (1 << (row & 7))) == 0;
  }

  /// Returns the mapping between rows and vector ordinals, or null if it is the identity.
  public @Nullable VectorOrdinals ordinals() {
    return ordinals;
  }

  /// Returns the number of fixed-width values in [#data()] before `row`, which may equal [#rows].
  public int ordinalAt(int row) {
    return ordinals == null ? row : ordinals.ordinalOf(row);
  }

  /// Returns a view of the non-null vectors, indexed by ordinal. A sparse column is returned
  /// unchanged, because its null rows read as empty vectors.
  public Column vectors() {
    if (ordinals == null) {
      return this;
    }
    int count = ordinals.count();
    return denseView(type, count, 0, (long) count * type.widthBytes(dim));
  }

  private Column denseView(DataType vectorType, int count, long offset, long length) {
    Column view =
        new Column(vectorType, dim, count, data.asSlice(offset, length), null, null, null);
    if (pages == null) {
      return view;
    }
    return new Column(view, length == data.byteSize() ? pages : pages.slice(offset, length));
  }

  /// Returns a flattened view of an ARRAY_OF_VECTOR column, with one row per vector.
  ///
  /// @param element the field's element type
  public Column elements(DataType element) {
    return elements(element, 0, rows);
  }

  /// Like [#elements(DataType)], but only for rows `[from, to)`.
  public Column elements(DataType element, int from, int to) {
    int start = offsetAt(from);
    int bytes = offsetAt(to) - start;
    int count = bytes / element.widthBytes(dim);
    return denseView(element, count, start, bytes);
  }

  public boolean boolAt(int row) {
    return verified(row, 1).get(ValueLayout.JAVA_BYTE, row) != 0;
  }

  /// Returns the value of an [integer-backed][DataType#isIntegerBacked] column, widened to `long`.
  public long integerAt(int row) {
    return switch (type.physicalType()) {
      case INT64 -> longAt(row);
      case INT32 -> verified(4L * row, 4).get(INT, 4L * row);
      case INT16 -> verified(2L * row, 2).get(SHORT, 2L * row);
      case INT8 -> verified(row, 1).get(ValueLayout.JAVA_BYTE, row);
      default -> throw new IllegalStateException(type + " is not an integer column");
    };
  }

  /// Returns a 64-bit value without the type dispatch of [#integerAt].
  public long longAt(int row) {
    return verified(8L * row, 8).get(LONG, 8L * row);
  }

  public float floatAt(int row) {
    return verified(4L * row, 4).get(FLOAT, 4L * row);
  }

  public double doubleAt(int row) {
    return verified(8L * row, 8).get(DOUBLE, 8L * row);
  }

  /// Returns the offset of a variable-width value in [#data()]; `row` may equal [#rows].
  public int offsetAt(int row) {
    return Objects.requireNonNull(offsets).get(INT, 4L * row);
  }

  /// Returns the length of a variable-width value.
  public int lengthBytesAt(int row) {
    return offsetAt(row + 1) - offsetAt(row);
  }

  /// Returns the bytes that a row of any type occupies in [#data()].
  public int dataBytesAt(int row) {
    if (offsets != null) {
      return lengthBytesAt(row);
    }
    return ordinals != null && isNull(row) ? 0 : type.widthBytes(dim);
  }

  /// Returns a copy of a variable-width value.
  public byte[] bytesAt(int row) {
    int from = offsetAt(row);
    byte[] value = new byte[offsetAt(row + 1) - from];
    MemorySegment.copy(
        verified(from, value.length), ValueLayout.JAVA_BYTE, from, value, 0, value.length);
    return value;
  }

  /// Decodes a variable-width value as UTF-8.
  public String stringAt(int row) {
    return new String(bytesAt(row), StandardCharsets.UTF_8);
  }

  /// Returns a view of a fixed-width value.
  public MemorySegment sliceAt(int row) {
    int width = type.widthBytes(dim);
    return data((long) ordinalAt(row) * width, width);
  }

  /// Returns a copy of a dense, non-binary vector as float32. The conversion is exact.
  public float[] floatVectorAt(int row) {
    float[] vector = new float[dim];
    MemorySegment value = sliceAt(row);
    switch (type) {
      case FLOAT_VECTOR -> MemorySegment.copy(value, FLOAT, 0, vector, 0, dim);
      case FLOAT16_VECTOR -> {
        for (int i = 0; i < dim; i++) {
          vector[i] = Float.float16ToFloat(value.get(SHORT, 2L * i));
        }
      }
      case BFLOAT16_VECTOR -> {
        for (int i = 0; i < dim; i++) {
          vector[i] = Float.intBitsToFloat(value.get(SHORT, 2L * i) << 16);
        }
      }
      case INT8_VECTOR -> {
        for (int i = 0; i < dim; i++) {
          vector[i] = value.get(ValueLayout.JAVA_BYTE, i);
        }
      }
      default -> throw new IllegalStateException(type + " is not a dense numeric vector type");
    }
    return vector;
  }

  /// Returns the total size of the buffers, for memory accounting.
  public long sizeBytes() {
    return data.byteSize()
        + (offsets == null ? 0 : offsets.byteSize())
        + (validity == null ? 0 : validity.byteSize());
  }
}
