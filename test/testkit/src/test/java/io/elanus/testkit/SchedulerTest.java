package io.elanus.testkit;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Loop;
import io.elanus.base.loop.Scheduler;
import io.elanus.base.time.Deadline;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;

/// Tests [Scheduler] under a manual clock. It lives here because it needs [TestThreads].
class SchedulerTest {
  private static final Duration SECOND = Duration.ofSeconds(1);

  private final TestThreads threads = new TestThreads();
  private final Loop loop = threads.loop("narrow", 1);
  private final Scheduler scheduler = Scheduler.onLoop(threads, loop);
  private final RuntimeException failure = new IllegalStateException();
  private final List<Boolean> attemptsOnLoop = new ArrayList<>();

  private CompletableFuture<String> fail() {
    attemptsOnLoop.add(loop.isCurrent());
    throw failure;
  }

  @Test
  void dueTaskWaitsWhileMailboxIsFull() {
    CompletableFuture<Void> due = scheduler.delay(Duration.ZERO);
    loop.execute(() -> {});

    assertThat(threads.manualTimers().fireNext()).isTrue();
    threads.advance(SECOND);

    assertThat(due).isCompleted();
  }

  @Test
  void dueTaskIsDiscardedAfterLoopIsClosed() {
    CompletableFuture<Void> due = scheduler.delay(SECOND);
    loop.close();

    threads.advance(SECOND.multipliedBy(2));

    assertThat(due).isNotDone();
  }

  @Test
  void deadlineFailsResultButNotWork() {
    CompletableFuture<String> work = new CompletableFuture<>();
    var bounded = scheduler.withDeadline(Deadline.after(threads.clock(), SECOND), work);

    threads.advance(SECOND);

    assertThat(((DbException) bounded.exceptionNow()).code())
        .isEqualTo(ErrorCode.DEADLINE_EXCEEDED);
    assertThat(work).isNotDone();
  }

  @Test
  void timeoutMirrorsWorkThatCompletesInTime() {
    CompletableFuture<String> work = new CompletableFuture<>();
    var bounded = scheduler.withTimeout(SECOND, work, () -> DbException.of(ErrorCode.CANCELED));

    work.complete("done");

    assertThat(bounded).isCompletedWithValue("done");
  }

  @Test
  void pollEndsWhenConditionHoldsOrCallerGivesUp() {
    AtomicBoolean flag = new AtomicBoolean();
    var met = scheduler.poll(SECOND, flag::get, flag::get);
    var abandoned = scheduler.poll(SECOND, () -> false, flag::get);
    threads.advance(SECOND.multipliedBy(3));
    assertThat(met).isNotDone();
    assertThat(abandoned).isNotDone();

    flag.set(true);
    threads.advance(SECOND.multipliedBy(2));

    assertThat(met).isCompletedWithValue(true);
    assertThat(abandoned).isCompletedWithValue(false);
  }

  @Test
  void retriesOnLoopUntilAttemptSucceeds() {
    CompletableFuture<String> result =
        scheduler.retry(
            () -> attemptsOnLoop.size() < 2 ? fail() : CompletableFuture.completedFuture("done"),
            (_, retries) -> SECOND.multipliedBy(retries + 1));

    threads.advance(SECOND.multipliedBy(2));
    assertThat(result).isNotDone();
    threads.advance(SECOND);

    assertThat(result).isCompletedWithValue("done");
    assertThat(attemptsOnLoop).containsExactly(false, true);
  }

  @Test
  void policyGivesUpWithCauseOrWithItsOwnException() {
    DbException own = DbException.of(ErrorCode.CANCELED);

    assertThat(scheduler.retry(this::fail, (_, _) -> null).exceptionNow()).isSameAs(failure);
    var replaced =
        scheduler.retry(
            this::fail,
            (_, _) -> {
              throw own;
            });
    assertThat(replaced.exceptionNow()).isSameAs(own);
  }

  @Test
  void wakeUpEndsOnlyOneDelay() {
    scheduler.retry(this::fail, (_, _) -> SECOND, Runnable::run);

    threads.advance(SECOND.dividedBy(2));
    assertThat(attemptsOnLoop).hasSize(2);
    threads.advance(SECOND);
    assertThat(attemptsOnLoop).hasSize(3);
  }

  @Test
  void retryWhileHandlesOutcomesOnLoop() {
    CompletableFuture<String> first = new CompletableFuture<>();
    var attempts = List.of(first, CompletableFuture.completedFuture("done")).iterator();
    List<Boolean> onLoop = new ArrayList<>();
    scheduler
        .retryWhile(
            () -> true,
            attempts::next,
            (_, _) -> {
              onLoop.add(loop.isCurrent());
              return SECOND;
            })
        .thenRun(() -> onLoop.add(loop.isCurrent()));

    first.completeExceptionally(failure);
    threads.advance(SECOND.multipliedBy(2));

    assertThat(onLoop).containsExactly(true, true);
  }

  @Test
  void retryWhileMakesNoAttemptOnceUnwanted() {
    AtomicBoolean wanted = new AtomicBoolean(true);
    var result =
        scheduler.retryWhile(
            wanted::get,
            this::fail,
            (_, _) -> {
              wanted.set(false);
              return SECOND;
            });

    threads.advance(SECOND.multipliedBy(5));

    assertThat(attemptsOnLoop).hasSize(1);
    assertThat(result).isNotDone();
  }

  @Test
  void retryWhileDiscardsUnwantedOutcome() {
    AtomicBoolean wanted = new AtomicBoolean(true);
    CompletableFuture<String> attempt = new CompletableFuture<>();
    var result = scheduler.retryWhile(wanted::get, () -> attempt, (_, _) -> SECOND);

    wanted.set(false);
    attempt.complete("late");
    threads.advance(SECOND);

    assertThat(result).isNotDone();
  }
}
