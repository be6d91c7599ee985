package io.elanus.role.coord.broadcast;

import io.elanus.base.id.BroadcastId;
import io.elanus.base.id.CollectionId;
import io.elanus.base.time.Clock;
import io.elanus.wire.message.Message;
import java.util.ArrayDeque;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// The unfinished broadcast tasks, by id. Adding a task also registers its idempotency key and
/// starts its metrics.
///
/// Confined to the broadcaster's event loop, except for [#isChanging].
final class BroadcastTaskTable {
  private static final int MAX_FINISHED_TRACES = 200;

  private final Clock clock;
  private final IdempotencyIndex idempotency;
  private final BroadcasterMetrics metrics;
  private final TreeMap<BroadcastId, BroadcastTask> tasks = new TreeMap<>();
  private final Map<BroadcastId, CollectionId> changingCollections = new ConcurrentSkipListMap<>();

  private final Set<BroadcastId> topologyChanges = new ConcurrentSkipListSet<>();

  private final ArrayDeque<BroadcastTrace> finished = new ArrayDeque<>();

  BroadcastTaskTable(Clock clock, IdempotencyIndex idempotency, BroadcasterMetrics metrics) {
    this.clock = clock;
    this.idempotency = idempotency;
    this.metrics = metrics;
  }

  void add(BroadcastTask task) {
    tasks.put(task.id(), task);
    if (task.body() instanceof Message.AlterCollection alter) {
      changingCollections.put(task.id(), alter.after().id());
    } else if (task.body() instanceof Message.CreateCollection create) {
      changingCollections.put(task.id(), create.collection().id());
    } else if (task.body() instanceof Message.CommitImport commit) {
      changingCollections.put(task.id(), commit.collectionId());
    } else if (task.body() instanceof Message.AlterReplicateConfig) {
      topologyChanges.add(task.id());
    }
    task.startNanos = clock.nanoTime();
    Long requestedNanos = task.guard == null ? null : task.guard.requestedNanos;
    task.timeline =
        new BroadcastTimeline(requestedNanos == null ? task.startNanos : requestedNanos);
    task.timeline.complete(BroadcastTimeline.Phase.LOCK, task.startNanos);
    idempotency.add(task);
    metrics.trackTask(task, clock);
  }

  void remove(BroadcastTask task) {
    tasks.remove(task.id());
    changingCollections.remove(task.id());
    topologyChanges.remove(task.id());
    idempotency.remove(task);
  }

  /// Records the end of a phase. After the last one, the task's trace is retained for a while.
  void completePhase(BroadcastTask task, BroadcastTimeline.Phase phase) {
    task.timeline.complete(phase, clock.nanoTime());
    if (phase == BroadcastTimeline.Phase.TOMBSTONE) {
      finished.addLast(BroadcastTrace.of(task));
      if (finished.size() > MAX_FINISHED_TRACES) {
        finished.removeFirst();
      }
    }
  }

  /// Returns the traces of the recently finished tasks, followed by those of the oldest running
  /// ones.
  List<BroadcastTrace> traces() {
    return Stream.concat(
            finished.stream(),
            tasks.values().stream().limit(MAX_FINISHED_TRACES).map(BroadcastTrace::of))
        .toList();
  }

  @Nullable BroadcastTask get(BroadcastId id) {
    return tasks.get(id);
  }

  /// Returns a live view of the tasks in id order.
  Collection<BroadcastTask> all() {
    return tasks.values();
  }

  /// Returns whether an unfinished task creates or alters the collection, or commits an import job
  /// into it. Thread-safe.
  boolean isChanging(CollectionId id) {
    return changingCollections.containsValue(id);
  }

  List<BroadcastTaskView> views() {
    long now = clock.nanoTime();
    return tasks.values().stream().map(task -> BroadcastTaskView.of(task, now)).toList();
  }

  /// Fails the callers of all tasks. The next coordinator completes the persisted tasks, so their
  /// collections still count as changing.
  void stop() {
    tasks.values().forEach(task -> task.done.completeExceptionally(Broadcaster.closedError()));
    tasks.clear();
  }

  /// Thread-safe.
  boolean isChangingTopology() {
    return !topologyChanges.isEmpty();
  }
}
