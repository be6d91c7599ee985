package io.elanus.base.loop;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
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

  @Test
  void allAsListKeepsOrderOfFutures() {
    CompletableFuture<String> first = new CompletableFuture<>();
    var all = Futures.allAsList(List.of(first, CompletableFuture.completedFuture("second")));

    first.complete("first");

    assertThat(all).isCompletedWithValue(List.of("first", "second"));
  }

  @Test
  void allOfWaitsForEveryActionBeforeItFails() {
    CompletableFuture<String> slow = new CompletableFuture<>();
    Throwable failure = new IllegalStateException();
    var all =
        Futures.allOf(
            List.of(1, 2), item -> item == 1 ? CompletableFuture.failedFuture(failure) : slow);
    assertThat(all).isNotDone();

    slow.complete("done");

    assertThat(all.exceptionNow()).isSameAs(failure);
  }
}
