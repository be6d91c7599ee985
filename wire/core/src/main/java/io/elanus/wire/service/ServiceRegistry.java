package io.elanus.wire.service;

import io.elanus.base.id.NodeId;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/// Service discovery for the nodes of one role. The `server` module implements it with in-process
/// references or gRPC clients.
///
/// Thread-safe.
///
/// @param <S> the service interface of the nodes
public interface ServiceRegistry<S> {
  /// Returns the live nodes in a stable order. A node that just joined may be missing until
  /// [#refresh] completes.
  List<NodeId> nodes();

  /// Returns whether `id` is one of the [#nodes].
  default boolean contains(NodeId id) {
    return nodes().contains(id);
  }

  /// Returns whether a live node is draining before it stops. It still serves what it holds, but
  /// its work should move to other nodes and it should get no new work while another node can take
  /// it. A node never leaves this state.
  default boolean isStopping(NodeId id) {
    return false;
  }

  /// Returns whether the nodes can outlive this process.
  default boolean isRemote() {
    return false;
  }

  /// Adds a listener that runs after any node has joined, left or started to stop. It runs on an
  /// arbitrary thread and must not block.
  default void onChange(Runnable listener) {}

  /// Updates the membership.
  ///
  /// @return completes once [#nodes] includes every node that was live at the time of this call
  default CompletableFuture<Void> refresh() {
    return CompletableFuture.completedFuture(null);
  }

  /// Returns the client for a node.
  ///
  /// @throws io.elanus.base.error.DbException `NODE_NOT_FOUND` if the node is unknown or has left
  S node(NodeId id);
}
