package io.elanus.frontend.rest.route;

import io.elanus.base.id.CollectionId;
import io.elanus.frontend.rest.convert.RestCall;
import io.elanus.frontend.rest.convert.RestJson;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.CatalogService.FindCollection;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/// The route that describes the segments of a collection. Unlike Milvus, it lists no binlog IDs,
/// because segment files have none.
///
/// Thread-safe.
public final class SegmentRoutes {
  private final ProxyApi proxy;

  public SegmentRoutes(ProxyApi proxy) {
    this.proxy = proxy;
  }

  public void register(Map<String, RouteHandler> routes) {
    routes.put("/segments/describe", this::describe);
  }

  private CompletableFuture<ObjectNode> describe(RestCall call) {
    List<String> segmentIds = call.getStrings("segmentIDs");
    CollectionId id = new CollectionId(call.getLong("collectionID", 0));
    return proxy
        .describeCollection(call.context(), FindCollection.byId(id))
        .thenCompose(view -> {
          CollectionMeta meta = view.meta();
          return proxy.listSegments(call.context(), meta.owner().databaseName(), meta.name());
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

  private static void putSegment(ObjectNode out, SegmentMeta segment) {
    out.put("segmentID", segment.id().value());
    out.put("collectionID", segment.location().collectionId().value());
    out.put("partitionID", segment.location().partitionId().value());
    out.put("vChannel", segment.location().vchannel().name());
    out.put("numRows", segment.stats().rows());
    out.put("state", segment.state().number());
  }
}
