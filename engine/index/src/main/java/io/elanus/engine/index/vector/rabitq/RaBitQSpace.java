package io.elanus.engine.index.vector.rabitq;

import io.elanus.engine.index.vector.dense.VectorRows;
import io.elanus.engine.index.vector.kernel.ArrayKernels;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import io.elanus.engine.index.vector.kernel.RaBitQKernels;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.SplittableRandom;

/// The center and the pseudo-random rotation that a set of RaBitQ codes refers to.
///
/// Vectors are padded with zeros to a multiple of 32 dimensions. Each round of the rotation flips
/// random signs and applies a Walsh-Hadamard transform, alternately to the longest power-of-two
/// prefix and suffix. If these are not the whole vector, it then mixes the two halves.
///
/// Immutable.
public final class RaBitQSpace {
  private static final ArrayKernels KERNELS = ArrayKernels.BEST;
  private static final ValueLayout.OfFloat FLOAT =
      ValueLayout.JAVA_FLOAT_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);

  private static final int ROUNDS = 3;
  private static final long ROTATION_SEED = 0x5EED;
  private static final int SAMPLE_ROWS = 127;

  /// The number of sampled values that [#of] sorts at a time, which bounds its heap.
  private static final int SAMPLE_DIMS = 512;

  /// The number of dimensions including the padding.
  final int dim;

  final float[] center;

  /// The median norm of the rows. IP queries are scaled to it, because the error of an estimate
  /// grows with the distance between the query and the rows.
  final float typicalNorm;

  /// Per round, the random signs times the transform's normalization.
  private final float[][] factors;

  private RaBitQSpace(float[] center, float typicalNorm, float[][] factors) {
    this.dim = center.length;
    this.center = center;
    this.typicalNorm = typicalNorm;
    this.factors = factors;
  }

  /// Returns `dim` rounded up to a multiple of 32.
  public static int paddedDim(int dim) {
    return Math.ceilDiv(dim, 32) * 32;
  }

  /// Returns a space that is centered on a sample of `rows`, which must be numeric and not empty.
  /// The center is the median of each dimension, so that outliers do not move it.
  public static RaBitQSpace of(VectorRows rows) {
    int dim = paddedDim(rows.dim());
    int count = Math.min(SAMPLE_ROWS, rows.count());
    float[] center = new float[dim];
    float[] norms = new float[count];
    float[] vector = new float[dim];
    float[][] sample = new float[Math.min(dim, SAMPLE_DIMS)][count];
    try (Arena arena = Arena.ofConfined()) {
      long buffer = NativeMemory.addressOf(arena.allocate(rows.queryBytes()));
      for (int from = 0; from < dim; from += sample.length) {
        int width = Math.min(sample.length, dim - from);
        for (int i = 0; i < count; i++) {
          rows.copyRow((int) ((long) rows.count() * i / count), buffer, vector);
          norms[i] = (float) Math.sqrt(KERNELS.dot(vector, vector, dim));
          for (int k = 0; k < width; k++) {
            sample[k][i] = vector[from + k];
          }
        }
        for (int k = 0; k < width; k++) {
          center[from + k] = median(sample[k]);
        }
      }
    }
    return new RaBitQSpace(center, median(norms), randomFactors(dim));
  }

  private static float median(float[] values) {
    Arrays.sort(values);
    return values[values.length / 2];
  }

  private static float[][] randomFactors(int dim) {
    SplittableRandom random = new SplittableRandom(ROTATION_SEED);
    float[][] factors = new float[ROUNDS][Integer.highestOneBit(dim)];
    for (float[] round : factors) {
      float normalization = (float) (1 / Math.sqrt(round.length));
      for (int i = 0; i < round.length; i++) {
        round[i] = random.nextBoolean() ? normalization : -normalization;
      }
    }
    return factors;
  }

  /// Returns the size of the stored form for vectors of `dim` dimensions.
  public static long storedBytes(int dim) {
    int padded = paddedDim(dim);
    return Float.BYTES * (1L + padded + (long) ROUNDS * Integer.highestOneBit(padded));
  }

  /// Returns the stored form: the typical norm, the center and each round's factors, as float32.
  public MemorySegment toStored() {
    MemorySegment stored = NativeMemory.allocate(storedBytes(dim));
    stored.set(FLOAT, 0, typicalNorm);
    MemorySegment.copy(center, 0, stored, FLOAT, Float.BYTES, dim);
    for (int round = 0; round < ROUNDS; round++) {
      float[] values = factors[round];
      MemorySegment.copy(values, 0, stored, FLOAT, factorsOffset(dim, round), values.length);
    }
    return stored;
  }

  /// The inverse of [#toStored] for vectors of `dim` dimensions.
  public static RaBitQSpace fromStored(MemorySegment stored, int dim) {
    float[] center = new float[paddedDim(dim)];
    MemorySegment.copy(stored, FLOAT, Float.BYTES, center, 0, center.length);
    float[][] factors = new float[ROUNDS][Integer.highestOneBit(center.length)];
    for (int round = 0; round < ROUNDS; round++) {
      float[] values = factors[round];
      MemorySegment.copy(
          stored, FLOAT, factorsOffset(center.length, round), values, 0, values.length);
    }
    return new RaBitQSpace(center, stored.get(FLOAT, 0), factors);
  }

  private static long factorsOffset(int paddedDim, int round) {
    return Float.BYTES * (1L + paddedDim + (long) round * Integer.highestOneBit(paddedDim));
  }

  /// Returns the number of dimensions including the padding.
  public int dim() {
    return dim;
  }

  /// Returns the median norm of the rows, to which IP queries are scaled.
  public float typicalNorm() {
    return typicalNorm;
  }

  /// Returns the size of one group of codes; see [RaBitQKernels].
  public int groupBytes() {
    return RaBitQKernels.groupBytes(dim);
  }

  /// Rotates the first `dim` values in place.
  void rotate(float[] vector) {
    int slack = dim - factors[0].length;
    for (int round = 0; round < ROUNDS; round++) {
      KERNELS.hadamard(vector, round % 2 == 0 ? 0 : slack, factors[round]);
      if (slack > 0) {
        KERNELS.mixHalves(vector, dim);
      }
    }
  }
}
