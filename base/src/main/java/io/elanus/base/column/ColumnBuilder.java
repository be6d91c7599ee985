package io.elanus.base.column;

import static io.elanus.base.bytes.ByteArrayViews.INT;
import static io.elanus.base.bytes.ByteArrayViews.LONG;
import static io.elanus.base.bytes.ByteArrayViews.SHORT;

import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema.DefaultValue;
import io.elanus.base.work.WorkScope;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/// Builds a heap-backed [Column] row by row. Each `add` method appends one row and must match the
/// column's type. The buffers are reserved in the current [WorkScope].
///
/// Not thread-safe.
public final class ColumnBuilder {
  /// The heap size of an empty column, which matters if a request asks for thousands.
  private static final int OBJECT_BYTES = 192;

  private static final int MAX_INITIAL_VECTOR_BYTES = 1 << 20;

  /// The factor by which the buffer grows until it reaches the expected size; it then doubles.
  private static final int VECTOR_GROWTH = 8;

  private final DataType type;
  private final int dim;

  /// The size of a value in bytes, or 0 for a variable-width type.
  private final int width;

  private byte[] data;
  private long expectedBytes;
  private int size;
  private byte[] offsets;
  private byte[] validity;
  private boolean anyNull;
  private int rows;

  /// Creates an empty builder.
  ///
  /// @param dim the vector dimension, or 0 for scalars
  /// @param expectedRows a sizing hint, not a limit
  public ColumnBuilder(DataType type, int dim, int expectedRows) {
    this(type, dim, expectedRows, initialCapacity(type, expectedBytes(type, dim, expectedRows)));
    this.expectedBytes = expectedBytes(type, dim, expectedRows);
  }

  /// Creates a builder with capacity for `dataBytes` of values.
  public ColumnBuilder(DataType type, int dim, int expectedRows, long dataBytes) {
    this.type = type;
    this.dim = dim;
    this.width = type.isVariableWidth() ? 0 : type.widthBytes(dim);
    int hint = Math.max(1, expectedRows);
    // The values, plus an int32 offset per row of a variable-width type.
    WorkScope.reserve(OBJECT_BYTES + dataBytes + (width == 0 ? 4L * hint : 0));
    this.data = new byte[Math.toIntExact(dataBytes)];
    this.offsets = width == 0 ? new byte[4 * (hint + 1)] : new byte[0];
    this.validity = new byte[(hint + 7) / 8];
  }

  /// Estimates the size of the values, assuming 16 bytes per variable-width value.
  private static long expectedBytes(DataType type, int dim, int rows) {
    return (long) Math.max(1, rows) * (type.isVariableWidth() ? 16 : type.widthBytes(dim));
  }

  /// Returns the initial buffer size. A few bytes of input can declare gigabytes of vectors that
  /// turn out to be null or invalid, so the buffer grows to the expected size in steps as values
  /// arrive.
  private static long initialCapacity(DataType type, long expectedBytes) {
    long bytes = expectedBytes;
    while (type.isVector() && bytes > MAX_INITIAL_VECTOR_BYTES) {
      bytes = Math.ceilDiv(bytes, VECTOR_GROWTH);
    }
    return bytes;
  }

  /// Returns the size of the rows added so far, excluding the validity bitmap.
  public long sizeBytes() {
    return size + (width == 0 ? 4L * (rows + 1) : 0);
  }

  private void ensureCapacity(int additionalBytes) {
    int required = Math.addExact(size, additionalBytes);
    if (required > data.length) {
      long grown =
          data.length < expectedBytes
              ? Math.min(expectedBytes, (long) VECTOR_GROWTH * data.length)
              : 2L * data.length;
      int oldCapacity = data.length;
      int capacity = (int) Math.max(required, Math.min(Integer.MAX_VALUE - 8L, grown));
      WorkScope.reserve(capacity);
      data = Arrays.copyOf(data, capacity);
      WorkScope.release(oldCapacity);
    }
  }

  /// Completes a row by recording its validity bit and, for a variable-width type, its end offset.
  private void endRow(boolean valid) {
    int offset = rows >> 3;
    if (offset >= validity.length) {
      validity = Arrays.copyOf(validity, validity.length * 2);
    }
    if (valid) {
      validity[offset] |= (byte) (1 << (rows & 7));
    } else {
      anyNull = true;
    }
    rows++;
    if (width == 0) {
      int end = 4 * rows;
      if (end + 4 > offsets.length) {
        offsets = Arrays.copyOf(offsets, offsets.length * 2);
      }
      INT.set(offsets, end, size);
    }
  }

