package io.elanus.engine.index.vector.kernel;

import io.elanus.base.random.Rng;
import io.elanus.base.schema.DataType;
import java.lang.foreign.MemorySegment;
import java.lang.ref.Reference;
import java.util.Arrays;
import java.util.Objects;
import java.util.stream.IntStream;

/// Calls the kernels of a search on random values, so that the JIT compiler compiles them. A round
/// makes about as many calls as a search of a few hundred rows.
///
/// Not thread-safe.
public final class KernelExercise {
  /// Takes the paths for eight rows, for four and for a single one.
  private static final int ROWS = 21;

  private static final int GROUPS = 16;

  private final boolean isL2;
  private final MemorySegment memory;
  private final RowMatrix vectors;
  private final RowMatrix centroids;
  private final int[] ids = IntStream.range(0, ROWS).toArray();
  private final float[] point;
  private final float[] factors;
  private final float[] scores = new float[RaBitQKernels.GROUP];
  private final SignTable table = new SignTable();

  /// Prepares the values for float32 vectors of `dim` dimensions.
  public KernelExercise(int dim, boolean isL2) {
    this.isL2 = isL2;
    int codeDim = Math.ceilDiv(dim, Integer.SIZE) * Integer.SIZE;
    Rng rng = new Rng(1);
    float[] values = new float[ROWS * codeDim];
    for (int i = 0; i < values.length; i++) {
      values[i] = (float) rng.nextDouble() - 0.5f;
    }
    memory = NativeMemory.allocate((long) Float.BYTES * values.length);
    long address = NativeMemory.addressOf(memory);
    NativeMemory.copy(values, 0, address, values.length);
    vectors = new RowMatrix(address, (long) Float.BYTES * dim, dim, ROWS);
    centroids = new RowMatrix(address, codeDim, codeDim, ROWS);
    point = Arrays.copyOf(values, codeDim);
    factors = new float[Integer.highestOneBit(codeDim)];
    // The transform then preserves the length of the point, however often it is repeated.
    Arrays.fill(factors, (float) (1 / Math.sqrt(factors.length)));
    table.fill(point, codeDim);
  }

  /// Runs one round, beginning with the kernel that takes most of a search's time.
  public void run() {
    try {
      callKernels();
    } finally {
      Reference.reachabilityFence(memory);
    }
  }

  private void callKernels() {
    long address = vectors.address();
    for (int group = 0; group < GROUPS; group++) {
      RaBitQKernels.BEST.estimate(
          address, table, /* base= */ 0, /* floor= */ 0, scores, /* pos= */ 0);
      ArrayKernels.BEST.atLeast(scores, /* from= */ 0, /* floor= */ 0);
    }
    Objects.requireNonNull(NarrowKernels.of(DataType.INT8_VECTOR))
        .dots(address, new NarrowKernels.Rows(centroids, ids, /* from= */ 0, ROWS), scores);
    // The newest rows of a growing segment have no codes, and are scored as a block.
    if (isL2) {
      VectorKernels.BEST.squaredL2Gather(address, vectors, ids, ROWS, scores);
      VectorKernels.BEST.squaredL2Block(address, vectors, /* from= */ 0, ROWS, scores);
    } else {
      VectorKernels.BEST.dotGather(address, vectors, ids, ROWS, scores);
      VectorKernels.BEST.dotBlock(address, vectors, /* from= */ 0, ROWS, scores);
    }
    ArrayKernels.BEST.dot(point, point, point.length);
    ArrayKernels.BEST.hadamard(point, /* from= */ 0, factors);
    if (factors.length < point.length) {
      ArrayKernels.BEST.mixHalves(point, point.length);
    }
  }
}
