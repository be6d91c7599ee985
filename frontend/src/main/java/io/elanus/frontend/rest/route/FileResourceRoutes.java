package io.elanus.frontend.rest.route;

import static io.elanus.frontend.rest.convert.RestJson.NODES;

import io.elanus.frontend.rest.convert.RestCall;
import io.elanus.frontend.rest.convert.RestJson;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.service.DdlRequest;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/// The `/file_resources` routes, which manage files such as the dictionaries of analyzers.
///
/// Thread-safe.
public final class FileResourceRoutes {
  private final ProxyApi proxy;

  public FileResourceRoutes(ProxyApi proxy) {
    this.proxy = proxy;
  }

  public void register(Map<String, RouteHandler> routes) {
    routes.put(
        "/file_resources/add",
        call ->
            ddl(
                call,
                new DdlRequest.AddFileResource(
                    call.requireString("name"), call.requireString("path"))));
    routes.put(
        "/file_resources/remove",
        call -> ddl(call, new DdlRequest.RemoveFileResource(call.requireString("name"))));
    routes.put("/file_resources/list", this::list);
  }

  private CompletableFuture<ObjectNode> ddl(RestCall call, DdlRequest request) {
    return proxy.ddl(call.context(), request).thenApply(_ -> RestJson.empty());
  }

  private CompletableFuture<ObjectNode> list(RestCall call) {
    return proxy
        .listFileResources(call.context())
        .thenApply(found -> {
          ArrayNode resources = NODES.arrayNode();
          found
              .resources()
              .forEach(resource -> {
                ObjectNode out = resources.addObject();
                if (call.int64AsNumber()) {
                  out.put("id", resource.id());
                } else {
                  out.put("id", String.valueOf(resource.id()));
                }
                out.put("name", resource.name()).put("path", resource.path());
              });
          return RestJson.data(resources);
        });
  }
}
