package io.elanus.engine.index.vector.kernel;

import io.elanus.base.schema.DataType;
import org.jspecify.annotations.Nullable;

/// Distances between a float32 query and float16, bfloat16 or int8 rows, whose values are finite.
///
/// Rows are widened as they are read. Each has exactly the score that [VectorKernels] gives its
/// float32 form, so callers may also [#widen] it first.
///
/// Output arrays must hold `count` rounded up to a multiple of 4; the extra entries are undefined.
public abstract class NarrowKernels {
  private static final NarrowKernels FLOAT16 = KernelProvider.narrow(DataType.FLOAT16_VECTOR);
  private static final NarrowKernels BFLOAT16 = KernelProvider.narrow(DataType.BFLOAT16_VECTOR);
  private static final NarrowKernels INT8 = KernelProvider.narrow(DataType.INT8_VECTOR);

  final DataType type;
  final int elementBytes;

  NarrowKernels(DataType type) {
    this.type = type;
    this.elementBytes = type.widthBytes(1);
  }

  /// Returns the fastest kernels for `type`, or null if it is not a narrow vector type.
  public static @Nullable NarrowKernels of(DataType type) {
    return switch (type) {
      case FLOAT16_VECTOR -> FLOAT16;
      case BFLOAT16_VECTOR -> BFLOAT16;
      case INT8_VECTOR -> INT8;
      default -> null;
    };
  }

  /// A batch of `count` matrix rows. Entry `i` is row `ids[i]`, or row `from + i` if `ids` is null.
  public record Rows(RowMatrix matrix, int @Nullable [] ids, int from, int count) {
    /// Returns the address of entry `i`. Indexes past the end repeat the last entry.
    public long addressOf(int i) {
      return matrix.addressOf(indexOf(Math.min(i, count - 1)));
    }

    /// Returns the matrix row of entry `i`, which must be less than `count`.
    public int indexOf(int i) {
      return ids == null ? from + i : ids[i];
    }

    /// In checked mode, fails unless the entries are rows of the matrix, and they and the float32
    /// query are in live memory.
    void check(long query, int elementBytes) {
      if (!NativeMemory.IS_CHECKED) {
        return;
      }
      NativeMemory.check(query, 4L * matrix.dim());
      for (int i = 0; i < count; i++) {
        if (indexOf(i) < 0 || indexOf(i) >= matrix.rows()) {
          throw new AssertionError("row " + indexOf(i) + " is outside " + matrix);
        }
        NativeMemory.check(addressOf(i), (long) elementBytes * matrix.dim());
      }
    }
  }

  /// Stores the dot product of the query and entry `i` in `out[i]`.
  public final void dots(long query, Rows rows, float[] out) {
    rows.check(query, elementBytes);
    score(query, rows, /* isL2= */ false, out);
  }

  /// Stores the squared Euclidean distance between the query and entry `i` in `out[i]`.
  public final void squaredL2s(long query, Rows rows, float[] out) {
    rows.check(query, elementBytes);
    score(query, rows, /* isL2= */ true, out);
  }

  abstract void score(long query, Rows rows, boolean isL2, float[] out);

  /// Converts the `dim` elements at address `from` to float32 values at address `to`.
  public final void widen(long from, int dim, long to) {
    NativeMemory.check(from, (long) elementBytes * dim);
    NativeMemory.check(to, 4L * dim);
    widenUnchecked(from, dim, to);
  }

  abstract void widenUnchecked(long from, int dim, long to);
}
