package io.elanus.frontend.rest.route;

import static io.elanus.frontend.rest.convert.RestJson.NODES;

import io.elanus.frontend.rest.convert.RestCall;
import io.elanus.frontend.rest.convert.RestJson;
import io.elanus.role.proxy.api.CollectionTarget;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.access.Operation;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.service.QueryCoordService;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import tools.jackson.databind.node.ObjectNode;

/// The `/collections` routes that load and release a collection.
///
/// Thread-safe.
final class LoadRoutes {
  private final ProxyApi proxy;

  LoadRoutes(ProxyApi proxy) {
    this.proxy = proxy;
  }

  List<RestRoute> routes() {
    return List.of(
        RestRoute.post("/collections/load", Operation.LOAD_COLLECTION)
            .summary("Loads a collection for search and query")
            .required("collectionName")
            .ddl(proxy, LoadRoutes::load),
        RestRoute.post("/collections/refresh_load", Operation.LOAD_COLLECTION)
            .summary("Alias of /collections/load")
            .required("collectionName")
            .ddl(proxy, LoadRoutes::load),
        RestRoute.post("/collections/release", Operation.RELEASE_COLLECTION)
            .summary("Releases a loaded collection")
            .required("collectionName")
            .actsOnRows()
            .ddl(proxy, LoadRoutes::release),
        RestRoute.post("/collections/get_load_state", Operation.GET_LOAD_STATE)
            .summary("Returns the load state and progress")
            .required("collectionName")
            .optional("partitionNames")
            .actsOnRows()
            .handler(this::loadState));
  }

  private static DdlRequest load(RestCall call) {
    return new DdlRequest.Load(
        call.database(),
        call.collectionName(),
        /* partitions= */ List.of(),
        /* replicas= */ 0,
        List.of());
  }

  private static DdlRequest release(RestCall call) {
    return new DdlRequest.Release(
        call.database(), call.collectionName(), /* partitions= */ List.of());
  }

  private CompletableFuture<ObjectNode> loadState(RestCall call) {
    CollectionTarget target =
        new CollectionTarget(
            call.database(), call.collectionName(), call.getStrings("partitionNames"));
    return proxy
        .loadStatus(call.context(), target)
        .thenApply(status -> {
          ObjectNode state = NODES.objectNode();
          state.put("loadState", stateName(status.state()));
          if (status.state() != QueryCoordService.LoadState.NOT_LOADED) {
            state.put("loadProgress", status.progress());
          }
          ObjectNode members = RestJson.data(state);
          members.put("message", "");
          return members;
        });
  }

  static String stateName(QueryCoordService.LoadState state) {
    return switch (state) {
      case NOT_LOADED -> "LoadStateNotLoad";
      case LOADING -> "LoadStateLoading";
      case LOADED -> "LoadStateLoaded";
    };
  }
}
