package io.elanus.engine.storage.meta;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import org.jspecify.annotations.Nullable;

/// What waits for one [WatchListener]: events in order, handed over on its executor, one call at a
/// time. A listener that falls too far behind is told that it lost some.
///
/// Thread-safe: guarded by `lock`; the listener is called outside of it.
public final class WatchQueue implements AutoCloseable {
  /// Events that may wait before the listener is told that it lost some.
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

  /// Adds the events of whole transactions; true when [#schedule] has to be called.
  public boolean add(List<WatchEvent> events) {
    synchronized (lock) {
      if (closed) {
        return false;
      }
      if (failure != null) {
        return markScheduled(); // The listener may not have heard of it yet.
      }
      if (pending.size() + events.size() > MAX_PENDING && !pending.isEmpty()) {
        pending.clear();
        failure =
            DbException.described(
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

  /// Adds the events of whole transactions and has them delivered.
  public void offer(List<WatchEvent> events) {
    if (add(events)) {
      schedule();
    }
  }

  /// Nothing more will come: tells the listener, instead of what still waits.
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

  public void schedule() {
    try {
      executor.execute(this::deliver);
    } catch (RejectedExecutionException e) {
      // The listener's mailbox is full or closed: what waits is tried again with the next event.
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

  /// Drops what waits; a delivery under way may still end.
  @Override
  public void close() {
    synchronized (lock) {
      closed = true;
      pending.clear();
    }
  }
}
