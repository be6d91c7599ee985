package io.elanus.engine.segment.sealed;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.work.WorkScope;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// An index that is opened on first use. An index that fails to open or is discarded is treated as
/// absent, so reads fall back to a scan.
///
/// Thread-safe: opened and discarded under `lock`.
public final class LazyIndex<T> {
  private final ReentrantLock lock = new ReentrantLock();
  private final Supplier<T> opener;
  private final Consumer<DbException> onFailure;
  private volatile boolean attempted;
  private volatile @Nullable T index;

  /// Creates an unopened index. `onFailure` is called at most once, with the error of `opener` or
  /// of [#discard].
  public LazyIndex(Supplier<T> opener, Consumer<DbException> onFailure) {
    this.opener = opener;
    this.onFailure = onFailure;
  }

  /// Wraps an index that is already open, and may be discarded.
  public static <T> LazyIndex<T> of(T index, Consumer<DbException> onFailure) {
    LazyIndex<T> open = new LazyIndex<>(() -> index, onFailure);
    open.get();
    return open;
  }

  /// Returns the index, or null if it is unreadable. The first call blocks while it opens the
  /// index. If it fails with IO_FAILED or RATE_LIMIT, or is cancelled while it waits for the object
  /// store, which says nothing about the index, the next one tries again.
  public @Nullable T get() {
    if (!attempted) {
      WorkScope.lock(lock);
      try {
        if (!attempted) {
          open();
        }
      } finally {
        lock.unlock();
      }
    }
    return index;
  }

  private void open() {
    // The index is shared, so it must not fail with the request that first needs it.
    try (var _ = WorkScope.detached()) {
      index = opener.get();
    } catch (DbException e) {
      WorkScope.waitCancellation().check();
      if (e.code() == ErrorCode.IO_FAILED || e.code() == ErrorCode.RATE_LIMIT) {
        throw e;
      }
      onFailure.accept(e);
    }
    attempted = true;
  }

  /// Stops handing out an index that has turned out to be corrupt.
  public void discard(DbException error) {
    WorkScope.lock(lock);
    try {
      if (index != null || !attempted) {
        index = null;
        attempted = true;
        onFailure.accept(error);
      }
    } finally {
      lock.unlock();
    }
  }

  /// Returns the index if it is already open, otherwise null.
  @Nullable T getIfOpen() {
    return index;
  }
}
