package io.elanus.wire.service;

import io.elanus.base.work.WorkScope;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.stream.IntStream;

/// The terms that one word of a query matches in the rows that a read selects. The arrays have one
/// element per term.
///
/// Immutable, provided that the arrays are not modified.
///
/// @param terms the sparse vector indices, in ascending unsigned order
/// @param matches 0 for the word itself, 1 for a completion, and 2 or 3 for one or two edits
/// @param docFreqs the number of selected rows with the term, which is positive
public record TermExpansion(int[] terms, byte[] matches, long[] docFreqs) {
  /// Bounds the work that a word causes in a search.
  public static final int MAX_TERMS = 10_000;

  /// The size of the elements of one term.
  public static final int TERM_BYTES = Integer.BYTES + 1 + Long.BYTES;

  private static final TermExpansion EMPTY =
      new TermExpansion(new int[0], new byte[0], new long[0]);

  /// Merges the results for `words` words from disjoint sets of rows, and [limits][#limit] them.
  /// Reserves the result in the current [WorkScope].
  public static List<TermExpansion> merge(int words, List<List<TermExpansion>> parts) {
    return IntStream.range(0, words)
        .mapToObj(word -> {
          TermExpansion sum = EMPTY;
          for (List<TermExpansion> part : parts) {
            sum = sum.plus(part.get(word));
          }
          WorkScope.reserve((long) TERM_BYTES * Math.min(MAX_TERMS, sum.size()));
          return sum.limit();
        })
        .toList();
  }

  public static long sizeBytes(List<TermExpansion> words) {
    return words.stream().mapToLong(word -> (long) TERM_BYTES * word.size()).sum();
  }

  public int size() {
    return terms.length;
  }

  private TermExpansion plus(TermExpansion other) {
    if (size() == 0 || other.size() == 0) {
      return size() == 0 ? other : this;
    }
    WorkScope.checkCancelled();
    int capacity = size() + other.size();
    var sum = new TermExpansion(new int[capacity], new byte[capacity], new long[capacity]);
    int count = 0;
    for (int i = 0, j = 0; i < size() || j < other.size(); ) {
      boolean takesOwn =
          j == other.size()
              || (i < size() && Integer.compareUnsigned(terms[i], other.terms[j]) <= 0);
      TermExpansion from = takesOwn ? this : other;
      int at = takesOwn ? i++ : j++;
      boolean isNew = count == 0 || sum.terms[count - 1] != from.terms[at];
      count += isNew ? 1 : 0;
      sum.terms[count - 1] = from.terms[at];
      sum.docFreqs[count - 1] += from.docFreqs[at];
      // Two terms may have the same index.
      sum.matches[count - 1] =
          isNew ? from.matches[at] : (byte) Math.min(sum.matches[count - 1], from.matches[at]);
    }
    return sum.first(count);
  }

  /// Returns a copy with the first `count` terms.
  public TermExpansion first(int count) {
    return new TermExpansion(
        Arrays.copyOf(terms, count), Arrays.copyOf(matches, count), Arrays.copyOf(docFreqs, count));
  }

  /// Orders positions by how likely the word means their terms: by match, and then by frequency.
  public Comparator<Integer> bestFirst() {
    return Comparator.<Integer>comparingInt(i -> matches[i])
        .thenComparingLong(i -> -docFreqs[i])
        .thenComparingInt(i -> i);
  }

  /// Returns the [best][#bestFirst] [#MAX_TERMS] terms.
  public TermExpansion limit() {
    if (size() <= MAX_TERMS) {
      return this;
    }
    int[] kept =
        IntStream.range(0, size())
            .boxed()
            .sorted(bestFirst())
            .limit(MAX_TERMS)
            .mapToInt(Integer::intValue)
            .sorted()
            .toArray();
    TermExpansion best = first(MAX_TERMS);
    for (int i = 0; i < kept.length; i++) {
      best.terms[i] = terms[kept[i]];
      best.matches[i] = matches[kept[i]];
      best.docFreqs[i] = docFreqs[kept[i]];
    }
    return best;
  }
}
