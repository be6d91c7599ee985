package io.elanus.role.proxy.context;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.error.ErrorCode;
import io.elanus.base.time.Deadline;
import io.elanus.testkit.TestThreads;
import io.elanus.wire.service.CallContext;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/// Tests polling with a manual clock.
class RequestRetrierTest {
  private final TestThreads threads = new TestThreads();
  private final RequestRetrier retry = new RequestRetrier(threads, Runnable::run);

  /// Polls with a deadline of one second for a condition that holds on attempt `successfulAttempt`.
  private CompletableFuture<Void> poll(int successfulAttempt, AtomicInteger attempts) {
    Deadline deadline = Deadline.after(threads.clock(), Duration.ofSeconds(1));
    return retry.pollUntil(
        new CallContext(deadline, "test"),
        () -> CompletableFuture.completedFuture(attempts.incrementAndGet() == successfulAttempt));
  }

  @Test
  void pollsUntilConditionHolds() {
    AtomicInteger attempts = new AtomicInteger();
    CompletableFuture<Void> done = poll(3, attempts);
    assertThat(done).isNotDone();

    threads.advance(Duration.ofMillis(500));

    assertThat(done).isCompleted();
    assertThat(attempts).hasValue(3);
  }

  @Test
  void stopsPollingAtDeadline() {
    CompletableFuture<Void> done = poll(1000, new AtomicInteger());

    threads.advance(Duration.ofSeconds(2));

    assertThatThrownBy(done::join).hasMessageContaining(ErrorCode.DEADLINE_EXCEEDED.text());
  }
}
