package io.elanus.role.coord.tso;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Scheduler;
import io.elanus.base.time.ExponentialBackoff;
import io.elanus.role.coord.context.FencedStore;
import io.elanus.wire.status.WireStatus;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongUnaryOperator;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// A durable, exclusive upper bound for an allocator, stored as a decimal string. Only values below
/// it are allocated, so a restart can safely continue from the bound.
///
/// At most one write is in flight, shared by all waiters. A failed write is retried until it
/// succeeds or the coordinator is deposed.
///
/// Thread-safe: `bound` is volatile and monotonic; all other state is guarded by `lock`.
final class PersistedBound {
  private static final Logger log = LoggerFactory.getLogger(PersistedBound.class);
  static final ExponentialBackoff BACKOFF =
      new ExponentialBackoff(Duration.ofMillis(10), Duration.ofSeconds(1));

  /// A fault that outlasts this many retries, about two seconds, is reported to impatient waiters.
  private static final int PATIENT_RETRIES = 8;

  private final String key;
  private final FencedStore store;
  private final Scheduler scheduler;
  private final LongUnaryOperator boundFor;
  private final Object lock = new Object();
  private volatile long bound;

  /// The waiters, by the bound that they need.
  @GuardedBy("lock")
  private final TreeMap<Long, CompletableFuture<Void>> waiting = new TreeMap<>();

  @GuardedBy("lock")
  private boolean writing;

  @GuardedBy("lock")
  private int failures;

  /// Fails with the next failed write of a lasting fault, and never completes normally.
  @GuardedBy("lock")
  private CompletableFuture<Void> nextFailure = new CompletableFuture<>();

  /// Creates a bound. `boundFor` adds headroom: it maps the required bound to the one to persist.
  PersistedBound(String key, FencedStore store, Scheduler scheduler, LongUnaryOperator boundFor) {
    this.key = key;
    this.store = store;
    this.scheduler = scheduler;
    this.boundFor = boundFor;
  }

  /// Reads the bound that the previous coordinator persisted, or 0 if there is none.
  CompletableFuture<Long> load() {
    return store
        .get(key)
        .thenApply(entry ->
            entry
                .map(kv -> Long.parseLong(new String(kv.value(), StandardCharsets.UTF_8)))
                .orElse(0L));
  }

  /// Returns the current durable bound.
  long bound() {
    return bound;
  }

  /// Raises the bound to at least `needed`. Fails with SERVICE_NOT_READY if the coordinator is
  /// deposed.
  CompletableFuture<Void> extend(long needed) {
    CompletableFuture<Void> future;
    boolean start;
    synchronized (lock) {
      if (bound >= needed) {
        return CompletableFuture.completedFuture(null);
      }
      future = waiting.computeIfAbsent(needed, _ -> new CompletableFuture<>());
      start = !writing;
      writing = true;
    }
    if (start) {
      write();
    }
    return future;
  }

  /// Like [#extend], but also fails with the store's error, as retriable, during a lasting fault.
  /// It waits for the next attempt first, which paces callers that retry at once.
  CompletableFuture<?> extendOrFail(long needed) {
    CompletableFuture<Void> extended = extend(needed);
    synchronized (lock) {
      return CompletableFuture.anyOf(extended, nextFailure);
    }
  }

  /// Persists a bound that satisfies all current waiters, plus headroom.
  private void write() {
    long target;
    synchronized (lock) {
      if (waiting.isEmpty()) {
        writing = false;
        return;
      }
      target = Math.max(waiting.lastKey(), boundFor.applyAsLong(waiting.lastKey()));
    }
    store
        .put(key, Long.toString(target).getBytes(StandardCharsets.UTF_8))
        .whenComplete((_, failure) -> onWritten(target, failure));
  }

  private void onWritten(long target, @Nullable Throwable failure) {
    if (failure != null) {
      onWriteFailed(Futures.unwrap(failure));
      return;
    }
    Map<Long, CompletableFuture<Void>> reached;
    boolean more;
    synchronized (lock) {
      bound = target;
      failures = 0;
      Map<Long, CompletableFuture<Void>> head = waiting.headMap(target, true);
      reached = new TreeMap<>(head);
      head.clear();
      more = !waiting.isEmpty();
      writing = more;
    }
    reached.values().forEach(future -> future.complete(null));
    if (more) {
      write();
    }
  }

  private void onWriteFailed(Throwable cause) {
    Map<Long, CompletableFuture<Void>> abandoned = new TreeMap<>();
    int attempt;
    CompletableFuture<Void> impatient = null;
    synchronized (lock) {
      attempt = failures++;
      if (store.isDeposed()) {
        abandoned.putAll(waiting);
        waiting.clear();
        writing = false;
      } else if (attempt >= PATIENT_RETRIES) {
        impatient = nextFailure;
        nextFailure = new CompletableFuture<>();
      }
    }
    if (impatient != null) {
      impatient.completeExceptionally(WireStatus.classify(cause).asRetriable());
    }
    DbException deposed =
        DbException.withMessageSuffix(ErrorCode.SERVICE_NOT_READY, "coordinator deposed")
            .causedBy(cause);
    abandoned.values().forEach(future -> future.completeExceptionally(deposed));
    if (abandoned.isEmpty()) {
      log.atWarn()
          .addKeyValue("key", key)
          .setCause(cause)
          .log("failed to persist allocation bound, retrying");
      scheduler.schedule(BACKOFF.delay(attempt), this::write);
    }
  }
}
