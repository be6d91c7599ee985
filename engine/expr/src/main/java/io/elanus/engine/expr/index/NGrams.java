package io.elanus.engine.expr.index;

import io.elanus.engine.expr.index.ValueIndexBuilder.KeySink;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/// Runs of characters of UTF-8 texts. A text gives one from each of its characters on, as long as
/// asked for or up to its end; so shorter literals are found too, as the beginning of a gram.
///
/// Thread-safe: stateless.
public final class NGrams {
  private static final int PREFERRED_LENGTH = 3;

  private NGrams() {}

  /// How many characters serve an index made for literals of `min` to `max`: more make the lists
  /// short, and the keys many.
  public static int gramLength(int min, int max) {
    return Math.min(max, Math.max(min, PREFERRED_LENGTH));
  }

  public static void add(int row, byte[] text, int from, int to, int gramLength, KeySink sink) {
    int end = from;
    int length = 0;
    for (int offset = from; offset < to; offset = nextCodePoint(text, offset, to)) {
      while (length < gramLength && end < to) {
        end = nextCodePoint(text, end, to);
        length++;
      }
      sink.add(row, text, offset, end);
      length--;
    }
  }

  private static int nextCodePoint(byte[] text, int offset, int to) {
    int next = offset + 1;
    while (next < to && (text[next] & 0xc0) == 0x80) {
      next++;
    }
    return next;
  }

  /// Grams that cover a literal: one behind another, the last one up to its end.
  public static List<byte[]> covering(byte[] literal, int gramLength) {
    List<byte[]> grams = new ArrayList<>();
    KeySink sink = (_, bytes, from, to) -> grams.add(Arrays.copyOfRange(bytes, from, to));
    add(0, literal, 0, literal.length, gramLength, sink);
    int last = Math.max(0, grams.size() - gramLength);
    List<byte[]> covering = new ArrayList<>();
    for (int i = 0; i < last; i += gramLength) {
      covering.add(grams.get(i));
    }
    covering.add(grams.get(last));
    return covering;
  }
}
