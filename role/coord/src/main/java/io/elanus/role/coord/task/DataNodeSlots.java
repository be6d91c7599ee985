package io.elanus.role.coord.task;

import io.elanus.base.id.CollectionId;
import io.elanus.base.id.NodeId;
import io.elanus.base.time.Timers;
import io.elanus.wire.service.DataNodeService;
import io.elanus.wire.service.ServiceRegistry;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.SequencedMap;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// A queue that runs one task at a time on each DataNode and serves collections round-robin. While
/// all tasks of a node take long, a collection without a running task gets an extra slot there, so
/// that an expensive analyzer or model delays only its own collection. Compactions and imports have
/// separate instances.
///
/// Confined to the coordinator's data loop.
public final class DataNodeSlots {
  private static final Duration RETRY_DELAY = Duration.ofSeconds(1);

  /// The age after which a task no longer blocks other collections.
  private static final Duration LONG_TASK = Duration.ofSeconds(10);

  private final DataLoop loop;
  private final ServiceRegistry<DataNodeService> nodes;

  /// The queued tasks, least recently served collection first. Has no empty queues.
  private final SequencedMap<CollectionId, Queue<Consumer<NodeId>>> waiting = new LinkedHashMap<>();

  /// The start times of the running tasks in nanoseconds. Has no empty maps.
  private final Map<NodeId, Map<CollectionId, Long>> running = new TreeMap<>();

  private Timers.@Nullable Cancellable retry;
  private boolean dispatching;
  private boolean closed;

  public DataNodeSlots(DataLoop loop, ServiceRegistry<DataNodeService> nodes) {
    this.loop = loop;
    this.nodes = nodes;
  }

  /// Runs `task` once a node is free, possibly before returning. The task must [#release] the node.
  public void submit(CollectionId collection, Consumer<NodeId> task) {
    waiting.computeIfAbsent(collection, _ -> new ArrayDeque<>()).add(task);
    dispatch();
  }

  /// Frees the collection's slot on the node and starts the next queued task.
  public void release(CollectionId collection, NodeId node) {
    running.computeIfPresent(
        node, (_, tasks) -> tasks.remove(collection) != null && tasks.isEmpty() ? null : tasks);
    dispatch();
  }

  /// Discards the queued tasks and starts no more.
  public void close() {
    closed = true;
    waiting.clear();
    if (retry != null) {
      retry.cancel();
    }
  }

  private void dispatch() {
    if (closed || dispatching) {
      return; // If a task finished synchronously, the outer call continues dispatching.
    }
    List<NodeId> liveNodes = nodes.nodes();
    dispatching = true;
    try {
      for (NodeId node : liveNodes) {
        while (!waiting.isEmpty() && !running.containsKey(node)) {
          start(waiting.firstEntry().getKey(), node);
        }
      }
      liveNodes.forEach(this::fillExtraSlot);
    } finally {
      dispatching = false;
    }
    if (retry == null && (liveNodes.isEmpty() ? !waiting.isEmpty() : starvedCollection() != null)) {
      retry =
          loop.schedule(
              RETRY_DELAY,
              () -> {
                retry = null;
                dispatch();
              });
    }
  }

  private void fillExtraSlot(NodeId node) {
    for (CollectionId next = starvedCollection();
        next != null && hasExtraSlot(node);
        next = starvedCollection()) {
      start(next, node);
    }
  }

  private boolean hasExtraSlot(NodeId node) {
    Collection<Long> starts = running.getOrDefault(node, Map.of()).values();
    return starts.size() < DataNodeService.MAX_CONCURRENT_TASKS
        && starts.stream().allMatch(start -> loop.nanoTime() - start >= LONG_TASK.toNanos());
  }

  /// Returns the first collection with queued tasks but no running one, or null.
  private @Nullable CollectionId starvedCollection() {
    return waiting.keySet().stream()
        .filter(id -> running.values().stream().noneMatch(tasks -> tasks.containsKey(id)))
        .findFirst()
        .orElse(null);
  }

  private void start(CollectionId collection, NodeId node) {
    Queue<Consumer<NodeId>> queue = Objects.requireNonNull(waiting.remove(collection));
    Consumer<NodeId> task = queue.remove();
    if (!queue.isEmpty()) {
      waiting.putLast(collection, queue);
    }
    running.computeIfAbsent(node, _ -> new TreeMap<>()).put(collection, loop.nanoTime());
    task.accept(node);
  }
}
