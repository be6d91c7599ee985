package io.elanus.server.cluster;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.NodeId;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Loop;
import io.elanus.base.loop.Threads;
import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.meta.ClusterVersion;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/// The registration of this process in the cluster: a metadata entry bound to a lease. Every
/// session that is not [resumed][Failsafe] has a new node id, so a process that restarts or
/// [rejoins][SessionKeeper] is never mistaken for its predecessor, whose work has been reassigned.
///
/// Thread-safe.
public final class Session {
  static final String PREFIX = "session/node/";

  /// Suffix of the key that requests a member's eviction. The key shares the member's lease.
  private static final String EVICTION_SUFFIX = "/dismissed";

  /// Suffix of the key that marks a member as draining. The key shares the member's lease.
  static final String STOPPING_SUFFIX = "/stopping";

  private static final String ID_KEY = "session/id-allocation";

  /// The number that is added to node ids after a recovery, because the revisions of a new store
  /// start over.
  public static final String ID_OFFSET_KEY = "session/id-offset";

  /// The stored description of a cluster member.
  ///
  /// @param address `host:port` of its internal RPC port
  /// @param maxVersion the highest [ClusterVersion] that it supports
  public record Member(NodeId node, List<Role> roles, String address, int maxVersion) {
    public Member {
      roles = List.copyOf(roles);
    }

    public Member(NodeId node, List<Role> roles, String address) {
      this(node, roles, address, ClusterVersion.LATEST);
    }
  }

  private final MetaStore meta;
  private final Member member;
  private final LeaseKeeper lease;
  private volatile boolean evicted;

  private Session(MetaStore meta, Member member, LeaseKeeper lease) {
    this.meta = meta;
    this.member = member;
    this.lease = lease;
  }

  /// Allocates a node id that is unique over the lifetime of the cluster. The id is the revision of
  /// a write, so processes that join at the same time do not contend for a counter.
  public static CompletableFuture<NodeId> newNodeId(MetaStore meta) {
    return meta.txn(Txn.put(ID_KEY, new byte[0]))
        .thenCombine(
            meta.get(ID_OFFSET_KEY),
            (put, offset) ->
                new NodeId(
                    put.revision()
                        + offset
                            .map(entry -> WireJson.read(entry.value(), Long.class))
                            .orElse(0L)));
  }

  /// Registers `member` and keeps its lease alive on `loop`.
  ///
  /// @param ttl time after the last keepalive at which the session expires
  /// @param guards conditions and puts that become part of the same transaction. If a condition
  ///   does not hold, the future fails with `NODE_OFFLINE`.
  public static CompletableFuture<Session> open(
      MetaStore meta, Threads threads, Loop loop, Member member, Duration ttl, Txn... guards) {
    Txn.Builder txn = Txn.builder();
    for (Txn guard : guards) {
      guard.compares().forEach(txn::when);
      guard.puts().forEach(put -> txn.put(put.key(), put.value(), put.lease()));
    }
    return LeaseKeeper.grant(meta, threads, loop.unlessClosed(), ttl)
        .thenCompose(lease ->
            meta.txn(txn.put(PREFIX + member.node(), WireJson.write(member), lease.id()).build())
                .thenApply(result -> {
                  if (!result.succeeded()) {
                    throw DbException.of(ErrorCode.NODE_OFFLINE);
                  }
                  return new Session(meta, member, lease);
                })
                .whenComplete((_, failure) -> {
                  if (failure != null) {
                    lease.release();
                  }
                }));
  }

  public Member member() {
    return member;
  }

  /// Asks the coordinator to move this member's work to other nodes.
  public CompletableFuture<?> markStopping() {
    String key = PREFIX + member.node() + STOPPING_SUFFIX;
    return meta.txn(Txn.builder().put(key, new byte[0], lease.id()).build());
  }

  /// Requests that a member close its session. Does nothing if it has already left.
  static void requestEviction(MetaStore meta, NodeId node) {
    String key = PREFIX + node;
    Futures.detach(
        "requesting an eviction",
        meta.get(key)
            .thenCompose(found ->
                found.isEmpty()
                    ? Futures.done()
                    : meta.txn(
                            Txn.builder()
                                .put(key + EVICTION_SUFFIX, new byte[0], found.get().lease())
                                .build())
                        .thenAccept(_ -> {})));
  }

  /// Revokes the session if `entries` contain an eviction request for this process.
  void checkEviction(Map<String, KeyValue> entries) {
    if (entries.containsKey(PREFIX + member.node() + EVICTION_SUFFIX)) {
      evicted = true;
      lease.revoke(
          DbException.withMessageSuffix(
              ErrorCode.SERVICE_UNAVAILABLE, "this process was evicted because it is unreachable"));
    }
  }

  boolean isUnconfirmed() {
    return lease.isUnconfirmed();
  }

  long remainingNanos() {
    return lease.remainingNanos();
  }

  boolean wasEvicted() {
    return evicted;
  }

  /// Returns whether the session is guaranteed not to have expired.
  public boolean isAlive() {
    return lease.isHeld();
  }

  /// Returns a future that fails when the session has expired or was evicted, and never completes
  /// normally.
  public CompletableFuture<Void> lost() {
    return lease.lost();
  }

  /// Deregisters this process without waiting for the lease to expire. The future completes when
  /// the store has responded, and never fails.
  @CanIgnoreReturnValue
  public CompletableFuture<Void> close() {
    return lease.release();
  }

  /// Reads the live members.
  public static CompletableFuture<List<Member>> list(MetaStore meta) {
    return meta.range(KeyRange.prefix(PREFIX))
        .thenApply(
            found -> found.entries().stream().flatMap(entry -> memberOf(entry).stream()).toList());
  }

  /// Decodes an entry under [#PREFIX]. Returns empty for a marker key or a corrupt entry.
  static Optional<Member> memberOf(KeyValue entry) {
    if (entry.key().endsWith(EVICTION_SUFFIX) || entry.key().endsWith(STOPPING_SUFFIX)) {
      return Optional.empty();
    }
    try {
      return Optional.of(WireJson.read(entry.value(), Member.class));
    } catch (DbException e) {
      if (e.code() == ErrorCode.DATA_INTEGRITY) {
        return Optional.empty();
      }
      throw e;
    }
  }
}
