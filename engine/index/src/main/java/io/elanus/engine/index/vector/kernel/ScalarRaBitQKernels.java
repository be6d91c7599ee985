package io.elanus.engine.index.vector.kernel;

/// Implements [RaBitQKernels] without the Vector API.
final class ScalarRaBitQKernels implements RaBitQKernels {
  @Override
  public int estimate(long group, SignTable table, float base, float floor, float[] out, int pos) {
    NativeMemory.check(group, RaBitQKernels.groupBytes(table.dim));
    byte[][] entries = table.byteEntries();
    NativeMemory.copyOut(group + FACTOR_BYTES, table.codes, 0, table.dim);
    for (int column = 0; column < GROUP; column += 4) {
      sumEntries(column / 4, entries, table, column / 2);
    }
    return applyFactors(group, table, base, floor, out, pos);
  }

  /// Stores the sums of four adjacent bytes of the rows, starting at `to` in [SignTable#sums].
  private static void sumEntries(int from, byte[][] entries, SignTable table, int to) {
    int s0 = 0;
    int s1 = 0;
    int s2 = 0;
    int s3 = 0;
    for (int row = 0; row < table.dim / Byte.SIZE; row++) {
      int signs = table.codes[from + row * (GROUP / Integer.BYTES)];
      byte[] ofRow = entries[row];
      s0 += ofRow[signs & 0xFF];
      s1 += ofRow[signs >> 8 & 0xFF];
      s2 += ofRow[signs >> 16 & 0xFF];
      s3 += ofRow[signs >>> 24];
    }
    table.sums[to] = (short) s0;
    table.sums[to + 16] = (short) s1;
    table.sums[to + 1] = (short) s2;
    table.sums[to + 17] = (short) s3;
  }

  /// Turns [SignTable#sums] into the results of [#estimate].
  static int applyFactors(
      long group, SignTable table, float base, float floor, float[] out, int pos) {
    int mask = 0;
    for (int v = 0; v < GROUP; v++) {
      int sum = Short.toUnsignedInt(table.sums[(v & 16) + 2 * (v & 7) + (v >> 3 & 1)]);
      int factors = NativeMemory.intAt(group + 4L * v);
      float bias = Float.intBitsToFloat(factors & 0xFFFF0000);
      float scale = Float.intBitsToFloat(factors << 16);
      out[pos + v] = (sum * table.step + table.offset) * scale + (bias + base);
      mask |= out[pos + v] > floor ? 1 << v : 0;
    }
    return mask;
  }
}
