package io.elanus.base.work;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.SystemThreads;
import io.elanus.base.memory.DiskWait;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/// Tests fairness between keys, cancellation and task failures on real threads.
class FairPoolTest {
  private static final Duration TIMEOUT = Duration.ofSeconds(30);

  private final CompletableFuture<Throwable> fault = new CompletableFuture<>();
  private final SystemThreads threads = new SystemThreads("test", (_, e) -> fault.complete(e));
  private final FairPool pool = new FairPool(threads, "pool", /* size= */ 1, /* queueBound= */ 3);
  private final CompletableFuture<Boolean> end = new CompletableFuture<>();

  @AfterEach
  void close() {
    end.complete(true);
    threads.close();
  }

  /// Submits a task that blocks until `end` completes.
  private void occupy(Object key) {
    pool.execute(FairKey.of(key), Cancellation.NONE, end::join);
  }

  private CompletableFuture<Boolean> submit(Object key, Cancellation cancellation) {
    CompletableFuture<Boolean> ran = new CompletableFuture<>();
    pool.execute(FairKey.of(key), cancellation, () -> ran.complete(true));
    return ran;
  }

  @Test
  void saturatedKeyDoesNotBlockOtherKeys() {
    for (int i = 0; i < 4; i++) {
      occupy("heavy");
    }
    assertThatThrownBy(() -> occupy("heavy")).isInstanceOf(RejectedExecutionException.class);

    for (int i = 0; i < 100; i++) {
      assertThat(submit("light", Cancellation.NONE)).succeedsWithin(TIMEOUT);
    }
    assertThat(pool.queued()).isEqualTo(3);
  }

  @Test
  void saturatedPrincipalDoesNotBlockAnotherOfItsUser() {
    for (int i = 0; i < 3; i++) {
      pool.execute(FairKey.of("app", "c", "noisy"), Cancellation.NONE, end::join);
    }
    CompletableFuture<Boolean> ran = new CompletableFuture<>();

    pool.execute(FairKey.of("app", "c", "quiet"), Cancellation.NONE, () -> ran.complete(true));

    assertThat(ran).succeedsWithin(TIMEOUT);
    assertThat(pool.queued()).isEqualTo(2);
  }

  @Test
  void meterGetsTheCpuTimeOfATaskThatFails() {
    CompletableFuture<Long> charged = new CompletableFuture<>();
    pool.metered((key, nanos) -> charged.complete(key.lane().equals("busy") ? nanos : 0))
        .execute(
            FairKey.of("busy"),
            Cancellation.NONE,
            () -> {
              long endNanos = threads.cpuNanos() + 1_000_000;
              while (threads.cpuNanos() < endNanos) {
                Thread.onSpinWait();
              }
              throw new IllegalStateException("failed after its work");
            });

    assertThat(charged).succeedsWithin(TIMEOUT).matches(nanos -> nanos >= 1_000_000);
  }

  @Test
  void runsOtherTasksOnlyWhileOneWaitsForTheDisk() {
    CompletableFuture<Boolean> miss = new CompletableFuture<>();
    CompletableFuture<Boolean> read = new CompletableFuture<>();
    CompletableFuture<Boolean> resumed = new CompletableFuture<>();
    pool.execute(
        FairKey.of("a"),
        Cancellation.NONE,
        () -> {
          miss.join();
          DiskWait.run(read::join);
          resumed.complete(true);
          end.join();
        });
    CompletableFuture<Boolean> queuedBefore = submit("a", Cancellation.NONE);
    assertThat(pool.queued()).isOne();

    miss.complete(true);
    assertThat(queuedBefore).succeedsWithin(TIMEOUT);
    assertThat(submit("a", Cancellation.NONE)).succeedsWithin(TIMEOUT);

    read.complete(true);
    assertThat(resumed).succeedsWithin(TIMEOUT);
    CompletableFuture<Boolean> queuedAfter = submit("a", Cancellation.NONE);
    assertThat(pool.queued()).isOne();
    end.complete(true);
    assertThat(queuedAfter).succeedsWithin(TIMEOUT);
  }

  @Test
  void servesKeysRoundRobinWithoutSpareThreads() {
    CompletableFuture<Boolean> gate = new CompletableFuture<>();
    pool.execute(FairKey.of("gate"), Cancellation.NONE, gate::join);
    for (int key = 0; key < FairPool.SPARE_THREADS; key++) {
      occupy(key);
    }
    List<String> order = new ArrayList<>();
    for (String key : List.of("a", "a", "a", "b", "b")) {
      pool.execute(FairKey.of(key), Cancellation.NONE, () -> order.add(key));
    }
    CompletableFuture<Boolean> last = submit("b", Cancellation.NONE);

    gate.complete(true);

    assertThat(last).succeedsWithin(TIMEOUT);
    assertThat(order).containsExactly("a", "b", "a", "b", "a");
  }

  @Test
  void tenantWithManyLanesLeavesSpareThreadsToOthers() {
    int lanes = 2 * FairPool.SPARE_THREADS;
    for (int lane = 0; lane < lanes; lane++) {
      pool.execute(FairKey.of("ann", lane), Cancellation.NONE, end::join);
    }

    assertThat(pool.queued()).isEqualTo(lanes - 1 - FairPool.SPARES_PER_TENANT);
    assertThat(submit("bob", Cancellation.NONE)).succeedsWithin(TIMEOUT);
  }

  @Test
  void cancelledTaskLeavesTheQueueImmediately() {
    occupy("a");
    Cancellation cancellation = new Cancellation();
    CompletableFuture<Boolean> ran = submit("a", cancellation);
    assertThat(ran).isNotDone();

    cancellation.cancel(DbException.of(ErrorCode.CANCELED));

    assertThat(ran).isDone();
    assertThat(pool.queued()).isZero();
  }

  @Test
  void runsNextTaskAfterFailure() {
    pool.execute(
        FairKey.of("a"),
        Cancellation.NONE,
        () -> {
          end.join();
          throw new IllegalStateException("broken");
        });
    CompletableFuture<Boolean> next = submit("a", Cancellation.NONE);

    end.complete(true);

    assertThat(next).succeedsWithin(TIMEOUT);
    assertThat(fault).succeedsWithin(TIMEOUT);
  }
}
