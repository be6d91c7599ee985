package io.elanus.engine.expr.index;

import io.elanus.engine.expr.index.ValueIndexBuilder.KeySink;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/// Splits UTF-8 strings into the keys of an NGRAM index. One gram starts at every code point, and
/// grams near the end of a string are shorter. A literal shorter than the gram length can therefore
/// be found by a prefix lookup.
///
/// Thread-safe.
public final class NGrams {
  private static final int PREFERRED_LENGTH = 3;

  private NGrams() {}

  /// Chooses one gram length, in code points, between `min` and `max`. Longer grams give shorter
  /// postings lists but a larger dictionary.
  public static int gramLength(int min, int max) {
    return Math.min(max, Math.max(min, PREFERRED_LENGTH));
  }

  /// Passes every gram of `text[from, to)` to `sink` as a key of `row`.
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

  /// Returns the offset of the next code point, skipping UTF-8 continuation bytes (`10xxxxxx`).
  private static int nextCodePoint(byte[] text, int offset, int to) {
    int next = offset + 1;
    while (next < to && (text[next] & 0xc0) == 0x80) {
      next++;
    }
    return next;
  }

  /// Returns consecutive grams that cover a non-empty literal. The last one may overlap its
  /// predecessor.
  public static List<byte[]> covering(byte[] literal, int gramLength) {
    List<byte[]> grams = new ArrayList<>();
    KeySink sink = (_, bytes, from, to) -> grams.add(Arrays.copyOfRange(bytes, from, to));
    add(0, literal, 0, literal.length, gramLength, sink);
    // The index of the last gram of full length, or 0 if the literal is shorter than a gram.
    int last = Math.max(0, grams.size() - gramLength);
    List<byte[]> covering = new ArrayList<>();
    for (int i = 0; i < last; i += gramLength) {
      covering.add(grams.get(i));
    }
    covering.add(grams.get(last));
    return covering;
  }
}
