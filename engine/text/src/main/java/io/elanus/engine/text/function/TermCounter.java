package io.elanus.engine.text.function;

import io.elanus.base.work.WorkScope;
import io.elanus.engine.text.analyzer.TermId;
import io.elanus.engine.text.token.Tokenizer;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;

/// Encodes a text as a sparse vector that maps each [TermId] to its term frequency.
///
/// Not thread-safe.
final class TermCounter {
  private static final int ENTRY_BYTES = 8;

  /// Bounds `pending`, so that memory grows with the distinct terms of a text and not its length.
  private static final int MAX_PENDING = 1 << 18;

  /// The term ids that are not yet counted in `row`. Their sign bits are flipped, so that a signed
  /// sort gives unsigned order.
  private int[] pending = new int[64];

  private int count;
  private ByteBuffer row = ByteBuffer.allocate(0);

  /// Returns a SPARSE_FLOAT_VECTOR value, which is empty if the text has no terms.
  byte[] count(String text, Tokenizer analyzer) {
    analyzer.tokenize(text, token -> add((int) TermId.of(token.term())));
    mergePending();
    WorkScope.reserve(row.limit());
    byte[] value = Arrays.copyOf(row.array(), row.limit());
    WorkScope.release(row.capacity() + value.length);
    row = ByteBuffer.allocate(0);
    return value;
  }

  private void add(int term) {
    if (count == MAX_PENDING) {
      mergePending();
    } else if (count == pending.length) {
      WorkScope.reserve((long) Integer.BYTES * count);
      pending = Arrays.copyOf(pending, 2 * count);
    }
    pending[count++] = term ^ Integer.MIN_VALUE;
  }

  private void mergePending() {
    Arrays.sort(pending, 0, count);
    int capacity = row.limit();
    for (int i = 0; i < count; i++) {
      capacity += i == 0 || pending[i] != pending[i - 1] ? ENTRY_BYTES : 0;
    }
    WorkScope.reserve(capacity);
    ByteBuffer merged = ByteBuffer.allocate(capacity).order(ByteOrder.LITTLE_ENDIAN);
    int next = 0;
    while (next < count || row.hasRemaining()) {
      int counted =
          row.hasRemaining() ? row.getInt(row.position()) ^ Integer.MIN_VALUE : Integer.MAX_VALUE;
      int term = next < count ? Math.min(counted, pending[next]) : counted;
      float frequency = 0;
      if (row.hasRemaining() && term == counted) {
        row.getInt();
        frequency = row.getFloat();
      }
      int first = next;
      while (next < count && pending[next] == term) {
        next++;
      }
      merged.putInt(term ^ Integer.MIN_VALUE).putFloat(frequency + (next - first));
    }
    WorkScope.release(row.capacity());
    row = merged.flip();
    count = 0;
  }
}
