package io.elanus.engine.segment.sealed;

import io.elanus.base.error.DbException;
import io.elanus.base.work.WorkScope;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// An index that is opened on first use. An index that fails to open is treated as absent, so reads
/// fall back to a scan.
///
/// Thread-safe: opened once under `lock`, and immutable afterwards.
public final class LazyIndex<T> {
  private final Object lock = new Object();
  private final Supplier<T> opener;
  private final Consumer<DbException> onFailure;
  private volatile boolean attempted;
  private volatile @Nullable T index;

  /// Creates an unopened index. `onFailure` is called at most once, with the error of `opener`.
  public LazyIndex(Supplier<T> opener, Consumer<DbException> onFailure) {
    this.opener = opener;
    this.onFailure = onFailure;
  }

  /// Wraps an index that is already open.
  public static <T> LazyIndex<T> of(T index) {
    LazyIndex<T> open = new LazyIndex<>(() -> index, e -> {});
    open.get();
    return open;
  }

  /// Returns the index, or null if it is unreadable. The first call blocks while it reads the whole
  /// index.
  public @Nullable T get() {
    if (!attempted) {
      synchronized (lock) {
        if (!attempted) {
          // The index is shared, so it must not fail with the request that first needs it.
          try (var _ = WorkScope.detached()) {
            index = opener.get();
          } catch (DbException e) {
            onFailure.accept(e);
          }
          attempted = true;
        }
      }
    }
    return index;
  }

  /// Returns the index if it is already open, otherwise null.
  @Nullable T getIfOpen() {
    return index;
  }
}
