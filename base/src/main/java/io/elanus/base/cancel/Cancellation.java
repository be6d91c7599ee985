package io.elanus.base.cancel;

import io.elanus.base.error.DbException;
import io.elanus.base.error.Invariant;
import java.util.LinkedHashSet;
import java.util.Objects;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// Signals that the result of a request or task is no longer needed: its deadline passed, its
/// client disconnected or its collection was dropped.
///
/// Thread-safe. Polling costs one volatile read.
public final class Cancellation {
  /// A shared instance that is never cancelled and retains no listeners.
  public static final Cancellation NONE = new Cancellation();

  /// A registered listener.
  public interface Registration extends AutoCloseable {
    /// Removes the listener. Idempotent.
    @Override
    void close();
  }

  private volatile @Nullable DbException reason;
  private @Nullable Set<Runnable> listeners;

  /// Cancels the work and runs the listeners on the calling thread. Only the first call has an
  /// effect.
  ///
  /// @param reason the error with which the work fails
  public void cancel(DbException reason) {
    Invariant.check(!equals(NONE), "Cancellation.NONE cannot be cancelled");
    Set<Runnable> registered;
    synchronized (this) {
      if (this.reason != null) {
        return;
      }
      this.reason = reason;
      registered = listeners;
      listeners = null;
    }
    if (registered != null) {
      registered.forEach(Runnable::run);
    }
  }

  public boolean isCancelled() {
    return reason != null;
  }

  /// Returns the reason of the cancellation, or null if there was none.
  public @Nullable DbException reason() {
    return reason;
  }

  /// Throws the reason if the work was cancelled.
  public void check() {
    DbException cancelled = reason;
    if (cancelled != null) {
      throw cancelled;
    }
  }

  /// Passes the reason to `listener` on cancellation, immediately if that has already happened. The
  /// listener runs on an arbitrary thread and must neither block nor throw.
  public Registration onCancel(Consumer<DbException> listener) {
    if (equals(NONE)) {
      return () -> {};
    }
    Runnable entry = () -> listener.accept(Objects.requireNonNull(reason));
    synchronized (this) {
      if (reason == null) {
        if (listeners == null) {
          listeners = new LinkedHashSet<>();
        }
        listeners.add(entry);
        return () -> remove(entry);
      }
    }
    entry.run();
    return () -> {};
  }

  private synchronized void remove(Runnable entry) {
    if (listeners != null) {
      listeners.remove(entry);
    }
  }
}
