package io.elanus.engine.index.vector.sparse;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;

/// Encodes a sparse query that may have groups of *alternatives*. Of a group, only the term with
/// the best score in a row counts, as in Lucene's `DisjunctionMaxQuery`.
///
/// The entries are those of a SPARSE_FLOAT_VECTOR value in any order, with distinct terms. A group
/// starts with an entry that has the index 2^32 - 1 and the negated highest weight in the group.
/// Clients can send no such entry.
///
/// Not thread-safe.
public final class SparseQueryBuilder {
  static final int GROUP_START = -1;

  private final ByteBuffer entries;

  /// Creates a builder with room for `capacity` terms and groups in all.
  public SparseQueryBuilder(int capacity) {
    entries = ByteBuffer.allocate(SparseRows.ENTRY_BYTES * capacity).order(ByteOrder.LITTLE_ENDIAN);
  }

  /// Adds a term to the last group or, before the first, to the terms whose scores are all summed.
  public void add(int term, float weight) {
    entries.putInt(term).putFloat(weight);
  }

  /// Starts a group, which `drop_ratio_search` treats as one term of this weight.
  public void startGroup(float maxWeight) {
    add(GROUP_START, -maxWeight);
  }

  public byte[] build() {
    return Arrays.copyOf(entries.array(), entries.position());
  }
}