  public void addNull() {
    // A null scalar is stored as zeros; a null vector takes no space.
    if (!type.isVector()) {
      ensureCapacity(width);
      size += width;
    }
    endRow(false);
  }

  public void addBool(boolean value) {
    ensureCapacity(1);
    data[size++] = (byte) (value ? 1 : 0);
    endRow(true);
  }

  /// Appends a value to an [integer-backed][DataType#isIntegerBacked] column. The value must fit
  /// the type.
  public void addInteger(long value) {
    ensureCapacity(width);
    switch (width) {
      case 1 -> data[size] = (byte) value;
      case 2 -> SHORT.set(data, size, (short) value);
      case 4 -> INT.set(data, size, (int) value);
      case 8 -> LONG.set(data, size, value);
      default -> throw new IllegalStateException(type + " is not an integer column");
    }
    size += width;
    endRow(true);
  }

  public void addFloat(float value) {
    ensureCapacity(4);
    INT.set(data, size, Float.floatToRawIntBits(value));
    size += 4;
    endRow(true);
  }

  public void addDouble(double value) {
    ensureCapacity(8);
    LONG.set(data, size, Double.doubleToRawLongBits(value));
    size += 8;
    endRow(true);
  }

  public void addString(String value) {
    addBytes(value.getBytes(StandardCharsets.UTF_8));
  }

  /// Appends a field's default value, or null if it has none.
  public void addDefault(@Nullable DefaultValue value) {
    switch (value) {
      case null -> addNull();
      case DefaultValue.Bool(boolean v) -> addBool(v);
      case DefaultValue.Integral(long v) -> addInteger(v);
      case DefaultValue.Real(double v) when type == DataType.FLOAT -> addFloat((float) v);
      case DefaultValue.Real(double v) -> addDouble(v);
      case DefaultValue.Text(String v) -> addString(v);
    }
  }

  /// Appends a variable-width value, or the encoded bytes of a fixed-width value.
  public void addBytes(byte[] value) {
    ensureCapacity(value.length);
    System.arraycopy(value, 0, data, size, value.length);
    size += value.length;
    endRow(true);
  }

  /// Appends the vector `values[from, from + dim)`. Half-precision types round to nearest, ties to
  /// even, and overflow to infinity.
  public void addFloatVector(float[] values, int from) {
    ensureCapacity(width);
    switch (type) {
      case FLOAT_VECTOR -> {
        for (int i = 0; i < dim; i++) {
          INT.set(data, size + 4 * i, Float.floatToRawIntBits(values[from + i]));
        }
      }
      case FLOAT16_VECTOR -> {
        for (int i = 0; i < dim; i++) {
          SHORT.set(data, size + 2 * i, Float.floatToFloat16(values[from + i]));
        }
      }
      case BFLOAT16_VECTOR -> {
        for (int i = 0; i < dim; i++) {
          SHORT.set(data, size + 2 * i, toBfloat16(values[from + i]));
        }
      }
      default -> throw new IllegalStateException(type + " is not a floating-point vector type");
    }
    size += width;
    endRow(true);
  }

  /// Keeps the high 16 bits of a float32. Adding `0x7FFF` plus the lowest kept bit rounds to
  /// nearest, ties to even.
  private static short toBfloat16(float value) {
    int bits = Float.floatToIntBits(value);
    if (Float.isNaN(value)) {
      return (short) (bits >>> 16);
    }
    return (short) ((bits + 0x7FFF + (bits >>> 16 & 1)) >>> 16);
  }

  /// Appends a row, possibly null, of a column with the same type and dimension.
  public void addFrom(Column source, int row) {
    if (source.isNull(row)) {
      addNull();
      return;
    }
    long offset;
    int length;
    if (width == 0) {
      offset = source.offsetAt(row);
      length = source.lengthBytesAt(row);
    } else {
      offset = (long) source.ordinalAt(row) * width;
      length = width;
    }
    ensureCapacity(length);
    MemorySegment.copy(
        source.loaded(offset, length), ValueLayout.JAVA_BYTE, offset, data, size, length);
    size += length;
    endRow(true);
  }

  /// Returns the column without copying its values. The builder must not be used afterwards.
  public Column build() {
    MemorySegment valid =
        anyNull
            ? MemorySegment.ofArray(Arrays.copyOf(validity, (rows + 7) / 8)).asReadOnly()
            : null;
    MemorySegment values = MemorySegment.ofArray(data).asSlice(0, size).asReadOnly();
    if (width == 0) {
      MemorySegment ends = MemorySegment.ofArray(offsets).asSlice(0, 4L * (rows + 1)).asReadOnly();
      return Column.variable(type, dim, rows, values, ends, valid);
    }
    return Column.fixed(type, dim, rows, values, valid);
  }
}
