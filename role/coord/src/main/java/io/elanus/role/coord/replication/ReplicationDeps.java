package io.elanus.role.coord.replication;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.PChannel;
import io.elanus.base.loop.Futures;
import io.elanus.base.time.Clock;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.engine.storage.object.ObjectVerifier;
import io.elanus.role.coord.broadcast.BroadcastRouter;
import io.elanus.role.coord.broadcast.Broadcaster;
import io.elanus.role.coord.catalog.Catalog;
import io.elanus.role.coord.context.CoordinatorContext;
import io.elanus.role.coord.datacoord.SegmentTransfer;
import io.elanus.role.coord.imports.ImportCoord;
import io.elanus.role.coord.scrub.Scrubber;
import io.elanus.role.coord.tso.Tso;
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
import java.util.List;
import java.util.concurrent.CompletableFuture;

/// The components of the coordinator that replication uses.
public record ReplicationDeps(
    CoordinatorContext context,
    Catalog catalog,
    Tso tso,
    Broadcaster broadcaster,
    BroadcastRouter router,
    SegmentTransfer segments,
    ImportCoord imports,
    Scrubber scrubber) {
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
    return context.deps().stores().guard().version();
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

  /// Summarizes the local data.
  Contents contents() {
    return new Contents(
        catalog.databases().size() - 1,
        catalog.collectionCount(),
        catalog.collections().stream().limit(10).map(CollectionMeta::qualifiedName).toList());
  }
}
