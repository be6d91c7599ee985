package io.elanus.testkit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;
import static org.assertj.core.api.Assertions.assertThatNoException;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Loop;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/// Tests the default methods of [Loop]. It lives here because it needs [TestThreads].
class LoopTest {
  /// A loop whose queue holds one task. It is never driven, so that task stays queued.
  private final Loop loop = new TestThreads().loop("narrow", 1);

  private final Executor executor = loop.unlessClosed();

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

  @Test
  void runsLastTaskOnceWhenClosedTwice() {
    AtomicInteger runs = new AtomicInteger();

    loop.closeAfter(runs::incrementAndGet);
    loop.closeAfter(runs::incrementAndGet);

    assertThat(runs).hasValue(1);
    assertThat(loop.isClosed()).isTrue();
  }

  @Test
  void submitMirrorsResultOfRequest() {
    var response =
        loop.submit(
            () -> CompletableFuture.completedFuture(loop.isCurrent()), LoopTest::unavailable);

    loop.close();

    assertThat(response).isCompletedWithValue(true);
  }

  @Test
  void submitFailsWithGivenErrorAfterLoopIsClosed() {
    loop.close();

    var response = loop.submit(CompletableFuture<String>::new, LoopTest::unavailable);

    assertThat(((DbException) response.exceptionNow()).code())
        .isEqualTo(ErrorCode.SERVICE_UNAVAILABLE);
  }

  private static DbException unavailable() {
    return DbException.of(ErrorCode.SERVICE_UNAVAILABLE);
  }
}
