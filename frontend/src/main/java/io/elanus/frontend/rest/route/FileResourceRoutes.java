package io.elanus.frontend.rest.route;

import static io.elanus.frontend.rest.convert.RestJson.NODES;

import io.elanus.frontend.rest.convert.RestCall;
import io.elanus.frontend.rest.convert.RestJson;
import io.elanus.frontend.rest.convert.RestRowWriter;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.access.Operation;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.DdlRequest;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/// The `/file_resources` routes, which manage files such as the dictionaries of analyzers.
///
/// Thread-safe.
final class FileResourceRoutes {
  private final ProxyApi proxy;

  FileResourceRoutes(ProxyApi proxy) {
    this.proxy = proxy;
  }

  List<RestRoute> routes() {
    return List.of(
        RestRoute.post("/file_resources/list", Operation.LIST_FILE_RESOURCES)
            .summary("Lists the file resources")
            .handler(this::list),
        RestRoute.post("/file_resources/add", Operation.ADD_FILE_RESOURCE)
            .summary("Registers a file in the object store for analyzers")
            .required("name", "path")
            .ddl(proxy, FileResourceRoutes::add),
        RestRoute.post("/file_resources/remove", Operation.REMOVE_FILE_RESOURCE)
            .summary("Removes an unused file resource")
            .required("name")
            .ddl(proxy, FileResourceRoutes::remove));
  }

  private static DdlRequest add(RestCall call) {
    return new DdlRequest.AddFileResource(call.requireString("name"), call.requireString("path"));
  }

  private static DdlRequest remove(RestCall call) {
    return new DdlRequest.RemoveFileResource(call.requireString("name"));
  }

  private CompletableFuture<ObjectNode> list(RestCall call) {
    return proxy
        .read(call.context(), CatalogService.listFileResources())
        .thenApply(found -> {
          ArrayNode resources = NODES.arrayNode();
          found
              .resources()
              .forEach(resource -> {
                ObjectNode out = resources.addObject();
                out.set("id", RestRowWriter.longNode(resource.id(), call.int64AsNumber()));
                out.put("name", resource.name()).put("path", resource.path());
              });
          return RestJson.data(resources);
        });
  }
}
