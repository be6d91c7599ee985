package io.elanus.engine.storage.meta.embedded;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.engine.storage.meta.Watch;
import io.elanus.engine.storage.meta.WatchEvent;
import io.elanus.engine.storage.meta.WatchListener;
import io.elanus.engine.storage.meta.WatchQueue;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Executor;

/// Dispatches the committed changes of an embedded store to its watches.
///
/// Thread-safe: guarded by `lock`, which is never held while a listener runs.
final class WatchRegistry {
  private final Object lock = new Object();

  @GuardedBy("lock")
  private final List<Watcher> watchers = new ArrayList<>();

  Watch add(String prefix, Executor executor, WatchListener listener) {
    synchronized (lock) {
      Watcher watcher = new Watcher(KeyRange.prefix(prefix), new WatchQueue(executor, listener));
      watchers.add(watcher);
      return watcher;
    }
  }

  /// Queues the events of complete transactions for the matching watches.
  void publish(List<WatchEvent> events) {
    List<Watcher> woken = new ArrayList<>();
    synchronized (lock) {
      for (Watcher watcher : watchers) {
        List<WatchEvent> matching = new ArrayList<>();
        for (WatchEvent event : events) {
          if (watcher.range.contains(event.key())) {
            matching.add(event);
          }
        }
        if (!matching.isEmpty() && watcher.queue.add(matching)) {
          woken.add(watcher);
        }
      }
    }
    woken.forEach(watcher -> watcher.queue.schedule());
  }

  /// A registered watch.
  private final class Watcher implements Watch {
    private final KeyRange range;
    private final WatchQueue queue;

    Watcher(KeyRange range, WatchQueue queue) {
      this.range = range;
      this.queue = queue;
    }

    @Override
    public void close() {
      queue.close();
      synchronized (lock) {
        watchers.remove(this);
      }
    }
  }
}
