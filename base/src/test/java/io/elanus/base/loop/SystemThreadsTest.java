package io.elanus.base.loop;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.time.Timers;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;

/// Tests event loops and timers on real threads.
@Timeout(300)
class SystemThreadsTest {
  private final AtomicReference<Throwable> fault = new AtomicReference<>();
  private final SystemThreads threads =
      new SystemThreads("test", (component, thrown) -> fault.set(thrown));

  @AfterEach
  void close() {
    threads.close();
  }

  @Test
  void loopRunsTasksOneAtATimeInOrder() throws Exception {
    Loop loop = threads.loop("a", 100_000);
    List<Integer> seen = new ArrayList<>();
    AtomicInteger running = new AtomicInteger();
    CompletableFuture<Integer> maxConcurrency = new CompletableFuture<>();
    AtomicInteger max = new AtomicInteger();
    for (int i = 0; i < 5_000; i++) {
      int number = i;
      loop.execute(() -> {
        max.accumulateAndGet(running.incrementAndGet(), Math::max);
        seen.add(number);
        running.decrementAndGet();
      });
    }
    loop.execute(() -> maxConcurrency.complete(max.get()));

    assertThat(maxConcurrency.get()).isEqualTo(1);
    assertThat(seen).isSorted().hasSize(5_000);
  }

  @Test
  void reportsOnlyTheEventLoopsThatAreStuckInATask() throws Exception {
    Loop stuck = threads.loop("stuck", 1);
    Loop blocking = threads.blockingLoop("blocking", 1);
    threads.loop("idle", 1);
    CountDownLatch started = new CountDownLatch(2);
    CompletableFuture<Void> release = new CompletableFuture<>();
    for (Loop loop : List.of(stuck, blocking)) {
      loop.execute(() -> {
        started.countDown();
        release.join();
      });
    }
    started.await();

    List<String> running = threads.stalledLoops(Duration.ZERO);
    List<String> overdue = threads.stalledLoops(Duration.ofHours(1));
    release.complete(null);
    stuck.close();

    assertThat(running).containsExactly("stuck");
    assertThat(overdue).isEmpty();
  }

  /// A virtual thread that waits for a stalled disk would keep its carrier from all others.
  @Test
  void blockingTasksPreferPlatformThreadsButNeverWaitForOne() throws Exception {
    CountDownLatch release = new CountDownLatch(1);
    List<Boolean> isVirtual = new ArrayList<>();
    for (int i = 0; i < 150; i++) {
      CompletableFuture<Boolean> started = new CompletableFuture<>();
      Executor executor = i % 2 == 0 ? threads.blocking("a") : threads.blockingLoop("b", 1);
      executor.execute(() -> {
        started.complete(Thread.currentThread().isVirtual());
        try {
          release.await();
        } catch (InterruptedException e) {
          Thread.currentThread().interrupt();
        }
      });
      isVirtual.add(started.get());
    }
    release.countDown();

    assertThat(isVirtual.subList(0, 128)).containsOnly(false);
    assertThat(isVirtual.subList(128, 150)).containsOnly(true);
  }

  @Test
  void rejectsTaskWhenMailboxIsFull() {
    Loop loop = threads.loop("b", 2);
    CountDownLatch hold = new CountDownLatch(1);
    Runnable waiting =
        () -> {
          try {
            hold.await();
          } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
          }
        };
    loop.execute(waiting);
    loop.execute(() -> {});

    assertThatThrownBy(() -> loop.execute(() -> {})).isInstanceOf(RejectedExecutionException.class);
    hold.countDown();
  }

  @Test
  void closeDrainsMailbox() {
    Loop loop = threads.loop("c", 100);
    AtomicInteger ran = new AtomicInteger();
    for (int i = 0; i < 50; i++) {
      loop.execute(ran::incrementAndGet);
    }

    loop.close();

    assertThat(ran).hasValue(50);
    assertThatThrownBy(() -> loop.execute(() -> {})).isInstanceOf(RejectedExecutionException.class);
  }

  @Test
  void reportsTaskFailureAndContinues() throws Exception {
    Loop loop = threads.loop("d", 100);
    CompletableFuture<Boolean> after = new CompletableFuture<>();
    loop.execute(() -> {
      throw new IllegalStateException("bug");
    });
    loop.execute(() -> after.complete(true));

    assertThat(after.get()).isTrue();
    assertThat(fault.get()).hasMessage("bug");
  }

  @Test
  void cancelledTimerDoesNotRun() throws Exception {
    Loop loop = threads.loop("e", 100);
    AtomicInteger ran = new AtomicInteger();
    CompletableFuture<Boolean> later = new CompletableFuture<>();
    // On the timer's own thread, where the first timer cannot fire before it is cancelled.
    Timers timers = threads.timers();
    timers.after(
        Duration.ofMillis(1),
        Runnable::run,
        () -> {
          timers.after(Duration.ofMillis(1), loop, ran::incrementAndGet).cancel();
          timers.after(Duration.ofMillis(50), loop, () -> later.complete(true));
        });

    assertThat(later.get()).isTrue();
    assertThat(ran).hasValue(0);
  }

  @Test
  void ignoresTimerOfClosedLoop() throws Exception {
    Loop closedLoop = threads.loop("f", 100);
    Loop loop = threads.loop("g", 100);
    CompletableFuture<Boolean> later = new CompletableFuture<>();
    threads.timers().after(Duration.ofMillis(1), closedLoop, () -> {});
    closedLoop.close();
    threads.timers().after(Duration.ofMillis(50), loop, () -> later.complete(true));

    assertThat(later.get()).isTrue();
    assertThat(fault.get()).isNull();
  }

  @Test
  @EnabledOnOs(OS.LINUX)
  void backgroundThreadsHaveALowerPriorityAndDoNotPassItOn() throws Exception {
    int normal = niceness();
    int lower = Math.min(19, normal + SystemPriorities.BACKGROUND_NICENESS);
    WorkPool background = threads.backgroundPool("background", 2, 8);

    assertThat(nicenessOf(Runnable::run, background)).isEqualTo(lower);
    assertThat(nicenessOf(background, threads.backgroundPool("helper", 1, 8))).isEqualTo(lower);
    assertThat(nicenessOf(background, threads.pool("search", 1, 8))).isEqualTo(normal);
    assertThat(nicenessOf(background, threads.loop("loop", 8))).isEqualTo(normal);
  }

  @Test
  void backgroundThreadSeesARejection() {
    WorkPool closed = threads.pool("closed", 1, 8);
    closed.close();

    assertThat(
            CompletableFuture.runAsync(
                () -> closed.execute(() -> {}), threads.backgroundPool("background", 1, 8)))
        .failsWithin(Duration.ofMinutes(1))
        .withThrowableThat()
        .withCauseInstanceOf(RejectedExecutionException.class);
  }

  /// Returns the nice value of the thread that `executor` starts for a task from `submitter`.
  private static int nicenessOf(Executor submitter, Executor executor) throws Exception {
    CompletableFuture<Integer> result = new CompletableFuture<>();
    submitter.execute(() -> executor.execute(() -> result.complete(niceness())));
    return result.get();
  }

  private static int niceness() {
    try {
      String stat = Files.readString(Path.of("/proc/thread-self/stat"));
      return Integer.parseInt(stat.substring(stat.lastIndexOf(')') + 2).split(" ", -1)[16]);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
