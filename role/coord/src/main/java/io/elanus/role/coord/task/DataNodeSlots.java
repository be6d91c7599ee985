package io.elanus.role.coord.task;

import io.elanus.base.id.NodeId;
import io.elanus.base.time.Timers;
import io.elanus.wire.service.DataNodeService;
import io.elanus.wire.service.ServiceRegistry;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Queue;
import java.util.TreeSet;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// A FIFO queue that runs one task at a time on each DataNode. Compactions and imports have
/// separate instances.
///
/// Confined to the coordinator's data loop.
public final class DataNodeSlots {
  private static final Duration NO_NODE_RETRY_DELAY = Duration.ofSeconds(1);

  private final DataLoop loop;
  private final ServiceRegistry<DataNodeService> nodes;
  private final Queue<Consumer<NodeId>> waiting = new ArrayDeque<>();
  private final TreeSet<NodeId> busy = new TreeSet<>();
  private Timers.@Nullable Cancellable retry;
  private boolean dispatching;
  private boolean closed;

  public DataNodeSlots(DataLoop loop, ServiceRegistry<DataNodeService> nodes) {
    this.loop = loop;
    this.nodes = nodes;
  }

  /// Runs `task` once a node is free, possibly before returning. The task must [#release] the node.
  public void submit(Consumer<NodeId> task) {
    waiting.add(task);
    dispatch();
  }

  /// Frees the node's slot and starts the next queued task.
  public void release(NodeId node) {
    busy.remove(node);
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
        while (!waiting.isEmpty() && busy.add(node)) {
          waiting.remove().accept(node);
        }
      }
    } finally {
      dispatching = false;
    }
    if (liveNodes.isEmpty() && !waiting.isEmpty() && retry == null) {
      retry =
          loop.schedule(
              NO_NODE_RETRY_DELAY,
              () -> {
                retry = null;
                dispatch();
              });
    }
  }
}
