package io.elanus.engine.index.vector.util;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.engine.index.vector.dense.SearchScratch;
import org.junit.jupiter.api.Test;

/// Tests which objects a [ScratchPool] retains.
class ScratchPoolTest {
  @Test
  void retainsScratchUnlessASearchHasGrownIt() {
    ScratchPool<SearchScratch> pool =
        new ScratchPool<>(SearchScratch::new, SearchScratch::sizeBytes);
    SearchScratch scratch = pool.acquire();
    pool.release(scratch);
    assertThat(pool.acquire()).isSameAs(scratch);

    scratch.pool.start(0, (int) (ScratchPool.MAX_RETAINED_BYTES / Long.BYTES));
    pool.release(scratch);

    assertThat(pool.acquire()).isNotSameAs(scratch);
  }
}
