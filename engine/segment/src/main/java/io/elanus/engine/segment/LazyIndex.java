package io.elanus.engine.segment;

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
  private final Consumer<DbException> damaged;
  private volatile boolean tried;
  private volatile @Nullable T index;

  /// `damaged` hears why the index can't be read, once.
  public LazyIndex(Supplier<T> opener, Consumer<DbException> damaged) {
    this.opener = opener;
    this.damaged = damaged;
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
    if (!tried) {
      synchronized (lock) {
        if (!tried) {
          try (var _ = WorkScope.detached()) {
            index = opener.get();
          } catch (DbException e) {
            damaged.accept(e);
          }
          tried = true;
        }
      }
    }
    return index;
  }

  /// The index if it is open; null else.
  @Nullable T opened() {
    return index;
  }
}
