package io.elanus.engine.index.vector.kernel;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.Arrays;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

/// Tests the SIMD and scalar implementations of [FastScanKernels].
///
/// A group has 16 vectors with a 4-bit code per subspace, so it takes 8 bytes per subspace. The
/// kernels accept up to 512 subspaces and table entries up to 63.
class FastScanKernelsTest {
  private final SplittableRandom random = new SplittableRandom(5);

  @Test
  void simdAndScalarSumTableEntries() {
    for (int subspaces : new int[] {4, 8, 52, 100, 512}) {
      try (Arena arena = Arena.ofConfined()) {
        byte[][] codes = new byte[16][subspaces];
        MemorySegment group = arena.allocate(8L * subspaces, 16);
        for (int v = 0; v < 16; v++) {
          for (int s = 0; s < subspaces; s++) {
            codes[v][s] = (byte) random.nextInt(16);
            long offset = 8L * (s & ~1) + FastScanKernels.laneOf(v);
            int shifted = codes[v][s] << (4 * (s & 1));
            int before = group.get(ValueLayout.JAVA_BYTE, offset);
            group.set(ValueLayout.JAVA_BYTE, offset, (byte) (before | shifted));
          }
        }
        byte[] table = new byte[16 * subspaces];
        for (int i = 0; i < table.length; i++) {
          table[i] = (byte) random.nextInt(64);
        }
        table[5] = 63;
        // Slightly below the expected sum, as entries average 31.5.
        int floor = 30 * subspaces;

        for (FastScanKernels kernels :
            new FastScanKernels[] {new SimdFastScanKernels(), new ScalarFastScanKernels()}) {
          short[] out = new short[20];
          FastScanKernels.Group lanes = new FastScanKernels.Group(group.address(), subspaces);
          int above = kernels.scoreGroup(lanes, table, floor, out, 2);
          for (int v = 0; v < 16; v++) {
            int sum = 0;
            for (int s = 0; s < subspaces; s++) {
              sum += table[16 * s + codes[v][s]];
            }
            assertThat(out[2 + v]).isEqualTo((short) sum);
            assertThat((above >> v & 1) == 1).isEqualTo(sum > floor);
          }
        }
      }
    }
  }

  @Test
  void sumsDoNotOverflowWhenEveryEntryIsTheLargest() {
    try (Arena arena = Arena.ofConfined()) {
      MemorySegment group = arena.allocate(8L * 512, 16);
      byte[] table = new byte[16 * 512];
      Arrays.fill(table, (byte) 63);
      for (FastScanKernels kernels :
          new FastScanKernels[] {new SimdFastScanKernels(), new ScalarFastScanKernels()}) {
        short[] out = new short[16];
        int above =
            kernels.scoreGroup(new FastScanKernels.Group(group.address(), 512), table, -1, out, 0);
        assertThat(out).containsOnly((short) (63 * 512));
        assertThat(above).isEqualTo(0xFFFF);
      }
    }
  }

  @Test
  void simdAndScalarAgreeOnPartialScores() {
    for (boolean isL2 : new boolean[] {true, false}) {
      for (int subDim : new int[] {1, 2, 4}) {
        int subspaces = 12;
        float[] query = new float[subspaces * subDim];
        float[] centroids = new float[16 * query.length];
        for (int i = 0; i < centroids.length; i++) {
          centroids[i] = random.nextFloat() - 0.5f;
        }
        for (int i = 0; i < query.length; i++) {
          query[i] = random.nextFloat() - 0.5f;
        }
        float[] simd = new float[16 * subspaces];
        float[] scalar = new float[16 * subspaces];
        float a =
            new SimdFastScanKernels().computePartialScores(query, centroids, subDim, isL2, simd);
        float b =
            new ScalarFastScanKernels()
                .computePartialScores(query, centroids, subDim, isL2, scalar);

        assertThat(a).isCloseTo(b, within(1e-5f));
        for (int s = 0; s < subspaces; s++) {
          float low = Float.POSITIVE_INFINITY;
          for (int k = 0; k < 16; k++) {
            assertThat(simd[16 * s + k]).isCloseTo(scalar[16 * s + k], within(1e-5f));
            low = Math.min(low, simd[16 * s + k]);
          }
          assertThat(low).isZero();
        }
      }
    }
  }
}
