package io.elanus.engine.segment;

/// What the numbers of a search's hits mean: rows of the segment, or elements of their lists.
///
/// Thread-safe.
public interface HitIdMapping {
  /// A hit is a row.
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

  /// Whether hits are elements, of which a row may have several.
  boolean areElements();

  int rowOf(int hit);

  /// Which element of the row's list it is, from 0; -1 when hits are rows.
  int elementOf(int hit);

  /// The rows of several hits.
  default int[] rowsOf(int[] hits) {
    int[] rows = new int[hits.length];
    for (int i = 0; i < rows.length; i++) {
      rows[i] = rowOf(hits[i]);
    }
    return rows;
  }
}
