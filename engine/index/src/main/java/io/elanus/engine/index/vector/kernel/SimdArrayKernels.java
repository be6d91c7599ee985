package io.elanus.engine.index.vector.kernel;

import static io.elanus.engine.index.vector.kernel.SimdKernels.PAIR_1;
import static io.elanus.engine.index.vector.kernel.SimdKernels.PAIR_2;
import static io.elanus.engine.index.vector.kernel.SimdKernels.PAIR_4;
import static io.elanus.engine.index.vector.kernel.SimdKernels.PAIR_8;
import static io.elanus.engine.index.vector.kernel.SimdSupport.HAS_FMA;

import java.util.Arrays;
import jdk.incubator.vector.FloatVector;
import jdk.incubator.vector.VectorMask;
import jdk.incubator.vector.VectorOperators;
import jdk.incubator.vector.VectorSpecies;

/// Implements [ArrayKernels] with the Vector API, for 4, 8 or 16 lanes.
final class SimdArrayKernels implements ArrayKernels {
  private static final ScalarArrayKernels SCALAR = new ScalarArrayKernels();
  private static final VectorSpecies<Float> S = SimdKernels.S;
  private static final int LANES = S.length();

  /// The dimensions that a product processes at a time, so that their panel stays in the L1 cache.
  private static final int DEPTH = 128;

  // The butterflies within a register: `PAIR_n` swaps the lanes that are `n` apart, and `SIGNS_n`
  // negates the upper lane of each such pair.
  private static final FloatVector SIGNS_1 = signs(1);
  private static final FloatVector SIGNS_2 = signs(2);
  private static final FloatVector SIGNS_4 = signs(4);
  private static final FloatVector SIGNS_8 = signs(8);

  private static FloatVector signs(int distance) {
    float[] signs = new float[LANES];
    for (int lane = 0; lane < LANES; lane++) {
      signs[lane] = (lane & distance) == 0 ? 1 : -1;
    }
    return FloatVector.fromArray(S, signs, 0);
  }

  @Override
  public float dot(float[] a, float[] b, int length) {
    float[] lanes = LaneSums.buffer();
    FloatVector even = FloatVector.zero(S);
    FloatVector odd = even;
    for (int i = 0; i < length; i += 2 * LANES) {
      int j = i + LANES;
      even = FloatVector.fromArray(S, a, i).mul(FloatVector.fromArray(S, b, i)).add(even);
      odd = FloatVector.fromArray(S, a, j).mul(FloatVector.fromArray(S, b, j)).add(odd);
    }
    even.add(odd).intoArray(lanes, 0);
    return LaneSums.sum(lanes, 0);
  }

  @Override
  public void hadamard(float[] values, int from, float[] factors) {
    if (!SimdSupport.HAS_SHUFFLES) {
      SCALAR.hadamard(values, from, factors);
      return;
    }
    transformRegisters(values, from, factors);
    int half = LANES;
    for (; 4 * half <= factors.length; half *= 4) {
      doubleButterflies(values, from, factors.length, half);
    }
    if (half < factors.length) {
      butterflies(values, from, half, 1);
    }
  }

  private static void transformRegisters(float[] values, int from, float[] factors) {
    for (int i = 0; i < factors.length; i += LANES) {
      FloatVector v =
          FloatVector.fromArray(S, values, from + i).mul(FloatVector.fromArray(S, factors, i));
      v = v.mul(SIGNS_1).add(v.rearrange(PAIR_1));
      v = v.mul(SIGNS_2).add(v.rearrange(PAIR_2));
      if (LANES > 4) {
        v = v.mul(SIGNS_4).add(v.rearrange(PAIR_4));
      }
      if (LANES > 8) {
        v = v.mul(SIGNS_8).add(v.rearrange(PAIR_8));
      }
      v.intoArray(values, from + i);
    }
  }

  /// Performs the two stages with the distances `half` and `2 × half` in one pass.
  private static void doubleButterflies(float[] values, int from, int size, int half) {
    for (int n = 0; n < size / 4; n += LANES) {
      int i = from + 4 * (n & -half) + (n & half - 1);
      FloatVector a = FloatVector.fromArray(S, values, i);
      FloatVector b = FloatVector.fromArray(S, values, i + half);
      FloatVector c = FloatVector.fromArray(S, values, i + 2 * half);
      FloatVector d = FloatVector.fromArray(S, values, i + 3 * half);
      FloatVector lowSum = a.add(b);
      FloatVector lowDifference = a.sub(b);
      FloatVector highSum = c.add(d);
      FloatVector highDifference = c.sub(d);
      lowSum.add(highSum).intoArray(values, i);
      lowDifference.add(highDifference).intoArray(values, i + half);
      lowSum.sub(highSum).intoArray(values, i + 2 * half);
      lowDifference.sub(highDifference).intoArray(values, i + 3 * half);
    }
  }

  @Override
  public void mixHalves(float[] values, int length) {
    butterflies(values, 0, length / 2, ScalarArrayKernels.SQRT_HALF);
  }

  private static void butterflies(float[] values, int from, int half, float factor) {
    for (int i = from; i < from + half; i += LANES) {
      FloatVector a = FloatVector.fromArray(S, values, i);
      FloatVector b = FloatVector.fromArray(S, values, i + half);
      a.add(b).mul(factor).intoArray(values, i);
      a.sub(b).mul(factor).intoArray(values, i + half);
    }
  }

