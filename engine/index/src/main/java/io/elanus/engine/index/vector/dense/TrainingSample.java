package io.elanus.engine.index.vector.dense;

import io.elanus.base.memory.Workspace;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import io.elanus.engine.index.vector.kernel.RowMatrix;
import java.lang.foreign.MemorySegment;
import java.util.SplittableRandom;

/// A uniform sample of the ordinary rows without replacement, copied as float32 in row order and
/// normalized for COSINE.
///
/// Immutable.
public record TrainingSample(MemorySegment memory, RowMatrix matrix) {
  /// Draws up to `limit` rows by selection sampling (Knuth, TAOCP volume 2, algorithm 3.4.2 S). An
  /// empty column yields one zero vector.
  public static TrainingSample draw(VectorRows rows, int limit, long seed, Workspace workspace) {
    int count = rows.count() - rows.outliers().count();
    int n = Math.clamp(limit, 1, Math.max(1, count));
    long stride = 4L * rows.dim();
    MemorySegment memory = workspace.allocate(stride * n);
    SplittableRandom random = new SplittableRandom(seed);
    int taken = 0;
    for (int row = 0; row < count && taken < n; row++) {
      workspace.checkCancelled();
      if (random.nextInt(count - row) < n - taken) {
        copyRow(
            rows,
            rows.outliers().ordinaryRowAt(row),
            NativeMemory.addressOf(memory) + stride * taken++);
      }
    }
    return new TrainingSample(
        memory, new RowMatrix(NativeMemory.addressOf(memory), stride, rows.dim(), n));
  }

  /// Copies a row as float32 to address `to`, normalized for COSINE.
  public static void copyRow(VectorRows rows, int row, long to) {
    float factor = rows.rowFactor(row);
    long from = rows.asQuery(row, to);
    for (int i = 0; i < rows.dim(); i++) {
      NativeMemory.putFloat(to + 4L * i, factor * NativeMemory.floatAt(from + 4L * i));
    }
  }
}
