package io.elanus.role.coord.replication;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.ErrorType;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.PChannel;
import io.elanus.base.loop.Futures;
import io.elanus.base.time.Clock;
import io.elanus.base.time.ExponentialBackoff;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.engine.storage.object.ObjectVerifier;
import io.elanus.role.coord.broadcast.BroadcastRouter;
import io.elanus.role.coord.broadcast.Broadcaster;
import io.elanus.role.coord.catalog.Catalog;
import io.elanus.role.coord.context.CoordinatorContext;
import io.elanus.role.coord.context.ProtectionConfig;
import io.elanus.role.coord.datacoord.SegmentTransfer;
import io.elanus.role.coord.imports.ImportCoord;
import io.elanus.role.coord.scrub.Scrubber;
import io.elanus.role.coord.task.DataLoop;
import io.elanus.role.coord.task.Repeat;
import io.elanus.role.coord.tso.Tso;
import io.elanus.wire.meta.ClusterVersion;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.ReplicationState;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DataNodeService;
import io.elanus.wire.service.ReplicationResponse.ChannelLog;
import io.elanus.wire.service.ReplicationResponse.Contents;
import io.elanus.wire.service.ServiceRegistry;
import io.elanus.wire.service.StreamingService;
import io.elanus.wire.service.StreamingService.PollLog;
import io.elanus.wire.service.TsoService.AllocTimestamp;
import io.elanus.wire.service.TsoService.TimestampRange;
import io.micrometer.core.instrument.MeterRegistry;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.Supplier;