  @Override
  public float dotSigns(float[] values, float[] other, int length) {
    if (!SimdSupport.HAS_CONVERSIONS) {
      return SCALAR.dotSigns(values, other, length);
    }
    float[] lanes = LaneSums.buffer();
    FloatVector sum = FloatVector.zero(S);
    for (int i = 0; i < length; i += LANES) {
      FloatVector v = FloatVector.fromArray(S, other, i);
      VectorMask<Float> isPositive =
          FloatVector.fromArray(S, values, i).compare(VectorOperators.GE, 0);
      sum = sum.add(v.neg().blend(v, isPositive));
    }
    sum.intoArray(lanes, 0);
    return LaneSums.sum(lanes, 0);
  }

  @Override
  public int atLeast(float[] values, int from, float floor) {
    if (!SimdSupport.HAS_CONVERSIONS) {
      return SCALAR.atLeast(values, from, floor);
    }
    int bits = 0;
    for (int i = 0; i < Integer.SIZE; i += LANES) {
      FloatVector v = FloatVector.fromArray(S, values, from + i);
      bits |= (int) v.compare(VectorOperators.GE, floor).toLong() << i;
    }
    return bits;
  }

  @Override
  public void multiply(Product product, int rows, int panel) {
    int stride = product.outStride();
    for (int row = 0; row < (rows + 3 & -4); row++) {
      int from = row * stride + panel * PANEL;
      Arrays.fill(product.out(), from, from + PANEL, 0);
    }
    for (int k = 0; k < product.dim(); k += DEPTH) {
      int depth = Math.min(DEPTH, product.dim() - k);
      for (int row = 0; row < rows; row += 4) {
        for (int column = 0; column < PANEL; column += 2 * LANES) {
          addTile(
              product,
              row * product.dim() + k,
              (panel * product.dim() + k) * PANEL + column,
              depth,
              row * stride + panel * PANEL + column);
        }
      }
    }
  }

  /// Accumulates four rows by two vectors of columns. Eight independent sums hide the latency of
  /// fused multiply-add, and still fit in the 16 registers of AVX2.
  private static void addTile(Product product, int leftFrom, int rightFrom, int depth, int to) {
    float[] left = product.left();
    float[] right = product.right();
    float[] out = product.out();
    int dim = product.dim();
    int stride = product.outStride();
    FloatVector a0 = FloatVector.fromArray(S, out, to);
    FloatVector b0 = FloatVector.fromArray(S, out, to + LANES);
    FloatVector a1 = FloatVector.fromArray(S, out, to + stride);
    FloatVector b1 = FloatVector.fromArray(S, out, to + stride + LANES);
    FloatVector a2 = FloatVector.fromArray(S, out, to + 2 * stride);
    FloatVector b2 = FloatVector.fromArray(S, out, to + 2 * stride + LANES);
    FloatVector a3 = FloatVector.fromArray(S, out, to + 3 * stride);
    FloatVector b3 = FloatVector.fromArray(S, out, to + 3 * stride + LANES);
    for (int k = 0; k < depth; k++) {
      FloatVector a = FloatVector.fromArray(S, right, rightFrom + k * PANEL);
      FloatVector b = FloatVector.fromArray(S, right, rightFrom + k * PANEL + LANES);
      FloatVector x = FloatVector.broadcast(S, left[leftFrom + k]);
      a0 = HAS_FMA ? x.fma(a, a0) : x.mul(a).add(a0);
      b0 = HAS_FMA ? x.fma(b, b0) : x.mul(b).add(b0);
      x = FloatVector.broadcast(S, left[leftFrom + dim + k]);
      a1 = HAS_FMA ? x.fma(a, a1) : x.mul(a).add(a1);
      b1 = HAS_FMA ? x.fma(b, b1) : x.mul(b).add(b1);
      x = FloatVector.broadcast(S, left[leftFrom + 2 * dim + k]);
      a2 = HAS_FMA ? x.fma(a, a2) : x.mul(a).add(a2);
      b2 = HAS_FMA ? x.fma(b, b2) : x.mul(b).add(b2);
      x = FloatVector.broadcast(S, left[leftFrom + 3 * dim + k]);
      a3 = HAS_FMA ? x.fma(a, a3) : x.mul(a).add(a3);
      b3 = HAS_FMA ? x.fma(b, b3) : x.mul(b).add(b3);
    }
    a0.intoArray(out, to);
    b0.intoArray(out, to + LANES);
    a1.intoArray(out, to + stride);
    b1.intoArray(out, to + stride + LANES);
    a2.intoArray(out, to + 2 * stride);
    b2.intoArray(out, to + 2 * stride + LANES);
    a3.intoArray(out, to + 3 * stride);
    b3.intoArray(out, to + 3 * stride + LANES);
  }

  @Override
  public void productsToDistances(float[] values, int from, float norm, float[] norms, int length) {
    for (int i = 0; i < length; i += LANES) {
      FloatVector doubled = FloatVector.fromArray(S, values, from + i).mul(2);
      FloatVector.fromArray(S, norms, i).add(norm).sub(doubled).abs().intoArray(values, from + i);
    }
  }
}
