package io.elanus.engine.index.vector.sparse;

import io.elanus.base.column.Column;
import io.elanus.base.work.WorkScope;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteOrder;
import java.util.Arrays;

/// The terms of one sparse query in ascending order, with an open-addressing table from terms to
/// weights. Instances are reusable.
///
/// Not thread-safe.
final class SparseQuery {
  /// Marks an empty slot; 2^32 - 1 is not a valid sparse index.
  private static final int EMPTY = -1;

  /// The multiplier of Fibonacci hashing: 2^32 divided by the golden ratio.
  private static final int GOLDEN_RATIO = 0x9E3779B9;

  /// The heap size of a term, its weight and up to four table slots.
  private static final long TERM_BYTES = 40;

  private static final ValueLayout.OfInt INT =
      ValueLayout.JAVA_INT_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);
  private static final ValueLayout.OfFloat FLOAT =
      ValueLayout.JAVA_FLOAT_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);

  int[] terms = new int[64];
  float[] weights = new float[64];
  int count;
  private int[] slotTerms = new int[0];
  private float[] slotWeights = new float[0];

  /// Reduces a 32-bit hash to a slot by keeping its top bits.
  private int shift;

  /// Loads one row of a SPARSE_FLOAT_VECTOR column and drops the fraction `dropRatio` of its
  /// smallest weights. Weights equal to the threshold are kept.
  void set(Column queries, int row, float dropRatio) {
    MemorySegment data = queries.data();
    int from = queries.offsetAt(row);
    // An entry has 8 bytes: a uint32 term, then a float32 weight.
    int entries = queries.lengthBytesAt(row) / SparseRows.ENTRY_BYTES;
    if (terms.length < entries) {
      WorkScope.reserve(TERM_BYTES * (entries - terms.length));
      terms = new int[entries];
      weights = new float[entries];
    }
    for (int i = 0; i < entries; i++) {
      weights[i] = data.get(FLOAT, from + 8L * i + 4);
    }
    float min = threshold(entries, dropRatio);
    count = 0;
    for (int i = 0; i < entries; i++) {
      float weight = data.get(FLOAT, from + 8L * i + 4);
      if (weight > 0 && weight >= min) {
        terms[count] = data.get(INT, from + 8L * i);
        weights[count++] = weight;
      }
    }
    fillTable();
  }

  private float threshold(int entries, float dropRatio) {
    int dropped = (int) (dropRatio * entries);
    if (dropped == 0) {
      return 0;
    }
    float[] sorted = Arrays.copyOf(weights, entries);
    Arrays.sort(sorted);
    return sorted[dropped];
  }

  private void fillTable() {
    int size = Integer.highestOneBit(Math.max(4, count)) << 2;
    if (slotTerms.length != size) {
      slotTerms = new int[size];
      slotWeights = new float[size];
      shift = Integer.numberOfLeadingZeros(size) + 1;
    }
    Arrays.fill(slotTerms, EMPTY);
    for (int i = 0; i < count; i++) {
      int slot = (terms[i] * GOLDEN_RATIO) >>> shift;
      while (slotTerms[slot] != EMPTY) {
        slot = (slot + 1) & (size - 1);
      }
      slotTerms[slot] = terms[i];
      slotWeights[slot] = weights[i];
    }
  }

  /// Returns the weight of a term, or 0 if it is not in the query.
  float weightOf(int term) {
    int slot = (term * GOLDEN_RATIO) >>> shift;
    while (slotTerms[slot] != EMPTY) {
      if (slotTerms[slot] == term) {
        return slotWeights[slot];
      }
      slot = (slot + 1) & (slotTerms.length - 1);
    }
    return 0;
  }

  long sizeBytes() {
    return TERM_BYTES * terms.length;
  }
}
