package io.elanus.engine.index.vector.util;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Arrays;
import java.util.SplittableRandom;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

/// Compares [ReservoirTopK] with a full sort.
class ReservoirTopKTest {
  private static void check(long[] offered, int k) {
    ReservoirTopK best = new ReservoirTopK();
    best.reset(k);
    for (long key : offered) {
      best.offer(key);
    }
    int count = best.finish();
    long[] kept = Arrays.copyOf(best.sortedKeys(), count);
    long[] sorted = offered.clone();
    Arrays.sort(sorted);
    assertThat(kept)
        .as("%d of %d", k, offered.length)
        .containsExactlyInAnyOrder(Arrays.copyOf(sorted, Math.min(k, sorted.length)));
  }

  @Test
  void keepsSmallestKeysInAnyInputOrder() {
    SplittableRandom random = new SplittableRandom(11);
    for (int k : new int[] {1, 2, 10, 400}) {
      for (int n : new int[] {0, 1, k, 2 * k, 2 * k + 1, 5000}) {
        long[] ascending = LongStream.range(-n / 2, n - n / 2).toArray();
        check(ascending, k);
        check(Arrays.stream(ascending).map(key -> -key).toArray(), k);
        check(random.longs(n).toArray(), k);
      }
    }
  }
}
