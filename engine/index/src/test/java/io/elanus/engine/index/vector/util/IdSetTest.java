package io.elanus.engine.index.vector.util;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.HashSet;
import java.util.Set;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

class IdSetTest {
  @Test
  void matchesAHashSetWhileItGrowsAndAfterItIsCleared() {
    SplittableRandom random = new SplittableRandom(1);
    IdSet ids = new IdSet();
    for (int stride : new int[] {1, 1 << 16}) {
      Set<Integer> expected = new HashSet<>();
      for (int i = 0; i < 20_000; i++) {
        int id = stride * random.nextInt(10_000);
        assertThat(ids.add(id)).isEqualTo(expected.add(id));
      }
      ids.clear();
    }
  }
}
