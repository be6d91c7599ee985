package io.elanus.engine.index.vector.kernel;

import static org.assertj.core.api.Assertions.assertThat;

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
          FastScanKernels.Group lanes =
              new FastScanKernels.Group(NativeMemory.addressOf(group), subspaces);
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
            kernels.scoreGroup(
                new FastScanKernels.Group(NativeMemory.addressOf(group), 512), table, -1, out, 0);
        assertThat(out).containsOnly((short) (63 * 512));
        assertThat(above).isEqualTo(0xFFFF);
      }
    }
  }
}
