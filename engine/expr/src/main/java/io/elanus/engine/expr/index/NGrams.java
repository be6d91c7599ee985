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

  /// Returns up to `limit` consecutive grams from the start of a non-empty literal. The one that
  /// ends the literal may overlap its predecessor.
  public static List<byte[]> covering(byte[] literal, int gramLength, int limit) {
    List<byte[]> grams = new ArrayList<>();
    int[] covered = {0};
    KeySink sink =
        (_, bytes, from, to) -> {
          // The first gram that reaches the end is the last one of full length.
          if (covered[0] < to
              && (from == covered[0] || to == bytes.length)
              && grams.size() < limit) {
            grams.add(Arrays.copyOfRange(bytes, from, to));
            covered[0] = to;
          }
        };
    add(0, literal, 0, literal.length, gramLength, sink);
    return grams;
  }
}
