package io.elanus.frontend.rest.route;

import io.elanus.frontend.rest.convert.RestJson;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.access.Operation;
import io.elanus.wire.service.RequestService.RequestList;
import io.elanus.wire.service.RequestService.RunningRequest;
import io.elanus.wire.service.RequestService.Summary;
import java.util.List;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/// The routes that list and cancel running requests.
///
/// Thread-safe.
record RequestRoutes(ProxyApi proxy) {
  List<RestRoute> routes() {
    return List.of(
        RestRoute.post("/requests/list", Operation.LIST_REQUESTS)
            .summary("Lists the reads and writes that are running")
            .handler(
                call -> proxy.requests().list(call.context()).thenApply(RequestRoutes::toJson)),
        RestRoute.post("/requests/cancel", Operation.CANCEL_REQUEST)
            .summary("Cancels a running read or write")
            .required("id")
            .handler(call ->
                proxy
                    .requests()
                    .cancel(call.context(), call.requireString("id"))
                    .thenApply(_ -> RestJson.empty())));
  }

  private static ObjectNode toJson(RequestList list) {
    ObjectNode data = RestJson.NODES.objectNode();
    ArrayNode out = data.putArray("requests");
    for (RunningRequest request : list.requests()) {
      Summary summary = request.summary();
      out.addObject()
          .put("id", request.id())
          .put("requestId", summary.requestId())
          .put("user", summary.user())
          .put("principal", summary.principal())
          .put("dbName", summary.database())
          .put("collectionName", summary.collection())
          .put("operation", summary.operation())
          .put("filter", summary.filter())
          .put("ageMs", request.ageMs())
          .put("cpuMs", request.cpuNanos() / 1_000_000)
          .put("cancelled", request.isCancelled());
    }
    return RestJson.data(data.put("unreachable", list.unreachable()));
  }
}
