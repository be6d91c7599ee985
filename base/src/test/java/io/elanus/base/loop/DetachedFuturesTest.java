package io.elanus.base.loop;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.slf4j.LoggerFactory;

/// Tests which failures are logged at the end of a chain of futures.
class DetachedFuturesTest {
  private final Logger logger = (Logger) LoggerFactory.getLogger(Futures.class);
  private final ListAppender<ILoggingEvent> events = new ListAppender<>();

  @BeforeEach
  void captureLog() {
    events.start();
    logger.addAppender(events);
    logger.setAdditive(false);
    logger.setLevel(Level.DEBUG);
  }

  @AfterEach
  void releaseLog() {
    logger.detachAppender(events);
    logger.setAdditive(true);
  }

  private List<String> logged() {
    return events.list.stream()
        .map(event -> event + ": " + event.getThrowableProxy().getMessage())
        .toList();
  }

  private static void throwBug() {
    throw new IllegalStateException("bug");
  }

  @Test
  void detachedWorkLogsOnlyItsFailure() {
    CompletableFuture<Void> work = new CompletableFuture<>();
    Futures.detach("succeeding", Futures.done());
    Futures.detach("storing", work.thenRun(() -> {}));
    assertThat(logged()).isEmpty();

    work.completeExceptionally(new IllegalStateException("broken"));

    assertThat(logged()).containsExactly("[WARN] storing failed: broken");
  }

  @Test
  void cancellationAndShutdownOfDetachedWorkAreNoWarnings() {
    Futures.detach("a", CompletableFuture.failedFuture(new CancellationException()));
    Futures.detach(
        "b", CompletableFuture.failedFuture(DbException.of(ErrorCode.SERVICE_UNAVAILABLE)));

    assertThat(events.list)
        .extracting(ILoggingEvent::getLevel)
        .containsExactly(Level.DEBUG, Level.DEBUG);
  }

  @Test
  void failureThatACallbackHandlesIsNotLogged() {
    Throwable failure = new IllegalStateException();
    CompletableFuture<String> failed = CompletableFuture.failedFuture(failure);
    List<Throwable> received = new ArrayList<>();

    Futures.onComplete(failed, (_, thrown) -> received.add(thrown));
    Futures.onComplete(failed, (_, thrown) -> received.add(thrown), Runnable::run);
    Futures.onSuccess(failed, _ -> throwBug());

    assertThat(received).containsExactly(failure, failure);
    assertThat(logged()).isEmpty();
  }

  @Test
  void exceptionOfACallbackIsLoggedEvenAfterAFailure() {
    CompletableFuture<String> failed = CompletableFuture.failedFuture(new CancellationException());

    Futures.onComplete(failed, (_, _) -> throwBug());
    Futures.onComplete(failed, (_, _) -> throwBug(), Runnable::run);
    Futures.onSuccess(Futures.done(), _ -> throwBug());

    assertThat(logged()).hasSize(3).containsOnly("[WARN] the callback of a future failed: bug");
  }

  @Test
  void rejectedCallbackIsAWarningUnlessTheLoopIsClosed() {
    Loop full = new MailboxLoop("full", /* capacity= */ 0, Runnable::run, (_, _) -> {});
    Loop closed = new MailboxLoop("closed", /* capacity= */ 1, Runnable::run, (_, _) -> {});
    closed.close();

    Futures.onComplete(Futures.done(), (_, _) -> {}, full);
    Futures.onComplete(Futures.done(), (_, _) -> {}, closed);

    assertThat(events.list)
        .extracting(ILoggingEvent::getLevel)
        .containsExactly(Level.WARN, Level.DEBUG);
  }

  /// A simulation is repeatable only as long as callbacks keep their order.
  @Test
  void callbacksRunInTheOrderOfStages() {
    List<Integer> stageOrder = new ArrayList<>();
    List<Integer> callbackOrder = new ArrayList<>();
    CompletableFuture<Boolean> future = new CompletableFuture<>();
    List<CompletableFuture<?>> stages = new ArrayList<>();
    for (int number : List.of(1, 2, 3)) {
      stages.add(future.whenComplete((_, _) -> stageOrder.add(number)));
      Futures.onComplete(future, (_, _) -> callbackOrder.add(number));
    }

    future.complete(true);

    assertThat(Futures.allOf(stages)).isCompleted();
    assertThat(callbackOrder).hasSize(3).isEqualTo(stageOrder);
  }
}
