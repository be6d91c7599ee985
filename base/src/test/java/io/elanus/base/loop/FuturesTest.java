package io.elanus.base.loop;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;

/// Tests how failures are captured and unwrapped.
class FuturesTest {
  @Test
  void unwrapsNestedWrappersOnly() {
    Throwable failure = new IllegalStateException(new ArithmeticException());

    assertThat(Futures.unwrap(new CompletionException(new ExecutionException(failure))))
        .isSameAs(failure);
    assertThat(Futures.unwrap(failure)).isSameAs(failure);
  }

  @Test
  void keepsWrapperWithoutCause() {
    Throwable wrapper = new CompletionException("no cause", null);

    assertThat(Futures.unwrap(wrapper)).isSameAs(wrapper);
  }

  @Test
  void callAndSubmitTurnExceptionsIntoFailures() {
    RuntimeException failure = new IllegalStateException();
    Supplier<CompletableFuture<String>> throwing =
        () -> {
          throw failure;
        };

    assertThat(Futures.call(throwing).exceptionNow()).isSameAs(failure);
    assertThat(Futures.submit(Runnable::run, throwing).exceptionNow()).isSameAs(failure);
    assertThat(Futures.submit(Runnable::run, () -> "done")).isCompletedWithValue("done");
  }

  @Test
  void submitFailsWhenExecutorRejects() {
    RuntimeException rejection = new RejectedExecutionException();
    Executor full =
        _ -> {
          throw rejection;
        };

    assertThat(Futures.submit(full, () -> "done").exceptionNow()).isSameAs(rejection);
  }

  @Test
  void forwardsUnwrappedFailure() {
    Throwable failure = new IllegalStateException();
    CompletableFuture<String> target = new CompletableFuture<>();

    Futures.forward(CompletableFuture.failedFuture(new CompletionException(failure)), target);

    assertThat(target.handle((_, thrown) -> thrown)).isCompletedWithValue(failure);
  }
}
