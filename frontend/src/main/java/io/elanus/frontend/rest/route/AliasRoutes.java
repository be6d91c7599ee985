package io.elanus.frontend.rest.route;

import static io.elanus.frontend.rest.convert.RestJson.NODES;

import io.elanus.frontend.rest.convert.RestCall;
import io.elanus.frontend.rest.convert.RestJson;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.access.Operation;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.DdlRequest;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import tools.jackson.databind.node.ObjectNode;

/// The `/aliases` routes.
///
/// Thread-safe.
final class AliasRoutes {
  private final ProxyApi proxy;

  AliasRoutes(ProxyApi proxy) {
    this.proxy = proxy;
  }

  List<RestRoute> routes() {
    return List.of(
        RestRoute.post("/aliases/list", Operation.LIST_ALIASES)
            .summary("Lists the aliases of a database or collection")
            .optional("collectionName")
            .handler(this::listAliases),
        RestRoute.post("/aliases/describe", Operation.DESCRIBE_ALIAS)
            .summary("Returns the collection that an alias refers to")
            .required("aliasName")
            .handler(this::describeAlias),
        RestRoute.post("/aliases/create", Operation.CREATE_ALIAS)
            .summary("Creates an alias")
            .required("collectionName", "aliasName")
            .ddl(proxy, AliasRoutes::create),
        RestRoute.post("/aliases/alter", Operation.ALTER_ALIAS)
            .summary("Reassigns an alias to another collection")
            .required("collectionName", "aliasName")
            .ddl(proxy, AliasRoutes::alter),
        RestRoute.post("/aliases/drop", Operation.DROP_ALIAS)
            .summary("Drops an alias")
            .required("aliasName")
            .ddl(proxy, AliasRoutes::drop));
  }

  private static DdlRequest create(RestCall call) {
    return new DdlRequest.CreateAlias(
        call.database(), call.collectionName(), call.requireString("aliasName"));
  }

  private static DdlRequest alter(RestCall call) {
    return new DdlRequest.AlterAlias(
        call.database(), call.collectionName(), call.requireString("aliasName"));
  }

  private static DdlRequest drop(RestCall call) {
    return new DdlRequest.DropAlias(call.database(), call.requireString("aliasName"));
  }

  private CompletableFuture<ObjectNode> listAliases(RestCall call) {
    String collection = call.getString("collectionName", "");
    CatalogService.ListAliases request =
        new CatalogService.ListAliases(call.database(), collection.isEmpty() ? null : collection);
    return proxy
        .listAliases(call.context(), request)
        .thenApply(found -> RestJson.names(found.aliases(), view -> view.alias().alias()));
  }

  private CompletableFuture<ObjectNode> describeAlias(RestCall call) {
    return proxy
        .describeAlias(call.context(), call.database(), call.requireString("aliasName"))
        .thenApply(view -> {
          ObjectNode out = NODES.objectNode();
          out.put("aliasName", view.alias().alias());
          out.put("collectionName", view.collectionName());
          out.put("dbName", call.database());
          return RestJson.data(out);
        });
  }
}
