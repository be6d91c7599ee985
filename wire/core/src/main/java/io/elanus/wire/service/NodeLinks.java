package io.elanus.wire.service;

import io.elanus.base.id.NodeId;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/// Links of the coordinator and of delegators to the nodes of one kind. `server` fills them, in
/// process or over gRPC; the order of [#nodes] is stable.
///
/// Thread-safe.
public interface NodeLinks<S> {
  /// Nodes that are up.
  List<NodeId> nodes();

  /// Completes when [#nodes] shows every node that was up at the time of this call; without it a
  /// node that came just now may be missing.
  default CompletableFuture<Void> refresh() {
    return CompletableFuture.completedFuture(null);
  }

  /// Makes a node end that can't be reached from here but may well serve others: it leaves [#nodes]
  /// within the time after which a silent node counts as gone. Does nothing within one process.
  default void evict(NodeId id) {}

  /// The service of a node; error 901 when it is not (any more) known.
  S node(NodeId id);
}
