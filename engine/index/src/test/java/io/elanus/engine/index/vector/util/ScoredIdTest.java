package io.elanus.engine.index.vector.util;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

/// Tests the ordering and decoding of [ScoredId] keys.
class ScoredIdTest {
  @Test
  void ordersByDescendingSimilarityThenId() {
    long[] keys = {
      ScoredId.pack(2, 9), ScoredId.pack(0, 1), ScoredId.pack(0, 2), ScoredId.pack(-3, 0)
    };

    assertThat(keys).isSorted();
  }

  @Test
  void decodingIgnoresFlagBit() {
    long flagged = ScoredId.pack(-1.5f, 42) | 1L << 31;

    assertThat(ScoredId.id(flagged)).isEqualTo(42);
    assertThat(ScoredId.similarity(flagged)).isEqualTo(-1.5f);
  }
}
