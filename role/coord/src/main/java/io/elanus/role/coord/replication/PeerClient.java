package io.elanus.role.coord.replication;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Futures;
import io.elanus.wire.meta.ReplicateConfig;
import io.elanus.wire.meta.ReplicateConfig.Cluster;
import io.elanus.wire.meta.ReplicateConfig.Connection;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.ReplicationConnector;
import io.elanus.wire.service.ReplicationRequest;
import io.elanus.wire.service.ReplicationRequest.Describe;
import io.elanus.wire.service.ReplicationResponse;
import io.elanus.wire.service.ReplicationResponse.Accepted;
import io.elanus.wire.service.ReplicationResponse.ClusterState;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// The connection to another cluster.
///
/// A secondary takes over its primary's users, so the token that admitted the initial copy can
/// become invalid. After an authentication failure, the client continues with the topology's next
/// token.
///
/// Thread-safe: guarded by `this`.
final class PeerClient implements AutoCloseable {
  private final ReplicationConnector connector;

  @GuardedBy("this")
  private List<Connection> candidates;

  @GuardedBy("this")
  private int current;

  @GuardedBy("this")
  private ReplicationConnector.@Nullable Peer peer;

  @GuardedBy("this")
  private boolean closed;

  /// Creates a client of `target` that falls back to the tokens of `topology`.
  PeerClient(ReplicationDeps deps, Cluster target, ReplicateConfig topology) {
    this.connector = deps.context().deps().peers();
    this.candidates = candidates(target, topology);
  }

  private static List<Connection> candidates(Cluster target, ReplicateConfig topology) {
    return Stream.concat(Stream.of(target), topology.clusters().stream())
        .map(cluster -> new Connection(target.connection().uri(), cluster.connection().token()))
        .distinct()
        .toList();
  }

  /// Reconnects if the address or a token has changed.
  void update(Cluster target, ReplicateConfig topology) {
    List<Connection> updated = candidates(target, topology);
    ReplicationConnector.Peer replaced = null;
    synchronized (this) {
      int kept = updated.indexOf(candidates.get(current));
      candidates = updated;
      current = Math.max(0, kept);
      if (kept < 0) {
        replaced = peer;
        peer = null;
      }
    }
    if (replaced != null) {
      replaced.close();
    }
  }

  CompletableFuture<Accepted> send(CallContext context, ReplicationRequest request) {
    return call(context, request, Accepted.class);
  }

  CompletableFuture<ClusterState> describe(CallContext context) {
    return call(context, new Describe(), ClusterState.class);
  }

  <R extends ReplicationResponse> CompletableFuture<R> call(
      CallContext context, ReplicationRequest request, Class<R> type) {
    return attempt(context, request, /* attempts= */ 1).thenApply(type::cast);
  }

  private CompletableFuture<ReplicationResponse> attempt(
      CallContext context, ReplicationRequest request, int attempts) {
    ReplicationConnector.Peer used = connect();
    return used.call(context, request)
        .exceptionallyCompose(failure ->
            Futures.errorOf(failure).code() == ErrorCode.NOT_AUTHENTICATED && rotate(used, attempts)
                ? attempt(context, request, attempts + 1)
                : CompletableFuture.failedFuture(failure));
  }

  private synchronized ReplicationConnector.Peer connect() {
    if (closed) {
      throw DbException.of(ErrorCode.CANCELED);
    }
    if (peer == null) {
      peer = connector.connect(candidates.get(current));
    }
    return peer;
  }

  /// Replaces a rejected connection, and returns whether a token is left to try.
  private boolean rotate(ReplicationConnector.Peer rejected, int attempts) {
    synchronized (this) {
      if (attempts >= candidates.size()) {
        return false;
      }
      if (rejected.equals(peer)) {
        current = (current + 1) % candidates.size();
        peer = null;
      }
    }
    rejected.close();
    return true;
  }

  @Override
  public void close() {
    ReplicationConnector.Peer last;
    synchronized (this) {
      closed = true;
      last = peer;
      peer = null;
    }
    if (last != null) {
      last.close();
    }
  }
}
