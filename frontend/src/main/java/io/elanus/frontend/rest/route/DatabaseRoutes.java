package io.elanus.frontend.rest.route;

import static io.elanus.frontend.rest.convert.RestJson.NODES;

import io.elanus.frontend.rest.convert.JsonMembers;
import io.elanus.frontend.rest.convert.RestCall;
import io.elanus.frontend.rest.convert.RestJson;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.access.Operation;
import io.elanus.wire.meta.DatabaseMeta;
import io.elanus.wire.service.DdlRequest;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import tools.jackson.databind.node.ObjectNode;

/// The `/databases` routes.
///
/// Thread-safe.
final class DatabaseRoutes {
  private final ProxyApi proxy;

  DatabaseRoutes(ProxyApi proxy) {
    this.proxy = proxy;
  }

  List<RestRoute> routes() {
    return List.of(
        RestRoute.post("/databases/list", Operation.LIST_DATABASES)
            .summary("Lists the databases")
            .handler(this::listDatabases),
        RestRoute.post("/databases/describe", Operation.DESCRIBE_DATABASE)
            .summary("Returns the properties of a database")
            .required("dbName")
            .handler(this::describeDatabase),
        RestRoute.post("/databases/create", Operation.CREATE_DATABASE)
            .summary("Creates a database")
            .required("dbName")
            .optional("properties")
            .ddl(proxy, DatabaseRoutes::create),
        RestRoute.post("/databases/drop", Operation.DROP_DATABASE)
            .summary("Drops an empty database")
            .required("dbName")
            .ddl(proxy, DatabaseRoutes::drop),
        RestRoute.post("/databases/alter_properties", Operation.ALTER_DATABASE)
            .summary("Sets database properties")
            .required("dbName", "properties")
            .ddl(proxy, DatabaseRoutes::alterProperties),
        RestRoute.post("/databases/alter", Operation.ALTER_DATABASE)
            .summary("Alias of /databases/alter_properties")
            .required("dbName", "properties")
            .ddl(proxy, DatabaseRoutes::alterProperties),
        RestRoute.post("/databases/drop_properties", Operation.ALTER_DATABASE)
            .summary("Removes database properties")
            .required("dbName")
            .optional("propertyKeys")
            .ddl(proxy, DatabaseRoutes::dropProperties));
  }

  private static DdlRequest create(RestCall call) {
    return new DdlRequest.CreateDatabase(
        call.requireString("dbName"), JsonMembers.getProperties(call.body(), "properties"));
  }

  private static DdlRequest drop(RestCall call) {
    return new DdlRequest.DropDatabase(call.requireString("dbName"));
  }

  private static DdlRequest alterProperties(RestCall call) {
    return new DdlRequest.AlterDatabase(
        call.requireString("dbName"),
        call.requireProperties("properties"),
        /* deleteKeys= */ List.of());
  }

  private static DdlRequest dropProperties(RestCall call) {
    return new DdlRequest.AlterDatabase(
        call.requireString("dbName"), /* set= */ Map.of(), call.getStrings("propertyKeys"));
  }

  private CompletableFuture<ObjectNode> listDatabases(RestCall call) {
    return proxy
        .listDatabases(call.context())
        .thenApply(found -> RestJson.names(found.databases(), database -> database.name()));
  }

  private CompletableFuture<ObjectNode> describeDatabase(RestCall call) {
    String name = call.requireString("dbName");
    return proxy
        .describeDatabase(call.context(), name)
        .thenApply(database -> RestJson.data(databaseNode(database)));
  }

  private static ObjectNode databaseNode(DatabaseMeta database) {
    ObjectNode out = NODES.objectNode();
    out.put("dbName", database.name());
    out.put("dbID", database.id().value());
    RestJson.putPairs(out, "properties", database.properties());
    return out;
  }
}
