package io.elanus.engine.index.vector.dense;

import io.elanus.base.schema.DataType;
import io.elanus.engine.index.vector.kernel.NarrowKernels;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import io.elanus.engine.index.vector.kernel.RowMatrix;
import io.elanus.engine.index.vector.kernel.VectorKernels;
import org.jspecify.annotations.Nullable;

/// Computes the inverse norms that COSINE scoring needs.
///
/// Not thread-safe.
public final class NormWriter {
  /// Products of two vectors whose squared norms are in this range neither overflow nor lose
  /// precision in float32.
  private static final float MIN_SQUARED_NORM = 1e-30f;

  private static final float MAX_SQUARED_NORM = 1e30f;

  /// Widens float16, bfloat16 or int8 rows to float32; null if they already are float32.
  private final @Nullable NarrowKernels narrow;

  private final long wideRow;

  /// Creates a writer for vectors of `type`.
  ///
  /// @param wideRow the address of a scratch buffer of `dim` floats, which the caller keeps alive
  public NormWriter(DataType type, long wideRow) {
    this.narrow = NarrowKernels.of(type);
    this.wideRow = wideRow;
  }

  /// Returns whether vectors of `type` support COSINE.
  public static boolean isNeeded(DataType type) {
    return type == DataType.FLOAT_VECTOR || NarrowKernels.of(type) != null;
  }

  /// Writes one float32 inverse norm for each row in `[from, from + count)`; see [#inverseNorm].
  public void write(RowMatrix rows, int from, int count, long outAddress) {

    for (int i = 0; i < count; i++) {
      long row = rows.addressOf(from + i);
      if (narrow != null) {
        narrow.widen(row, rows.dim(), wideRow);
        row = wideRow;
      }
      NativeMemory.putFloat(outAddress + 4L * i, inverseNorm(row, rows.dim()));
    }
  }

  /// Returns the inverse norm of the float32 vector at `address`, 0 for the zero vector, and NaN
  /// for an *extreme* vector, which is too long or too short for float32 arithmetic.
  static float inverseNorm(long address, int dim) {
    float squared = VectorKernels.BEST.dot(address, address, dim);
    if (squared > MIN_SQUARED_NORM && squared < MAX_SQUARED_NORM) {
      return VectorKernels.inverseNorm(squared);
    }
    for (int i = 0; i < dim; i++) {
      if (NativeMemory.floatAt(address + 4L * i) != 0) {
        return Float.NaN;
      }
    }
    return 0;
  }
}
