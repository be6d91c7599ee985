package io.elanus.server.node;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

/// Tests that the standby coordinator's warm-up succeeds and stops its threads.
class StandbyWarmupTest {
  @Test
  void completesWithoutLeakingThreads() {
    assertThat(StandbyWarmup.run()).isTrue();

    assertThat(Thread.getAllStackTraces().keySet())
        .extracting(Thread::getName)
        .noneMatch(name -> name.startsWith(StandbyWarmup.THREAD_PREFIX));
  }
}
