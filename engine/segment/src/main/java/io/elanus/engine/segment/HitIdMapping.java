package io.elanus.engine.segment;

/// Resolves the ids in a search result. An id is a row number or, in an element-level search, the
/// ordinal of a vector in an embedding list column.
///
/// Thread-safe.
public interface HitIdMapping {
  /// The identity mapping, for searches whose hits are rows.
  HitIdMapping ROWS =
      new HitIdMapping() {
        @Override
        public boolean areElements() {
          return false;
        }

        @Override
        public int rowOf(int hit) {
          return hit;
        }

        @Override
        public int elementOf(int hit) {
          return -1;
        }
      };

  /// Returns whether hits are list elements, so that several can belong to one row.
  boolean areElements();

  /// Returns the row that a hit belongs to.
  int rowOf(int hit);

  /// Returns the zero-based offset of a hit in its row's list, or -1 if hits are rows.
  int elementOf(int hit);

  /// Returns the row of each hit.
  default int[] rowsOf(int[] hits) {
    int[] rows = new int[hits.length];
    for (int i = 0; i < rows.length; i++) {
      rows[i] = rowOf(hits[i]);
    }
    return rows;
  }
}
