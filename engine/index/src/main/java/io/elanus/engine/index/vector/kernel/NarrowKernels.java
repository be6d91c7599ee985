package io.elanus.engine.index.vector.kernel;

import io.elanus.base.schema.DataType;
import org.jspecify.annotations.Nullable;

/// Distances between a float32 query and rows of narrower numbers (FLOAT16, BFLOAT16, INT8), which
/// are widened as they are read: no float32 copy of the rows exists.
///
/// Each number type has a class of its own, so that the loops over a row's numbers are compiled for
/// that type; a virtual call is made once every four rows. Results beyond the `count` asked for are
/// undefined: `out` has room for `count` rounded up to a multiple of 4.
///
/// Thread-safe: stateless.
public abstract class NarrowKernels {
  private static final NarrowKernels FLOAT16 = KernelProvider.narrow(DataType.FLOAT16_VECTOR);
  private static final NarrowKernels BFLOAT16 = KernelProvider.narrow(DataType.BFLOAT16_VECTOR);
  private static final NarrowKernels INT8 = KernelProvider.narrow(DataType.INT8_VECTOR);

  /// The fastest kernels of this process for rows of a type; null for one that has no narrow
  /// numbers.
  public static @Nullable NarrowKernels of(DataType type) {
    return switch (type) {
      case FLOAT16_VECTOR -> FLOAT16;
      case BFLOAT16_VECTOR -> BFLOAT16;
      case INT8_VECTOR -> INT8;
      default -> null;
    };
  }

  /// Some rows of a matrix: row `i` is `ids[i]`, or `from + i` without ids; those beyond the last
  /// one are the last one again.
  ///
  /// Immutable.
  public record Rows(RowMatrix matrix, int @Nullable [] ids, int from, int count) {
    public long addressOf(int i) {
      return matrix.addressOf(indexOf(Math.min(i, count - 1)));
    }

    /// Where in the matrix row `i < count` is.
    public int indexOf(int i) {
      return ids == null ? from + i : ids[i];
    }
  }

  /// `out[i] = query · row i`.
  public final void dots(long query, Rows rows, float[] out) {
    for (int i = 0; i < rows.count(); i += 4) {
      dot4(query, rows, i, out);
    }
  }

  /// `out[i] = |query - row i|²`.
  public final void squaredL2s(long query, Rows rows, float[] out) {
    for (int i = 0; i < rows.count(); i += 4) {
      squaredL2x4(query, rows, i, out);
    }
  }

  abstract void dot4(long query, Rows rows, int pos, float[] out);

  abstract void squaredL2x4(long query, Rows rows, int pos, float[] out);

  /// Writes the `dim` numbers at `from` as float32 to `to`.
  public abstract void widen(long from, int dim, long to);
}
