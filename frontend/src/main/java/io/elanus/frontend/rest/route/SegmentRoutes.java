package io.elanus.frontend.rest.route;

import static io.elanus.frontend.rest.convert.RestJson.NODES;

import io.elanus.base.id.CollectionId;
import io.elanus.frontend.rest.convert.RestCall;
import io.elanus.frontend.rest.convert.RestJson;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.access.Operation;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.CatalogService.FindCollection;
import io.elanus.wire.service.DataCoordService;
import io.elanus.wire.service.DataCoordService.CompactionOptions;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/// The routes that flush, compact and describe segments.
///
/// Thread-safe.
final class SegmentRoutes {
  private final ProxyApi proxy;

  SegmentRoutes(ProxyApi proxy) {
    this.proxy = proxy;
  }

  List<RestRoute> routes() {
    return List.of(
        RestRoute.post("/segments/describe", Operation.GET_PERSISTENT_SEGMENT_INFO)
            .summary("Describes the segments of the collection with the given collectionID")
            .optional("collectionID", "segmentIDs")
            .handler(this::describe),
        RestRoute.post("/collections/flush", Operation.FLUSH)
            .summary("Seals and persists all rows written so far")
            .required("collectionName")
            .handler(this::flush),
        RestRoute.post("/collections/compact", Operation.MANUAL_COMPACTION)
            .summary("Starts a compaction")
            .required("collectionName")
            .optional("isClustering")
            .handler(this::compact),
        RestRoute.post("/collections/get_compaction_state", Operation.GET_COMPACTION_STATE)
            .summary("Returns the progress of a compaction")
            .optional("jobID")
            .handler(this::compactionState));
  }

  private CompletableFuture<ObjectNode> describe(RestCall call) {
    Set<String> segmentIds = new HashSet<>(call.getStrings("segmentIDs"));
    CollectionId id = new CollectionId(call.getLong("collectionID", 0));
    return proxy
        .describeCollection(call.context(), FindCollection.byId(id))
        .thenCompose(view -> {
          CollectionMeta meta = view.meta();
          return proxy.read(
              call.context(),
              DataCoordService.listSegments(meta.owner().databaseName(), meta.name()));
        })
        .thenApply(found -> {
          ObjectNode data = RestJson.NODES.objectNode();
          ArrayNode out = data.putArray("segmentInfos");
          for (SegmentMeta segment : found.segments()) {
            if (segmentIds.isEmpty() || segmentIds.contains(Long.toString(segment.id().value()))) {
              putSegment(out.addObject(), segment);
            }
          }
          return RestJson.data(data);
        });
  }

  /// Unlike Milvus, lists no binlog IDs, because segment files have none.
  private static void putSegment(ObjectNode out, SegmentMeta segment) {
    out.put("segmentID", segment.id().value());
    out.put("collectionID", segment.location().collectionId().value());
    out.put("partitionID", segment.location().partitionId().value());
    out.put("vChannel", segment.location().vchannel().name());
    out.put("numRows", segment.stats().rows());
    out.put("state", segment.state().number());
  }

  private CompletableFuture<ObjectNode> flush(RestCall call) {
    return proxy
        .flushAndWait(call.context(), call.database(), call.collectionName())
        .thenApply(_ -> RestJson.empty());
  }

  private CompletableFuture<ObjectNode> compact(RestCall call) {
    return proxy
        .compact(
            call.context(),
            call.database(),
            call.collectionName(),
            new CompactionOptions(call.getBoolean("isClustering", false), /* targetSizeMb= */ 0))
        .thenApply(started -> RestJson.data("compactionID", started.compactionId()));
  }

  private CompletableFuture<ObjectNode> compactionState(RestCall call) {
    long id = call.getLong("jobID", call.getLong("jobId", 0));
    return proxy
        .compactionStatus(call.context(), id)
        .thenApply(status -> {
          ObjectNode state = NODES.objectNode();
          state.put("compactionID", id);
          state.put("state", status.completed() ? "Completed" : "Executing");
          state.put("executingPlanNumber", status.executing());
          state.put("timeoutPlanNumber", 0);
          state.put("completedPlanNumber", status.done());
          if (status.failed() > 0) {
            state.put("failedPlanNumber", status.failed());
            state.put("reason", status.failReason());
          }
          return RestJson.data(state);
        });
  }
}
