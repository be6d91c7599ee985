package io.elanus.engine.text.jieba;

import com.dynatrace.hash4j.hashing.Hasher64;
import com.dynatrace.hash4j.hashing.Hashing;
import io.elanus.base.error.DbException;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// A prefix dictionary with word frequencies. Words and all their prefixes are stored as 64-bit
/// hashes in one open-addressing table, about 12 MB for the 350,000 standard words.
///
/// Immutable once built.
final class JiebaDictionary {
  private static final Hasher64 HASHER = Hashing.komihash5_0();
  private static final int ABSENT = -1;
  private static final int MAX_STANDARD_ENTRIES = 1 << 19;

  /// The dictionary that this one extends, which is consulted rather than copied.
  private final @Nullable JiebaDictionary base;

  private long[] hashes;
  private int[] frequencies;
  private int entries;
  private long total;

  private JiebaDictionary(@Nullable JiebaDictionary base, int expectedEntries) {
    int size = Integer.highestOneBit(Math.max(8, expectedEntries)) * 2;
    this.base = base;
    this.hashes = new long[size];
    this.frequencies = new int[size];
    this.total = base == null ? 0 : base.total;
  }

  /// A lazy holder. Each line of the file is `word frequency tag`.
  private static final class Standard {
    static final JiebaDictionary WORDS = load();

    private static JiebaDictionary load() {
      JiebaDictionary words = new JiebaDictionary(null, MAX_STANDARD_ENTRIES);
      JiebaResources.forEachLine(
          "/dict.txt",
          line -> {
            int end = line.indexOf(' ');
            int next = line.indexOf(' ', end + 1);
            words.add(
                line.substring(0, end).codePoints().toArray(),
                Integer.parseInt(line.substring(end + 1, next)));
          });
      return words;
    }
  }

  /// Returns the standard dictionary, loading it on first use.
  static JiebaDictionary standard() {
    return Standard.WORDS;
  }

  static JiebaDictionary empty() {
    return new JiebaDictionary(null, 0);
  }

  /// Returns an extended dictionary in which each new word is frequent enough not to be split.
  JiebaDictionary withWords(List<String> words) {
    int characters = 0;
    for (String word : words) {
      characters += word.length();
    }
    JiebaDictionary extended = new JiebaDictionary(this, 2 * characters);
    for (String word : words) {
      int[] text = word.codePoints().toArray();
      extended.add(text, extended.suggestFrequency(text));
    }
    return extended;
  }

  /// Like [#withWords], for lines of the form `word [frequency]`.
  JiebaDictionary withEntries(List<String> lines) {
    // Only an initial capacity: each prefix of a word takes an entry, and the table grows.
    JiebaDictionary extended = new JiebaDictionary(this, 8 * lines.size());
    for (String line : lines) {
      String[] entry = line.strip().split("\\s+", 3);
      int[] word = entry[0].codePoints().toArray();
      if (word.length > 0) {
        extended.add(word, entry.length == 1 ? suggestFrequency(word) : frequency(entry[1], line));
      }
    }
    return extended;
  }

  private static int frequency(String text, String line) {
    try {
      return Integer.parseInt(text);
    } catch (NumberFormatException e) {
      throw DbException.invalid(
              "jieba dictionary: frequency " + text + " is not a number in line " + line)
          .causedBy(e);
    }
  }

  /// Returns a frequency at which `word` is more probable than its current segmentation.
  private int suggestFrequency(int[] word) {
    double logTotal = Math.log((double) total);
    double log = 0;
    int from = 0;
    for (int to : new DictionarySegmenter(this, null).wordEnds(word)) {
      log += Math.log(Math.max(1, frequency(word, from, to))) - logTotal;
      from = to;
    }
    return Math.max((int) Math.exp(log + logTotal) + 1, frequency(word, 0, word.length));
  }

  private void add(int[] word, int frequency) {
    long hash = 0;
    for (int i = 0; i < word.length; i++) {
      hash = extendHash(hash, word[i]);
      int slot = slot(hash);
      if (hashes[slot] == 0) {
        slot = insert(hash);
      }
      if (i == word.length - 1) {
        frequencies[slot] = frequency;
      }
    }
    total += frequency;
  }

  private int insert(long hash) {
    if (2 * ++entries > hashes.length) {
      long[] oldHashes = hashes;
      int[] oldFrequencies = frequencies;
      hashes = new long[2 * oldHashes.length];
      frequencies = new int[hashes.length];
      for (int i = 0; i < oldHashes.length; i++) {
        if (oldHashes[i] != 0) {
          int slot = slot(oldHashes[i]);
          hashes[slot] = oldHashes[i];
          frequencies[slot] = oldFrequencies[i];
        }
      }
    }
    int slot = slot(hash);
    hashes[slot] = hash;
    return slot;
  }

  /// Returns the hash of a prefix extended by one code point. Never returns 0, which marks empty
  /// slots.
  static long extendHash(long hash, int character) {
    long extended = HASHER.hashLongIntToLong(hash, character);
    return extended == 0 ? 1 : extended;
  }

  /// Returns the slot that holds `hash`, or the empty one where it belongs.
  private int slot(long hash) {
    int mask = hashes.length - 1;
    int slot = (int) hash & mask;
    while (hashes[slot] != 0 && hashes[slot] != hash) {
      slot = (slot + 1) & mask;
    }
    return slot;
  }

  /// Returns the frequency of a word, 0 if it is only a prefix of other words, or -1 if it is
  /// absent.
  int frequency(long hash) {
    int slot = slot(hash);
    int own = hashes[slot] == 0 ? ABSENT : frequencies[slot];
    return base == null || own > 0 ? own : Math.max(own, base.frequency(hash));
  }

  int frequency(int[] text, int from, int to) {
    long hash = 0;
    for (int i = from; i < to; i++) {
      hash = extendHash(hash, text[i]);
    }
    return frequency(hash);
  }

  /// Returns the sum of all frequencies.
  long total() {
    return total;
  }
}
