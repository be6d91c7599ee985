package io.elanus.role.coord.runner;

import io.elanus.base.time.ExponentialBackoff;
import io.elanus.wire.service.DataNodeService;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/// The limits that the tasks of one kind share. Each kind has its own slots.
///
/// @param slots the number of tasks that one database may run on a node
/// @param maxSlots the number of tasks on a node, counting all databases and the extra slots of
///   collections that would otherwise wait for long tasks
/// @param timeout the time after which an attempt is cancelled and counts as a failure
/// @param after if not null, a task starts only on a node that runs no task of that kind
public record TaskKind(
    String name,
    int slots,
    int maxSlots,
    Duration timeout,
    ExponentialBackoff backoff,
    @Nullable TaskKind after) {
  /// Creates a kind with one slot per database.
  public TaskKind(String name, Duration timeout, ExponentialBackoff backoff) {
    this(
        name,
        /* slots= */ 1,
        DataNodeService.MAX_CONCURRENT_TASKS,
        timeout,
        backoff,
        /* after= */ null);
  }
}
