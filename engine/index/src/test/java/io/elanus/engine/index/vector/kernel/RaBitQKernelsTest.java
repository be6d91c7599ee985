package io.elanus.engine.index.vector.kernel;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.Arrays;
import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests every implementation of [RaBitQKernels] and [ArrayKernels] against plain arithmetic. The
/// Vector API emulates the widths that the CPU lacks.
class RaBitQKernelsTest {
  private static final List<ArrayKernels> ARRAY_KERNELS =
      List.of(new ScalarArrayKernels(), new SimdArrayKernels());

  private final SplittableRandom random = new SplittableRandom(5);

  private float[] gaussian(int length) {
    float[] values = new float[length];
    for (int i = 0; i < length; i++) {
      values[i] = (float) random.nextGaussian();
    }
    return values;
  }

  /// 8,192 dimensions would overflow 16-bit sums with the usual resolution of the table.
  @ParameterizedTest
  @ValueSource(ints = {32, 96, 768, 8192})
  void estimatesMatchDotProductsWithSigns(int dim) {
    float[] query = gaussian(dim);
    if (dim == 8192) {
      Arrays.fill(query, 1);
    }
    SignTable table = new SignTable();
    // Tables are reused, and must forget what they derived from the previous query.
    table.fill(new float[64], 64);
    assertThat(table.byteEntries()).hasDimensions(8, 256);
    table.fill(query, dim);
    MemorySegment group = NativeMemory.allocate(RaBitQKernels.groupBytes(dim));
    double[] expected = new double[RaBitQKernels.GROUP];
    for (int v = 0; v < expected.length; v++) {
      int factors = Float.floatToIntBits(v) | Float.floatToIntBits(0.5f) >>> 16;
      group.setAtIndex(ValueLayout.JAVA_INT, v, factors);
      expected[v] = 3 + v;
      for (int i = 0; i < dim; i += 8) {
        int signs = v == 0 ? 0xFF : random.nextInt(256);
        long offset = RaBitQKernels.FACTOR_BYTES + 4L * i + RaBitQKernels.byteOf(v);
        group.set(ValueLayout.JAVA_BYTE, offset, (byte) signs);
        for (int bit = 0; bit < 8; bit++) {
          expected[v] += 0.5 * query[i + bit] * ((signs >> bit & 1) == 1 ? 1 : -1);
        }
      }
    }
    for (RaBitQKernels kernels :
        List.of(
            new ScalarRaBitQKernels(), new Simd128RaBitQKernels(), new Simd512RaBitQKernels())) {
      float[] out = new float[34];
      int above =
          kernels.estimate(
              NativeMemory.addressOf(group), table, /* base= */ 3, /* floor= */ 19, out, 2);
      // Equal values round alike, so their errors add up instead of averaging out.
      double tolerance = dim == 8192 ? dim / 100.0 : 2.5 * Math.sqrt(table.roundingVariance());
      for (int v = 0; v < expected.length; v++) {
        assertThat((double) out[2 + v]).as("%s", kernels).isCloseTo(expected[v], within(tolerance));
        assertThat((above >> v & 1) == 1).isEqualTo(out[2 + v] > 19);
      }
    }
    assertThat(group.byteSize()).isEqualTo(128 + 4L * dim);
  }

  @ParameterizedTest
  @ValueSource(ints = {32, 64, 128, 512})
  void hadamardMatchesItsDefinition(int size) {
    float[] input = gaussian(size + 32);
    float[] factors = gaussian(size);
    for (ArrayKernels kernels : ARRAY_KERNELS) {
      float[] values = input.clone();
      kernels.hadamard(values, 32, factors);
      for (int i = 0; i < size; i++) {
        float sum = 0;
        for (int j = 0; j < size; j++) {
          sum += (Integer.bitCount(i & j) % 2 == 0 ? 1 : -1) * input[32 + j] * factors[j];
        }
        assertThat(values[32 + i]).isCloseTo(sum, within(1e-3f));
      }
      assertThat(values).startsWith(Arrays.copyOf(input, 32));
    }
  }

  @Test
  void elementwiseKernelsAgree() {
    float[] a = gaussian(96);
    float[] b = gaussian(96);
    ArrayKernels scalar = ARRAY_KERNELS.getFirst();
    ArrayKernels simd = ARRAY_KERNELS.getLast();
    assertThat(simd.dot(a, b, 96)).isCloseTo(scalar.dot(a, b, 96), within(1e-4f));
    assertThat(simd.dotSigns(a, b, 96)).isCloseTo(scalar.dotSigns(a, b, 96), within(1e-4f));
    assertThat(simd.atLeast(a, 32, a[40])).isEqualTo(scalar.atLeast(a, 32, a[40]));
    float[] copy = a.clone();
    simd.mixHalves(a, 96);
    scalar.mixHalves(copy, 96);
    simd.productsToDistances(a, 32, 2, b, 64);
    scalar.productsToDistances(copy, 32, 2, b, 64);
    assertThat(a).containsExactly(copy, within(1e-5f));
  }

  @ParameterizedTest
  @ValueSource(ints = {3, 128, 300})
  void multiplyComputesOnePanel(int dim) {
    float[] left = gaussian(8 * dim);
    float[] right = gaussian(2 * ArrayKernels.PANEL * dim);
    for (ArrayKernels kernels : ARRAY_KERNELS) {
      float[] out = gaussian(8 * 64);
      kernels.multiply(new ArrayKernels.Product(left, right, dim, out, 64), /* rows= */ 7, 1);
      for (int row = 0; row < 7; row++) {
        for (int j = 0; j < ArrayKernels.PANEL; j++) {
          float sum = 0;
          for (int k = 0; k < dim; k++) {
            sum += left[row * dim + k] * right[(dim + k) * ArrayKernels.PANEL + j];
          }
          assertThat(out[64 * row + ArrayKernels.PANEL + j]).isCloseTo(sum, within(1e-3f));
        }
      }
    }
  }
}
