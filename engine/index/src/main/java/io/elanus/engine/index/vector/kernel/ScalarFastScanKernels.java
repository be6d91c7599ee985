package io.elanus.engine.index.vector.kernel;

import java.lang.foreign.ValueLayout;

/// The fallback for [SimdFastScanKernels] when the Vector API is unavailable.
///
/// A group has 16 vectors `v`, and a subspace `s` has 16 centroids `k`. Two subspaces share a
/// 16-byte row, one per nibble, so the row of `s` starts at `8s`. See [FastScanKernels].
public final class ScalarFastScanKernels implements FastScanKernels {
  @Override
  public int scoreGroup(Group group, byte[] table, int floor, short[] out, int pos) {
    NativeMemory.check(group.codes(), 8L * group.subspaces());
    for (int v = 0; v < 16; v++) {
      out[pos + v] = 0;
    }
    for (int s = 0; s < group.subspaces(); s += 2) {
      long row = group.codes() + 8L * s;
      for (int v = 0; v < 16; v++) {
        int code = NativeMemory.ALL.get(ValueLayout.JAVA_BYTE, row + FastScanKernels.laneOf(v));
        int sum = table[16 * s + (code & 15)] + table[16 * s + 16 + (code >> 4 & 15)];
        out[pos + v] += (short) sum;
      }
    }
    int above = 0;
    for (int v = 0; v < 16; v++) {
      above |= out[pos + v] > floor ? 1 << v : 0;
    }
    return above;
  }
}
