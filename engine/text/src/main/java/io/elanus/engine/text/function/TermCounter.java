package io.elanus.engine.text.function;

import io.elanus.base.work.WorkScope;
import io.elanus.engine.text.analyzer.Analyzer;
import io.elanus.engine.text.analyzer.TermId;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;

/// Encodes a text as a sparse vector that maps each [TermId] to its term frequency.
///
/// Not thread-safe.
final class TermCounter {
  private static final int ENTRY_BYTES = 8;

  private int[] terms = new int[64];
  private int count;

  /// Returns a SPARSE_FLOAT_VECTOR value, which is empty if the text has no terms.
  byte[] count(String text, Analyzer analyzer) {
    count = 0;
    analyzer.tokenize(text, token -> add((int) TermId.of(token.term())));
    Arrays.sort(terms, 0, count);
    ByteBuffer row = ByteBuffer.allocate(ENTRY_BYTES * count).order(ByteOrder.LITTLE_ENDIAN);
    int from = 0;
    while (from < count) {
      int to = from + 1;
      while (to < count && terms[to] == terms[from]) {
        to++;
      }
      row.putInt(terms[from] ^ Integer.MIN_VALUE).putFloat(to - from);
      from = to;
    }
    return Arrays.copyOf(row.array(), row.position());
  }

  /// Adds a term id with its sign bit flipped, so that a signed sort gives unsigned order.
  private void add(int term) {
    if (count == terms.length) {
      // Also covers the row, which has an entry per term until duplicates are merged.
      WorkScope.reserve((long) (Integer.BYTES + ENTRY_BYTES) * count);
      terms = Arrays.copyOf(terms, 2 * count);
    }
    terms[count++] = term ^ Integer.MIN_VALUE;
  }
}
