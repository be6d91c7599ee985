package io.elanus.engine.storage.meta;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Tasks;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/// A bounded event queue for one [WatchListener], for use by [MetaStore] implementations. It
/// delivers events in order on the listener's executor and calls [WatchListener#onLost] on
/// overflow.
///
/// Thread-safe: guarded by `lock`, which is never held while the listener runs.
public final class WatchQueue implements AutoCloseable {
  /// Maximum number of undelivered events before the watch fails.
  static final int MAX_PENDING = 65_536;

  private final Executor executor;
  private final WatchListener listener;
  private final Object lock = new Object();

  @GuardedBy("lock")
  private List<WatchEvent> pending = new ArrayList<>();

  @GuardedBy("lock")
  private boolean scheduled;

  @GuardedBy("lock")
  private @Nullable DbException failure;

  @GuardedBy("lock")
  private boolean closed;

  public WatchQueue(Executor executor, WatchListener listener) {
    this.executor = executor;
    this.listener = listener;
  }

  /// Queues the events of complete transactions without running the listener, so the caller may
  /// hold a lock.
  ///
  /// @return whether the caller must call [#schedule]
  public boolean add(List<WatchEvent> events) {
    synchronized (lock) {
      if (closed) {
        return false;
      }
      if (failure != null) {
        return markScheduled(); // The failure may not have been delivered yet.
      }
      if (pending.size() + events.size() > MAX_PENDING && !pending.isEmpty()) {
        pending.clear();
        failure =
            DbException.withMessageSuffix(
                ErrorCode.SERVICE_UNAVAILABLE,
                "watch fell more than " + MAX_PENDING + " events behind");
      } else {
        pending.addAll(events);
      }
      return markScheduled();
    }
  }

  @GuardedBy("lock")
  private boolean markScheduled() {
    boolean needsScheduling = !scheduled;
    scheduled = true;
    return needsScheduling;
  }

  /// Queues the events of complete transactions and schedules their delivery.
  public void offer(List<WatchEvent> events) {
    if (add(events)) {
      schedule();
    }
  }

  /// Discards the pending events and reports the watch as lost.
  public void fail(DbException reason) {
    boolean needsScheduling;
    synchronized (lock) {
      if (closed || failure != null) {
        return;
      }
      pending.clear();
      failure = reason;
      needsScheduling = markScheduled();
    }
    if (needsScheduling) {
      schedule();
    }
  }

  /// Submits a delivery task to the listener's executor.
  public void schedule() {
    if (!Tasks.tryExecute(executor, this::deliver)) {
      // The executor is full or closed. The next event triggers another attempt.
      synchronized (lock) {
        scheduled = false;
      }
    }
  }

  private void deliver() {
    List<WatchEvent> events;
    DbException reason;
    synchronized (lock) {
      events = pending;
      pending = new ArrayList<>();
      scheduled = false;
      reason = failure;
      if (closed) {
        return;
      }
    }
    if (reason != null) {
      close();
      listener.onLost(reason);
    } else if (!events.isEmpty()) {
      listener.onEvents(List.copyOf(events));
    }
  }

  /// Discards the pending events. A delivery in progress may still complete.
  @Override
  public void close() {
    synchronized (lock) {
      closed = true;
      pending.clear();
    }
  }
}
