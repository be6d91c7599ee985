package io.elanus.engine.index.vector.quantize;

import java.util.SplittableRandom;

/// A pseudo-random rotation in `O(dim log dim)` time. Each round flips random signs and applies a
/// fast Walsh-Hadamard transform, alternately to the longest power-of-two prefix and suffix.
/// Vectors are zero-padded to a multiple of 32.
///
/// Immutable.
final class HadamardRotation {
  private static final int ROUNDS = 4;

  private final int paddedDim;
  private final int transformSize;
  private final float norm;
  private final float[] signs;

  HadamardRotation(int dim, float[] signs) {
    this.paddedDim = padded(dim);
    this.transformSize = Integer.highestOneBit(paddedDim);
    this.norm = (float) (1 / Math.sqrt(transformSize));
    this.signs = signs;
  }

  static int padded(int dim) {
    return (dim + 31) / 32 * 32;
  }

  static int signCount(int dim) {
    return ROUNDS * padded(dim);
  }

  static float[] randomSigns(int dim, long seed) {
    SplittableRandom random = new SplittableRandom(seed);
    float[] signs = new float[signCount(dim)];
    for (int i = 0; i < signs.length; i++) {
      signs[i] = random.nextBoolean() ? 1 : -1;
    }
    return signs;
  }

  /// Rotates the first `padded(dim)` values of `vector` in place.
  void apply(float[] vector) {
    for (int round = 0; round < ROUNDS; round++) {
      for (int i = 0; i < paddedDim; i++) {
        vector[i] *= signs[round * paddedDim + i];
      }
      hadamard(vector, round % 2 == 0 ? 0 : paddedDim - transformSize);
    }
  }

  private void hadamard(float[] vector, int from) {
    for (int half = 1; half < transformSize; half *= 2) {
      for (int block = from; block < from + transformSize; block += 2 * half) {
        for (int i = block; i < block + half; i++) {
          float a = vector[i];
          float b = vector[i + half];
          vector[i] = a + b;
          vector[i + half] = a - b;
        }
      }
    }
    for (int i = from; i < from + transformSize; i++) {
      vector[i] *= norm;
    }
  }
}
