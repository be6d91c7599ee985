package io.elanus.engine.index.vector.kernel;

import java.util.Arrays;

/// Implements [ArrayKernels] without the Vector API.
final class ScalarArrayKernels implements ArrayKernels {
  static final float SQRT_HALF = (float) Math.sqrt(0.5);

  @Override
  public float dot(float[] a, float[] b, int length) {
    float sum = 0;
    for (int i = 0; i < length; i++) {
      sum += a[i] * b[i];
    }
    return sum;
  }

  @Override
  public void hadamard(float[] values, int from, float[] factors) {
    int size = factors.length;
    for (int i = 0; i < size; i++) {
      values[from + i] *= factors[i];
    }
    for (int half = 1; half < size; half *= 2) {
      for (int block = from; block < from + size; block += 2 * half) {
        butterflies(values, block, half, 1);
      }
    }
  }

  @Override
  public void mixHalves(float[] values, int length) {
    butterflies(values, 0, length / 2, SQRT_HALF);
  }

  private static void butterflies(float[] values, int from, int half, float factor) {
    for (int i = from; i < from + half; i++) {
      float a = values[i];
      float b = values[i + half];
      values[i] = (a + b) * factor;
      values[i + half] = (a - b) * factor;
    }
  }

  @Override
  public float dotSigns(float[] values, float[] other, int length) {
    float sum = 0;
    for (int i = 0; i < length; i++) {
      sum += values[i] >= 0 ? other[i] : -other[i];
    }
    return sum;
  }

  @Override
  public int atLeast(float[] values, int from, float floor) {
    int bits = 0;
    for (int i = 0; i < Integer.SIZE; i++) {
      bits |= values[from + i] >= floor ? 1 << i : 0;
    }
    return bits;
  }

  @Override
  public void multiply(Product product, int rows, int panel) {
    int dim = product.dim();
    float[] right = product.right();
    float[] sums = new float[PANEL];
    for (int row = 0; row < rows; row++) {
      Arrays.fill(sums, 0);
      for (int k = 0; k < dim; k++) {
        float value = product.left()[row * dim + k];
        int from = (panel * dim + k) * PANEL;
        for (int j = 0; j < PANEL; j++) {
          sums[j] += value * right[from + j];
        }
      }
      System.arraycopy(sums, 0, product.out(), row * product.outStride() + panel * PANEL, PANEL);
    }
  }

  @Override
  public void productsToDistances(float[] values, int from, float norm, float[] norms, int length) {
    for (int i = 0; i < length; i++) {
      values[from + i] = Math.abs(norms[i] + norm - 2 * values[from + i]);
    }
  }
}
