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

  /// Writes one float32 inverse norm for each row in `[from, from + count)`; 0 for a zero vector.
  public void write(RowMatrix rows, int from, int count, long outAddress) {
    if (narrow == null) {
      VectorKernels.inverseNorms(rows, from, count, outAddress);
      return;
    }
    for (int i = 0; i < count; i++) {
      narrow.widen(rows.addressOf(from + i), rows.dim(), wideRow);
      float squared = VectorKernels.BEST.dot(wideRow, wideRow, rows.dim());
      NativeMemory.putFloat(outAddress + 4L * i, VectorKernels.inverseNorm(squared));
    }
  }
}