/// The components of the coordinator that replication uses, and the calls to them.
///
/// @param loop the *replication loop*, which the [Replicator] closes
public record ReplicationDeps(
    CoordinatorContext context,
    Catalog catalog,
    Tso tso,
    Broadcaster broadcaster,
    BroadcastRouter router,
    SegmentTransfer segments,
    ImportCoord imports,
    Scrubber scrubber,
    DataLoop loop) {
  static final Duration TIMEOUT = Duration.ofSeconds(20);

  /// A transfer times out if the network is slower than this.
  private static final long MIN_BYTES_PER_SECOND = 20_000;

  private static final Duration MAX_BACKOFF = Duration.ofSeconds(2);
  private static final ExponentialBackoff BACKOFF =
      new ExponentialBackoff(Duration.ofMillis(25), MAX_BACKOFF);

  /// Returns a future that completes on the loop when the metadata checkpoint has all committed
  /// changes.
  CompletableFuture<Void> checkpoint() {
    return loop.onLoop(context.store().checkpoint());
  }

  /// Returns the timeout of a call that sends `bytes`.
  static Duration timeoutFor(long bytes) {
    return TIMEOUT.plusSeconds(bytes / MIN_BYTES_PER_SECOND);
  }

  /// Makes one attempt for `caller`, which ends early enough for it to report a timeout. The future
  /// completes on the loop, and fails if `caller` has been cancelled by then.
  <T> CompletableFuture<T> call(
      CallContext caller, Duration timeout, Function<CallContext, CompletableFuture<T>> call) {
    Duration left = caller.deadline().remaining(clock()).dividedBy(10).multipliedBy(9);
    Cancellation cancellation = caller.cancellation();
    return loop.rpc(
            "a replication call", Collections.min(List.of(timeout, left)), cancellation, call)
        .whenComplete((_, _) -> cancellation.check());
  }

  <T> CompletableFuture<T> call(
      CallContext caller, Function<CallContext, CompletableFuture<T>> call) {
    return call(caller, TIMEOUT, call);
  }

  /// Repeats an idempotent call until it succeeds, fails permanently, or `caller` has no time left.
  <T> CompletableFuture<T> retry(
      CallContext caller, Duration timeout, Function<CallContext, CompletableFuture<T>> call) {
    return retry(caller, () -> call(caller, timeout, call));
  }

  <T> CompletableFuture<T> retry(
      CallContext caller, Function<CallContext, CompletableFuture<T>> call) {
    return retry(caller, TIMEOUT, call);
  }

  <T> CompletableFuture<T> retry(CallContext caller, Supplier<CompletableFuture<T>> attempt) {
    CompletableFuture<T> result = new CompletableFuture<>();
    Repeat.untilDone(
        loop.scheduler(),
        "a replication call",
        BACKOFF::delay,
        () ->
            attempt
                .get()
                .handle((value, failure) -> {
                  if (failure != null && mayRetry(caller, Futures.errorOf(failure))) {
                    throw Futures.errorOf(failure);
                  }
                  Futures.complete(result, value, failure);
                  return true;
                }));
    return result;
  }

  boolean mayRetry(CallContext caller, DbException error) {
    return !caller.cancellation().isCancelled()
        && caller.deadline().remaining(clock()).compareTo(MAX_BACKOFF) > 0
        && switch (error.code()) {
          case NOT_AUTHENTICATED -> true; // An operator can update the token.
          case IO_KEY_NOT_FOUND, DATA_INTEGRITY, OPERATION_UNSUPPORTED -> false;
          default -> error.type() != ErrorType.INPUT;
        };
  }

  String clusterId() {
    return context.deps().config().channels().clusterPrefix();
  }

  List<PChannel> pchannels() {
    return router.pchannels();
  }

  ReplicationState state() {
    return catalog.replicationState();
  }

  int version() {
    return context.deps().stores().version().current();
  }

  /// Throws OPERATION_UNSUPPORTED unless all processes can restore a backup of `backupVersion`.
  void requireVersionToRestore(int backupVersion) {
    ClusterVersion.require(backupVersion, version(), "this restore");
  }

  Clock clock() {
    return context.deps().runtime().clock();
  }

  MeterRegistry metrics() {
    return context.deps().runtime().metrics();
  }

  StreamingService wal() {
    return context.deps().wal();
  }

  ObjectStore objects() {
    return context.deps().stores().objects();
  }

  ObjectVerifier verifier() {
    return context.deps().stores().verifier();
  }

  /// Returns one of the DataNodes, chosen by `turn`, or throws SERVICE_UNAVAILABLE if there is
  /// none.
  DataNodeService dataNode(long turn) {
    ServiceRegistry<DataNodeService> registry = context.deps().nodes().dataNodes();
    List<NodeId> nodes = registry.nodes();
    if (nodes.isEmpty()) {
      throw DbException.withMessageSuffix(
          ErrorCode.SERVICE_UNAVAILABLE, "cluster " + clusterId() + " has no DataNode");
    }
    return registry.node(nodes.get(Math.floorMod(turn, nodes.size())));
  }

  int queryNodeCount() {
    return context.deps().nodes().queryNodes().nodes().size();
  }

  ReplicationRules rules() {
    return new ReplicationRules(clusterId(), pchannels());
  }

  /// Returns the last of `count` new timestamps.
  CompletableFuture<HybridTs> timestamp(int count) {
    return tso.allocTimestamp(
            CallContext.background("replication"), new AllocTimestamp(count, /* tickFor= */ null))
        .thenApply(TimestampRange::last);
  }

  /// Returns the state of each local log, in PChannel order.
  CompletableFuture<List<ChannelLog>> logs(CallContext call) {
    List<CompletableFuture<ChannelLog>> logs =
        pchannels().stream()
            .map(pchannel ->
                wal()
                    .pollLog(call, new PollLog(pchannel, MessageId.NONE, /* waitMs= */ 0))
                    .thenApply(log -> new ChannelLog(pchannel, log)))
            .toList();
    return Futures.allAsList(logs);
  }

  boolean requiresLogin() {
    return context.deps().config().users().requiresLogin();
  }

  /// Returns whether the data has ever required logins.
  CompletableFuture<Boolean> hadLogins() {
    return loop.onLoop(context.store().get(ProtectionConfig.HAD_LOGINS_KEY))
        .thenApply(Optional::isPresent);
  }

  /// Summarizes the local data.
  Contents contents() {
    return new Contents(
        catalog.databases().size() - 1,
        catalog.collectionCount(),
        catalog.collections().stream().limit(10).map(CollectionMeta::qualifiedName).toList(),
        catalog.retentions().size());
  }
}
