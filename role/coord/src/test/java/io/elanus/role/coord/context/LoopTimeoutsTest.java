package io.elanus.role.coord.context;

import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatNoException;

import io.elanus.base.loop.Loop;
import io.elanus.testkit.TestThreads;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import org.junit.jupiter.api.Test;

/// Tests which rejections the timer executor suppresses.
class LoopTimeoutsTest {
  /// A loop whose queue holds one task. It is never driven, so that task stays queued.
  private final Loop loop = new TestThreads().loop("narrow", 1);

  private final Executor executor = LoopTimeouts.unlessClosed(loop);

  @Test
  void rejectsTaskWhenQueueIsFull() {
    executor.execute(() -> {});

    assertThatExceptionOfType(RejectedExecutionException.class)
        .isThrownBy(() -> executor.execute(() -> {}));
  }

  @Test
  void discardsTaskAfterLoopIsClosed() {
    loop.close();

    assertThatNoException().isThrownBy(() -> executor.execute(() -> {}));
  }
}
