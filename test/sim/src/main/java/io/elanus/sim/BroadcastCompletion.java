package io.elanus.sim;

import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.engine.storage.meta.MetaStore;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;

/// Checks that every broadcast whose append was sent completes (rule B-11). Clients rarely notice
/// an abandoned one, because their retry starts another.
final class BroadcastCompletion {
  static final String TASK_PREFIX = "broadcast/task/";

  /// The states of a task, as encoded in its second byte.
  static final int PENDING = 1;

  static final int TOMBSTONE = 3;

  private BroadcastCompletion() {}

  /// Returns a future that fails unless `meta` has a tombstone for each of the `sent` ids. A run is
  /// too short for tombstones to expire.
  static CompletableFuture<?> check(MetaStore meta, Set<Long> sent) {
    Set<Long> unfinished = new TreeSet<>(sent);
    return meta.range(KeyRange.prefix(TASK_PREFIX))
        .thenAccept(tasks -> {
          for (KeyValue task : tasks.entries()) {
            if (task.value()[1] == TOMBSTONE) {
              unfinished.remove(Long.parseLong(task.key().substring(TASK_PREFIX.length())));
            }
          }
          if (!unfinished.isEmpty()) {
            throw new IllegalStateException("unfinished broadcasts: " + unfinished);
          }
        });
  }
}
