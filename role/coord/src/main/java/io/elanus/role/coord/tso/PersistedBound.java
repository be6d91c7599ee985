package io.elanus.role.coord.tso;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Scheduler;
import io.elanus.base.time.ExponentialBackoff;
import io.elanus.role.coord.context.FencedStore;
import io.elanus.role.coord.context.Invariants;
import io.elanus.wire.status.WireStatus;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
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
  private final Invariants invariants;
  private final Scheduler scheduler;
  private final LongUnaryOperator boundFor;
  private final Object lock = new Object();
  private volatile long bound;

  /// The predecessor's bound, or the maximum until it is known.
  private volatile long loaded = Long.MAX_VALUE;

  /// The waiters, by the bound that they need.
  @GuardedBy("lock")
  private final TreeMap<Long, CompletableFuture<Void>> waiting = new TreeMap<>();

  @GuardedBy("lock")
  private boolean writing;

  /// Fails with the next failed write of a lasting fault, and never completes normally.
  @GuardedBy("lock")
  private CompletableFuture<Void> nextFailure = new CompletableFuture<>();

  /// Creates a bound. `boundFor` adds headroom: it maps the required bound to the one to persist.
  PersistedBound(String key, FencedStore store, Scheduler scheduler, LongUnaryOperator boundFor) {
    this.key = key;
    this.store = store;
    this.invariants = store.invariants();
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
                .orElse(0L))
        .thenApply(stored -> loaded = stored);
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

  /// Writes until an attempt succeeds. Must only be called if there are waiters.
  private void write() {
    Futures.detach(
        "extending an allocation bound",
        scheduler.retry(this::tryWrite, this::onWriteFailed).thenAccept(this::onWritten));
  }

  /// Persists and returns a bound that satisfies all current waiters, plus headroom.
  private CompletableFuture<Long> tryWrite() {
    long target;
    synchronized (lock) {
      target = Math.max(waiting.lastKey(), boundFor.applyAsLong(waiting.lastKey()));
    }
    // The write is unconditional. A lower value would make a successor allocate again what has
    // been allocated, which nothing could detect later (rule T-02).
    long stored = Math.max(bound, loaded);
    invariants.check(target > stored, "the bound %s would go from %d to %d", key, stored, target);
    return store
        .put(key, Long.toString(target).getBytes(StandardCharsets.UTF_8))
        .thenApply(_ -> target);
  }

  private void onWritten(long target) {
    Map<Long, CompletableFuture<Void>> reached;
    boolean more;
    synchronized (lock) {
      bound = target;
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

  private @Nullable Duration onWriteFailed(Throwable cause, int retries) {
    if (store.isDeposed()) {
      abandon(
          DbException.withMessageSuffix(ErrorCode.SERVICE_NOT_READY, "coordinator deposed")
              .causedBy(cause));
      return null;
    }
    if (retries >= PATIENT_RETRIES) {
      CompletableFuture<Void> impatient;
      synchronized (lock) {
        impatient = nextFailure;
        nextFailure = new CompletableFuture<>();
      }
      impatient.completeExceptionally(WireStatus.classify(cause).asRetriable());
    }
    log.atWarn()
        .addKeyValue("key", key)
        .setCause(cause)
        .log("failed to persist allocation bound, retrying");
    return BACKOFF.delay(retries);
  }

  private void abandon(DbException error) {
    List<CompletableFuture<Void>> abandoned;
    synchronized (lock) {
      abandoned = List.copyOf(waiting.values());
      waiting.clear();
      writing = false;
    }
    abandoned.forEach(future -> future.completeExceptionally(error));
  }
}
