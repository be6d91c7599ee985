package io.elanus.engine.index.vector;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class ScratchPoolTest {
  @Test
  void retainsScratchUnlessASearchHasGrownIt() {
    ScratchPool<Scratch> pool = new ScratchPool<>(Scratch::new, Scratch::sizeBytes);
    Scratch scratch = pool.take();
    pool.give(scratch);
    assertThat(pool.take()).isSameAs(scratch);

    scratch.pool.start(0, (int) (ScratchPool.MAX_RETAINED_BYTES / Long.BYTES));
    pool.give(scratch);

    assertThat(pool.take()).isNotSameAs(scratch);
  }
}
