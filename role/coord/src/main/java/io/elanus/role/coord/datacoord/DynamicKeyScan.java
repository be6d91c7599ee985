package io.elanus.role.coord.datacoord;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.NodeId;
import io.elanus.base.loop.Futures;
import io.elanus.base.schema.FieldSchema;
import io.elanus.role.coord.segment.SchedulerDeps;
import io.elanus.role.coord.segment.SnapshotCapturer;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.meta.SnapshotMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DataNodeService.CheckDynamicKey;
import io.elanus.wire.service.DataNodeService.RestoreSegment.Origin;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/// Lets the DataNodes compare a new field with the dynamic key of its name. It reads flushed
/// segments, so the collection need not be loaded.
///
/// Confined to the coordinator's data loop.
record DynamicKeyScan(SchedulerDeps deps, SnapshotCapturer capturer, SegmentTransfer transfer) {
  private static final Duration SEGMENT_TIMEOUT = Duration.ofMinutes(30);

  CompletableFuture<Void> run(CallContext context, CollectionMeta collection, FieldSchema field) {
    return capturer
        .pinFlushed(context, collection)
        .thenCompose(files ->
            Futures.forEach(
                    files.segments(), segment -> check(context, collection, files, segment, field))
                .whenComplete((_, _) -> transfer.unpin(Map.of(collection.id(), files))));
  }

  private CompletableFuture<?> check(
      CallContext context,
      CollectionMeta collection,
      SnapshotMeta.Contents files,
      SegmentMeta segment,
      FieldSchema field) {
    List<NodeId> nodes = deps.nodes().nodes();
    if (nodes.isEmpty()) {
      throw DbException.withMessageSuffix(
          ErrorCode.SERVICE_UNAVAILABLE, "no DataNode can compare the field with the dynamic keys");
    }
    NodeId node = nodes.get(Math.floorMod(segment.id().value(), nodes.size()));
    Origin rows = new Origin(collection, segment, files.deltasOf(segment), files.ts());
    return deps.loop()
        .rpc(
            "check the dynamic keys of segment " + segment.id(),
            SEGMENT_TIMEOUT,
            context.cancellation(),
            call ->
                deps.nodes().node(node).checkDynamicKey(call, new CheckDynamicKey(rows, field)));
  }
}
