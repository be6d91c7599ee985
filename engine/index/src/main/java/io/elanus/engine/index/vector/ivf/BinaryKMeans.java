package io.elanus.engine.index.vector.ivf;

import io.elanus.base.memory.IntArray;
import io.elanus.base.memory.Workspace;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.kernel.BitKernels;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import io.elanus.engine.index.vector.kernel.RowMatrix;
import io.elanus.engine.index.vector.util.ParallelRows;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.Arrays;

/// The variant of k-means for binary vectors. It uses the Hamming distance, and each centroid bit
/// is the majority vote of the cluster's rows.
///
/// Not thread-safe. The assignment step runs on the threads of the build context.
final class BinaryKMeans {
  private static final int ITERATIONS = 6;

  private final RowMatrix rows;
  private final int k;
  private final int bytes;
  private final BuildContext context;
  private final MemorySegment memory;

  BinaryKMeans(RowMatrix rows, int k, BuildContext context) {
    this.rows = rows;
    this.k = k;
    this.bytes = (int) rows.strideBytes();
    this.context = context;
    this.memory = context.allocate((long) bytes * k);
  }

  private long centroid(int c) {
    return NativeMemory.addressOf(memory) + (long) bytes * c;
  }

  /// Trains on every `step`-th row and returns `k` binary centroids.
  MemorySegment train(int step) {
    int sampled = (rows.rows() + step - 1) / step;
    for (int c = 0; c < k && sampled > 0; c++) {
      long row = rows.addressOf((int) ((long) c * sampled / k) * step);
      NativeMemory.copyOut(row, memory, (long) bytes * c, bytes);
    }
    for (int i = 0; i < ITERATIONS; i++) {
      try (Workspace iteration = context.workspace().phase()) {
        // For members(): an int per sampled row, and an array header, reference and size per
        // cluster.
        iteration.reserveHeap(4L * sampled + 24L * k);
        update(assign(step, iteration), step);
      }
    }
    return memory;
  }

  /// Sets each centroid to the majority bits of its members. Entry `i` of `nearest` is the cluster
  /// of row `i × step`.
  private void update(IntArray nearest, int step) {
    int[][] members = members(nearest);
    int[] counts = new int[8 * bytes];
    for (int c = 0; c < k; c++) {
      if (members[c].length == 0) {
        continue; // Keep the centroid: it may attract rows once the others have moved.
      }
      Arrays.fill(counts, 0);
      for (int member : members[c]) {
        context.checkCancelled();
        addBitCounts(rows.addressOf(member * step), counts);
      }
      for (int b = 0; b < bytes; b++) {
        int value = 0;
        for (int bit = 0; bit < 8; bit++) {
          value |= 2 * counts[8 * b + bit] > members[c].length ? 1 << bit : 0;
        }
        memory.set(ValueLayout.JAVA_BYTE, (long) bytes * c + b, (byte) value);
      }
    }
  }

  private void addBitCounts(long row, int[] counts) {
    for (int b = 0; b < bytes; b++) {
      int value = NativeMemory.byteAt(row + b);
      for (int bit = 0; bit < 8; bit++) {
        counts[8 * b + bit] += value >> bit & 1;
      }
    }
  }

  private int[][] members(IntArray nearest) {
    int[] sizes = new int[k];
    for (int i = 0; i < nearest.length(); i++) {
      sizes[nearest.get(i)]++;
    }
    int[][] members = new int[k][];
    for (int c = 0; c < k; c++) {
      members[c] = new int[sizes[c]];
    }
    for (int i = nearest.length() - 1; i >= 0; i--) {
      members[nearest.get(i)][--sizes[nearest.get(i)]] = i;
    }
    return members;
  }

  /// Returns the nearest centroid of every `step`-th row.
  IntArray assign(int step, Workspace workspace) {
    IntArray nearest = IntArray.allocate(workspace, (rows.rows() + step - 1) / step);
    ParallelRows.run(
        0,
        nearest.length(),
        context,
        () ->
            i -> {
              nearest.set(i, nearest(rows.addressOf(i * step)));
            });
    return nearest;
  }

  private int nearest(long row) {
    int best = 0;
    int fewest = Integer.MAX_VALUE;
    for (int c = 0; c < k; c++) {
      int differing = BitKernels.hamming(row, centroid(c), bytes);
      if (differing < fewest) {
        fewest = differing;
        best = c;
      }
    }
    return best;
  }
}
