package io.elanus.engine.index.vector.sparse;

import io.elanus.base.column.Column;
import io.elanus.base.work.WorkScope;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteOrder;
import java.util.Arrays;

/// The terms of one sparse query with an open-addressing table from terms to their positions. See
/// [SparseQueryBuilder] for groups. Instances are reusable.
///
/// Not thread-safe.
final class SparseQuery {
  /// Marks an empty slot; 2^32 - 1 is not a valid sparse index.
  private static final int EMPTY = -1;

  /// The multiplier of Fibonacci hashing: 2^32 divided by the golden ratio.
  private static final int GOLDEN_RATIO = 0x9E3779B9;

  /// The heap size of a term, its weight, its group and up to four table slots.
  private static final long TERM_BYTES = 48;

  private static final ValueLayout.OfInt INT =
      ValueLayout.JAVA_INT_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);
  private static final ValueLayout.OfFloat FLOAT =
      ValueLayout.JAVA_FLOAT_UNALIGNED.withOrder(ByteOrder.LITTLE_ENDIAN);

  int[] terms = new int[64];
  float[] weights = new float[64];

  /// The group of each term, counted from 1, or 0 for none. The terms of a group are adjacent.
  int[] groups = new int[64];

  /// Has an entry for each group and for 0, which is all zeros between the scorings of rows.
  double[] groupScores = new double[1];

  int count;
  private int[] slotTerms = new int[0];
  private int[] slotPositions = new int[0];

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
      groups = new int[entries];
    }
    int summands = 0;
    int groupCount = 0;
    for (int i = 0; i < entries; i++) {
      boolean startsGroup = data.get(INT, from + 8L * i) == SparseQueryBuilder.GROUP_START;
      if (startsGroup || groupCount == 0) {
        float weight = data.get(FLOAT, from + 8L * i + 4);
        weights[summands++] = startsGroup ? -weight : weight;
        groupCount += startsGroup ? 1 : 0;
      }
    }
    if (groupScores.length != groupCount + 1) {
      groupScores = new double[groupCount + 1];
    }
    float min = threshold(summands, dropRatio);
    count = 0;
    int group = 0;
    boolean isGroupKept = false;
    for (int i = 0; i < entries; i++) {
      int term = data.get(INT, from + 8L * i);
      float weight = data.get(FLOAT, from + 8L * i + 4);
      if (term == SparseQueryBuilder.GROUP_START) {
        group++;
        isGroupKept = -weight >= min;
      } else if (weight > 0 && (group == 0 ? weight >= min : isGroupKept)) {
        terms[count] = term;
        groups[count] = group;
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
      slotPositions = new int[size];
      shift = Integer.numberOfLeadingZeros(size) + 1;
    }
    Arrays.fill(slotTerms, EMPTY);
    for (int i = 0; i < count; i++) {
      int slot = (terms[i] * GOLDEN_RATIO) >>> shift;
      while (slotTerms[slot] != EMPTY) {
        slot = (slot + 1) & (size - 1);
      }
      slotTerms[slot] = terms[i];
      slotPositions[slot] = i;
    }
  }

  boolean hasGroups() {
    return groupScores.length > 1;
  }

  /// Returns the position of a term, or -1 if it is not in the query.
  int positionOf(int term) {
    int slot = (term * GOLDEN_RATIO) >>> shift;
    while (slotTerms[slot] != EMPTY) {
      if (slotTerms[slot] == term) {
        return slotPositions[slot];
      }
      slot = (slot + 1) & (slotTerms.length - 1);
    }
    return -1;
  }

  long sizeBytes() {
    return TERM_BYTES * terms.length;
  }
}
