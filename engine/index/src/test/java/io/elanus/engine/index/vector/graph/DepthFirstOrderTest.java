package io.elanus.engine.index.vector.graph;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.memory.IntArray;
import io.elanus.base.memory.Workspace;
import java.util.SplittableRandom;
import java.util.function.IntBinaryOperator;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class DepthFirstOrderTest {
  private static int[] order(int rows, IntBinaryOperator link) {
    IntArray order = DepthFirstOrder.of(rows, link, Workspace.UNTRACKED);
    return IntStream.range(0, rows).map(order::get).toArray();
  }

  @Test
  void followsTheNearestLinkFirst() {
    int[][] links = {{3, 1}, {0}, {}, {5}, {2}, {0}};

    assertThat(order(6, (row, rank) -> rank < links[row].length ? links[row][rank] : -1))
        .containsExactly(0, 3, 5, 1, 2, 4);
  }

  @Test
  void isAPermutationForAnyLinks() {
    SplittableRandom random = new SplittableRandom(1);
    for (int rows = 1; rows < 200; rows++) {
      int count = rows;
      assertThat(order(count, (_, _) -> random.nextInt(-1, count)))
          .containsExactlyInAnyOrder(IntStream.range(0, count).toArray());
    }
  }
}
