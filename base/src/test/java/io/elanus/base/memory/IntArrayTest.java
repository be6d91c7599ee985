package io.elanus.base.memory;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Comparator;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class IntArrayTest {
  @Test
  void sortsStablyAtEveryLength() {
    Comparator<Integer> order = Comparator.comparingInt(index -> index * 7919 % 13);
    for (int length = 0; length <= 300; length++) {
      IntArray sorted = IntArray.sortedIndexes(Workspace.UNTRACKED, length, order::compare);

      assertThat(IntStream.range(0, sorted.length()).map(sorted::get))
          .isEqualTo(IntStream.range(0, length).boxed().sorted(order).toList());
    }
  }

  @Test
  void comparesSortedElementsOnlyWithTheirNeighbors() {
    int[] comparisons = {0};

    IntArray.sortedIndexes(
        Workspace.UNTRACKED,
        /* length= */ 1000,
        (a, b) -> {
          comparisons[0]++;
          return a - b;
        });

    assertThat(comparisons[0]).isEqualTo(999);
  }
}
