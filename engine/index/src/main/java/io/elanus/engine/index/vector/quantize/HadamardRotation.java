package io.elanus.engine.index.vector.quantize;

import java.util.SplittableRandom;

/// A pseudo-random rotation in `O(dim log dim)` time. Each round flips random signs and applies a
/// fast Walsh-Hadamard transform, alternately to the longest power-of-two prefix and suffix.
/// Vectors are zero-padded to a multiple of 32.
///
/// Immutable.
final class HadamardRotation {
  private static final int ROUNDS = 4;

  private final int size;
  private final int power;
  private final float norm;
  private final float[] signs;

  HadamardRotation(int dim, float[] signs) {
    this.size = padded(dim);
    this.power = Integer.highestOneBit(size);
    this.norm = (float) (1 / Math.sqrt(power));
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
      for (int i = 0; i < size; i++) {
        vector[i] *= signs[round * size + i];
      }
      hadamard(vector, round % 2 == 0 ? 0 : size - power);
    }
  }

  private void hadamard(float[] vector, int from) {
    for (int half = 1; half < power; half *= 2) {
      for (int block = from; block < from + power; block += 2 * half) {
        for (int i = block; i < block + half; i++) {
          float a = vector[i];
          float b = vector[i + half];
          vector[i] = a + b;
          vector[i + half] = a - b;
        }
      }
    }
    for (int i = from; i < from + power; i++) {
      vector[i] *= norm;
    }
  }
}
