package io.elanus.engine.segment.sealed;

import io.elanus.base.error.DbException;
import io.elanus.base.work.WorkScope;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// An index that is opened by its first use. One that can't be read counts as not there: reads then
/// do without it.
///
/// Thread-safe: opened under `lock` once, then immutable.
public final class LazyIndex<T> {
  private final Object lock = new Object();
  private final Supplier<T> opener;
  private final Consumer<DbException> onFailure;
  private volatile boolean attempted;
  private volatile @Nullable T index;

  /// `onFailure` hears why the index can't be read, once.
  public LazyIndex(Supplier<T> opener, Consumer<DbException> onFailure) {
    this.opener = opener;
    this.onFailure = onFailure;
  }

  /// One that is open.
  public static <T> LazyIndex<T> of(T index) {
    LazyIndex<T> open = new LazyIndex<>(() -> index, e -> {});
    open.get();
    return open;
  }

  /// Opens the index if that hasn't been tried yet, which reads all of it. Null when it can't be
  /// read.
  public @Nullable T get() {
    if (!attempted) {
      synchronized (lock) {
        if (!attempted) {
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

  /// The index if it is open; null else.
  @Nullable T getIfOpen() {
    return index;
  }
}
