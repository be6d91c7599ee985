package io.elanus.engine.expr.node;

import com.dynatrace.hash4j.hashing.Hasher64;
import com.dynatrace.hash4j.hashing.Hashing;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// An open-addressing hash set of byte strings that can be probed with an array slice.
///
/// Immutable.
final class BytesSet {
  private static final Hasher64 HASHER = Hashing.komihash5_0();
  private final byte[] @Nullable [] table;
  private final int mask;
  private final int minBytes;
  private final int maxBytes;

  BytesSet(List<byte[]> values) {
    // A power of two that keeps the table less than half full.
    int size = Integer.highestOneBit(Math.max(1, values.size())) * 4;
    table = new byte[size][];
    mask = size - 1;
    int min = Integer.MAX_VALUE;
    int max = -1;
    for (byte[] value : values) {
      min = Math.min(min, value.length);
      max = Math.max(max, value.length);
      int slot = hash(value, 0, value.length) & mask;
      while (table[slot] != null && !Arrays.equals(table[slot], value)) {
        slot = (slot + 1) & mask;
      }
      table[slot] = value;
    }
    minBytes = min;
    maxBytes = max;
  }

  private static int hash(byte[] bytes, int from, int to) {
    return HASHER.hashBytesToInt(bytes, from, to - from);
  }

  /// Returns the distinct values in no particular order.
  Stream<byte[]> values() {
    return Arrays.stream(table).filter(Objects::nonNull).map(value -> value);
  }

  boolean mayContainLength(int lengthBytes) {
    return lengthBytes >= minBytes && lengthBytes <= maxBytes;
  }

  boolean contains(byte[] bytes, int from, int to) {
    int slot = hash(bytes, from, to) & mask;
    while (true) {
      byte[] value = table[slot];
      if (value == null) {
        return false;
      }
      if (Arrays.equals(value, 0, value.length, bytes, from, to)) {
        return true;
      }
      slot = (slot + 1) & mask;
    }
  }
}
