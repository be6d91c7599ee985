package io.elanus.engine.index.vector.kernel;

import java.lang.foreign.ValueLayout;

/// Implements [RaBitQKernels] without the Vector API.
final class ScalarRaBitQKernels implements RaBitQKernels {
  @Override
  public int estimate(long group, SignTable table, float base, float floor, float[] out, int pos) {
    NativeMemory.check(group, RaBitQKernels.groupBytes(table.dim));
    byte[] entries = table.entries;
    int mask = 0;
    for (int v = 0; v < GROUP; v++) {
      long code = group + FACTOR_BYTES + RaBitQKernels.byteOf(v);
      int sum = 0;
      // A row and its two tables both take 32 bytes.
      for (int i = 0; i < 4 * table.dim; i += GROUP) {
        int signs = NativeMemory.ALL.get(ValueLayout.JAVA_BYTE, code + i);
        sum += entries[i + (signs & 15)] + entries[i + 16 + (signs >> 4 & 15)];
      }
      int factors = NativeMemory.intAt(group + 4L * v);
      float bias = Float.intBitsToFloat(factors & 0xFFFF0000);
      float scale = Float.intBitsToFloat(factors << 16);
      out[pos + v] = (sum * table.step + table.offset) * scale + (bias + base);
      mask |= out[pos + v] > floor ? 1 << v : 0;
    }
    return mask;
  }
}
