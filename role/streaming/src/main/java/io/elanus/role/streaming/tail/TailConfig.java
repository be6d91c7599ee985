package io.elanus.role.streaming.tail;

import io.elanus.base.config.Key;
import io.elanus.base.error.DbException;
import java.util.Locale;

/// Size limits of a [ChannelTail].
///
/// @param readChunkKb the size of each WAL read by a reader that is catching up
public record TailConfig(
    // Maximum size of confirmed messages cached per PChannel for lagging readers, subject to the
    // memory budget.
    @Key(value = "streaming.walWriteAheadBuffer.capacity", defaultValue = "64m", doc = Key.INTERNAL)
        String capacity,
    @Key(
            value = "elanus.streaming.readChunkKb",
            max = "1048576",
            defaultValue = "1024",
            doc = Key.INTERNAL)
        int readChunkKb) {
  public TailConfig {
    // Rejects a malformed size when the settings are bound.
    parseBytes(capacity);
  }

  public long capacityBytes() {
    return parseBytes(capacity);
  }

  public int readChunkBytes() {
    return readChunkKb << 10;
  }

  /// Parses a size such as `65536`, `64k`, `64m` or `1g`.
  static long parseBytes(String text) {
    String lower = text.strip().toLowerCase(Locale.ROOT);
    if (lower.endsWith("b")) {
      lower = lower.substring(0, lower.length() - 1);
    }
    int shift = lower.endsWith("k") ? 10 : lower.endsWith("m") ? 20 : lower.endsWith("g") ? 30 : 0;
    String digits = shift == 0 ? lower : lower.substring(0, lower.length() - 1);
    try {
      return Math.multiplyExact(Long.parseLong(digits.strip()), 1L << shift);
    } catch (ArithmeticException | NumberFormatException e) {
      throw DbException.invalid("size in bytes", "a number, with k, m or g", text).causedBy(e);
    }
  }
}
