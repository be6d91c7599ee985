package io.elanus.base.fs;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.time.Clock;
import io.elanus.base.time.Deadline;
import java.nio.channels.ClosedChannelException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// Derives the health of a store from the outcome and duration of its I/O operations.
///
/// A store becomes unhealthy when an operation has been running for six seconds, or when two fail
/// within five seconds. It recovers after five seconds without a failed or slow operation, so that
/// a disk that is close to either limit does not change its state with every operation.
///
/// Thread-safe. No lock is held during an operation.
public final class StoreHealth {
  private static final Duration STALL_THRESHOLD = Duration.ofSeconds(6);
  private static final Duration SLOW_THRESHOLD = Duration.ofSeconds(2);
  private static final Duration QUIET_PERIOD = Duration.ofSeconds(5);

  /// A blocking operation on the store.
  @FunctionalInterface
  public interface Operation<E extends Exception> {
    void run() throws E;
  }

  private final String name;
  private final Clock clock;
  private final CompletableFuture<Throwable> permanentFailure = new CompletableFuture<>();

  /// The start times of the running operations, oldest first.
  @GuardedBy("this")
  private final ArrayDeque<Long> startNanos = new ArrayDeque<>();

  /// The end of the quiet period that the last failed or slow operation has started.
  @GuardedBy("this")
  private @Nullable Deadline quietAt;

  @GuardedBy("this")
  private @Nullable String problem;

  /// Creates the state of a healthy store.
  ///
  /// @param name the subject of messages, such as `the WAL`
  public StoreHealth(String name, Clock clock) {
    this.name = name;
    this.clock = clock;
  }

  /// Runs `operation` on the calling thread and records its outcome.
  public <E extends Exception> void observe(Operation<E> operation) throws E {
    Long start = begin();
    try {
      operation.run();
    } catch (Exception e) {
      if (!(e instanceof ClosedChannelException)) {
        recordFailure(e);
      }
      throw e;
    } finally {
      end(start);
    }
  }

  private synchronized Long begin() {
    startNanos.add(clock.nanoTime());
    return startNanos.getLast();
  }

  private synchronized void end(Long start) {
    startNanos.remove(start);
  }

  private synchronized void recordFailure(Exception cause) {
    if (!isQuiet()) {
      problem = name + " fails: " + describe(cause);
    }
    quietAt = Deadline.after(clock, QUIET_PERIOD);
  }

  @GuardedBy("this")
  private boolean isQuiet() {
    return quietAt == null || quietAt.hasPassed(clock);
  }

  /// The message of some I/O exceptions is only a path, so their type is included.
  private static String describe(Throwable cause) {
    return cause instanceof RuntimeException
        ? Objects.requireNonNullElse(cause.getMessage(), cause.toString())
        : cause.toString();
  }

  /// Returns why the store is unhealthy, without blocking. This method is what detects a stall, so
  /// the owner calls it at least once per second.
  public synchronized Optional<String> problem() {
    if (permanentFailure.isDone()) {
      return Optional.of(name + " has failed: " + describe(permanentFailure.join()));
    }
    Duration age =
        Duration.ofNanos(startNanos.isEmpty() ? 0 : clock.nanoTime() - startNanos.getFirst());
    if (age.compareTo(problem == null ? STALL_THRESHOLD : SLOW_THRESHOLD) >= 0) {
      problem = name + " is stalled: I/O has not completed for " + age.toSeconds() + " s";
      quietAt = Deadline.after(clock, QUIET_PERIOD);
    } else if (isQuiet()) {
      problem = null;
    }
    return Optional.ofNullable(problem);
  }

  /// Reports that the store has given up and will never accept a write again.
  public void failPermanently(Throwable cause) {
    permanentFailure.complete(cause);
  }

  /// Returns a future that completes with the argument of [#failPermanently].
  public CompletableFuture<Throwable> permanentFailure() {
    return permanentFailure.copy();
  }

  @Override
  public String toString() {
    return name;
  }
}
