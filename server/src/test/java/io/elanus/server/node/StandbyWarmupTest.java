package io.elanus.server.node;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class StandbyWarmupTest {
  @Test
  void completesWithoutLeakingThreads() {
    assertThat(StandbyWarmup.run()).isTrue();

    assertThat(Thread.getAllStackTraces().keySet())
        .extracting(Thread::getName)
        .noneMatch(name -> name.startsWith(StandbyWarmup.THREAD_PREFIX));
  }
}
