package io.elanus.server.node;

import io.elanus.base.id.NodeId;
import io.elanus.wire.service.ServiceRegistry;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/// A registry that returns the `local` service itself for this process's id, so that delegators
/// read the segments of their own process directly.
///
/// Thread-safe.
record DirectRegistry<S>(ServiceRegistry<S> cluster, Supplier<NodeId> self, S local)
    implements ServiceRegistry<S> {
  @Override
  public List<NodeId> nodes() {
    return cluster.nodes();
  }

  @Override
  public boolean isRemote() {
    return cluster.isRemote();
  }

  @Override
  public CompletableFuture<Void> refresh() {
    return cluster.refresh();
  }

  @Override
  public S node(NodeId id) {
    return id.equals(self.get()) ? local : cluster.node(id);
  }
}
