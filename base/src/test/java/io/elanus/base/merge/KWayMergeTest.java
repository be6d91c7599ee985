package io.elanus.base.merge;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.column.PrimaryKeys;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class KWayMergeTest {
  @Test
  void visitsRangesInOrderAndPrefersTheLowerSource() {
    int[][] values = {{0, 3, 5}, {}, {1, 3, 9}, {2, 3}};
    KWayMerge merge = new KWayMerge(4, (a, i, b, j) -> Integer.compare(values[a][i], values[b][j]));
    merge.add(3, 0, 2);
    merge.add(2, 0, 2);
    merge.add(1, 0, 0);
    merge.add(0, 1, 3);

    List<String> visited = new ArrayList<>();
    while (!merge.isEmpty()) {
      visited.add(merge.source() + ":" + merge.pop());
    }

    assertThat(visited).containsExactly("2:0", "3:0", "0:1", "2:1", "3:1", "0:2");
  }

  @Test
  void keepsTheNewestRowOrElseTheFirstSource() {
    List<PrimaryKeys> keys = List.of(PrimaryKeys.of(1, 2), PrimaryKeys.of(1, 2, 3));

    assertThat(
            sourcesOf(
                new RowMerge(
                    keys, List.of(new long[] {5, 5}, new long[] {6, 5, 1}), RowPartitions.NONE)))
        .containsExactly(1, 0, 1);
    assertThat(sourcesOf(new RowMerge(keys, List.of(), RowPartitions.NONE)))
        .containsExactly(0, 0, 1);
  }

  private static List<Integer> sourcesOf(RowMerge merge) {
    List<Integer> sources = new ArrayList<>();
    while (merge.next()) {
      sources.add(merge.source());
    }
    return sources;
  }
}
