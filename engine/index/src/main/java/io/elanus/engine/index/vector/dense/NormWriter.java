package io.elanus.engine.index.vector.dense;

import io.elanus.base.schema.DataType;
import io.elanus.engine.index.vector.kernel.NarrowKernels;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import io.elanus.engine.index.vector.kernel.RowMatrix;
import io.elanus.engine.index.vector.kernel.VectorKernels;
import org.jspecify.annotations.Nullable;

/// Computes the inverse norms that a search by cosine needs.
///
/// Confined to the caller, who keeps `wideRow` open: `dim` floats of native memory.
public final class NormWriter {
  private final @Nullable NarrowKernels narrow;
  private final long wideRow;

  public NormWriter(DataType type, long wideRow) {
    this.narrow = NarrowKernels.of(type);
    this.wideRow = wideRow;
  }

  /// Whether vectors of a type are ever compared by cosine.
  public static boolean isNeeded(DataType type) {
    return type == DataType.FLOAT_VECTOR || NarrowKernels.of(type) != null;
  }

  /// Writes the inverse norms of the rows `from .. from + count`, a float each; 0 for a zero row.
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
