package io.elanus.engine.index.vector.quantize;

import java.util.SplittableRandom;

/// A random rotation in `dim × log(dim)` steps: random signs, then a Hadamard transform of the
/// first and of the last numbers in turn, as many as a power of two allows. Vectors are padded with
/// zeros to a multiple of 32.
///
/// Thread-safe: immutable.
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

  /// Turns the first `padded(dim)` numbers of `vector` in place.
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
