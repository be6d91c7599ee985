package io.elanus.engine.text.jieba;

import io.elanus.engine.text.token.CharClasses;
import java.util.Arrays;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;

/// Partitions a sequence of code points into the most probable sequence of dictionary words.
///
/// Immutable.
final class DictionarySegmenter {
  private final JiebaDictionary dictionary;
  private final @Nullable HmmSegmenter hmm;

  /// Creates a segmenter. If `hmm` is null, unknown Han characters become single-character words.
  DictionarySegmenter(JiebaDictionary dictionary, @Nullable HmmSegmenter hmm) {
    this.dictionary = dictionary;
    this.hmm = hmm;
  }

  /// Returns the exclusive end offset of each word, in ascending order.
  int[] wordEnds(int[] text) {
    int[] ends = new int[text.length];
    int[] count = {0};
    IntConsumer out = end -> ends[count[0]++] = end;
    int offset = 0;
    while (offset < text.length) {
      int from = offset;
      while (offset < text.length && isWordChar(text[offset])) {
        offset++;
      }
      if (offset > from) {
        segment(text, from, offset, out);
      } else {
        offset +=
            text[offset] == '\r' && offset + 1 < text.length && text[offset + 1] == '\n' ? 2 : 1;
        out.accept(offset);
      }
    }
    return Arrays.copyOf(ends, count[0]);
  }

  private static boolean isWordChar(int c) {
    return CharClasses.isAsciiAlphanumeric(c)
        || (c < 128 && "+#&._%-".indexOf(c) >= 0)
        || isIdeograph(c);
  }

  /// Returns whether `c` is in the blocks of unified or compatibility CJK ideographs that jieba
  /// segments.
  private static boolean isIdeograph(int c) {
    return (c >= 0x3400 && c <= 0x4DBF)
        || (c >= 0x4E00 && c <= 0x9FFF)
        || (c >= 0xF900 && c <= 0xFAFF)
        || (c >= 0x20000 && c <= 0x2EBEF)
        || (c >= 0x2F800 && c <= 0x2FA1F);
  }

  /// Returns whether `c` is one of the basic CJK ideographs, to which the HMM applies.
  private static boolean isKnownToModel(int c) {
    return c >= 0x4E00 && c <= 0x9FD5;
  }

  /// Emits the word ends of a run of word characters. Consecutive single-character words are held
  /// back, starting at `pending`, for [#flush] to regroup.
  private void segment(int[] text, int from, int to, IntConsumer out) {
    int[] next = bestPath(text, from, to);
    int pending = from;
    int offset = from;
    while (offset < to) {
      int end = next[offset - from];
      boolean isHeldBack =
          end - offset == 1 && (hmm != null || CharClasses.isAsciiAlphanumeric(text[offset]));
      if (!isHeldBack) {
        flush(text, pending, offset, out);
        out.accept(end);
        pending = end;
      }
      offset = end;
    }
    flush(text, pending, to, out);
  }

  /// Returns, for each start offset, the end of the first word on the most probable path from
  /// there. Uses dynamic programming from right to left.
  private int[] bestPath(int[] text, int from, int to) {
    double logTotal = Math.log((double) dictionary.total());
    int n = to - from;
    double[] logProbability = new double[n + 1];
    int[] next = new int[n];
    for (int offset = n - 1; offset >= 0; offset--) {
      double max = Double.NEGATIVE_INFINITY;
      long hash = 0;
      for (int end = offset + 1; end <= n; end++) {
        hash = JiebaDictionary.extendHash(hash, text[from + end - 1]);
        int frequency = dictionary.frequency(hash);
        // A negative frequency means that no word has this prefix, and 0 that it is only a prefix.
        if (frequency < 0) {
          break;
        }
        double score = Math.log(frequency) - logTotal + logProbability[end];
        if (frequency > 0 && score >= max) {
          max = score;
          next[offset] = from + end;
        }
      }
      // If no word starts here, the character counts as a word of frequency 1.
      if (next[offset] == 0) {
        max = logProbability[offset + 1] - logTotal;
        next[offset] = from + offset + 1;
      }
      logProbability[offset] = max;
    }
    return next;
  }

  /// Emits a run of single-character words, regrouping it with the HMM unless the run is a
  /// dictionary word.
  private void flush(int[] text, int from, int to, IntConsumer out) {
    if (to - from <= 1 || hmm == null) {
      if (to > from) {
        out.accept(to);
      }
    } else if (dictionary.frequency(text, from, to) > 0) {
      for (int end = from + 1; end <= to; end++) {
        out.accept(end);
      }
    } else {
      splitUnknown(hmm, text, from, to, out);
    }
  }

  /// Splits ideographs with the HMM. Each alphanumeric run, and each run of other characters, is
  /// one word.
  private static void splitUnknown(
      HmmSegmenter model, int[] text, int from, int to, IntConsumer out) {
    int offset = from;
    while (offset < to) {
      int start = offset;
      while (offset < to && isKnownToModel(text[offset])) {
        offset++;
      }
      if (offset > start) {
        model.split(text, start, offset, out);
        continue;
      }
      offset = endOfAlphanumeric(text, start, to);
      if (offset == start) {
        while (offset < to
            && !isKnownToModel(text[offset])
            && !CharClasses.isAsciiAlphanumeric(text[offset])) {
          offset++;
        }
      }
      out.accept(offset);
    }
  }

  /// Returns the end of an alphanumeric run with an optional separator and digits (`v2.6`) and an
  /// optional `%`.
  private static int endOfAlphanumeric(int[] text, int from, int to) {
    int offset = from;
    while (offset < to && CharClasses.isAsciiAlphanumeric(text[offset])) {
      offset++;
    }
    if (offset == from) {
      return from;
    }
    int digitsEnd = offset + 1;
    while (digitsEnd < to && text[digitsEnd] >= '0' && text[digitsEnd] <= '9') {
      digitsEnd++;
    }
    if (digitsEnd > offset + 1 && !isKnownToModel(text[offset])) {
      offset = digitsEnd;
    }
    return offset < to && text[offset] == '%' ? offset + 1 : offset;
  }
}
