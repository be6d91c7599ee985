package io.elanus.frontend.rest.route;

import io.elanus.frontend.rest.convert.RestCall;
import io.elanus.frontend.rest.convert.RestJson;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.access.Operation;
import io.elanus.wire.access.Privileges;
import io.elanus.wire.meta.DatabaseMeta;
import io.elanus.wire.meta.GrantMeta;
import io.elanus.wire.meta.RoleMeta;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.DdlRequest;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/// The `/roles` routes, which manage roles and their grants.
///
/// Thread-safe.
final class RoleRoutes {
  private final ProxyApi proxy;

  RoleRoutes(ProxyApi proxy) {
    this.proxy = proxy;
  }

  List<RestRoute> routes() {
    return List.of(
        RestRoute.post("/roles/list", Operation.SELECT_ROLE)
            .summary("Lists the roles")
            .handler(this::list),
        RestRoute.post("/roles/describe", Operation.SELECT_GRANT)
            .summary("Returns the grants of a role")
            .required("roleName")
            .handler(this::describe),
        RestRoute.post("/roles/create", Operation.CREATE_ROLE)
            .summary("Creates a role")
            .required("roleName")
            .optional("description")
            .ddl(proxy, RoleRoutes::create),
        RestRoute.post("/roles/alter", Operation.ALTER_ROLE)
            .summary("Changes the description of a role")
            .required("roleName")
            .optional("description")
            .ddl(proxy, RoleRoutes::alter),
        RestRoute.post("/roles/drop", Operation.DROP_ROLE)
            .summary("Drops a role")
            .required("roleName")
            .ddl(proxy, call -> new DdlRequest.DropRole(role(call), /* force= */ false)),
        RestRoute.post("/roles/grant_privilege", Operation.OPERATE_PRIVILEGE)
            .summary("Grants a privilege on an object")
            .required("roleName", "objectType", "objectName", "privilege")
            .ddl(proxy, call -> operatePrivilege(call, /* revoke= */ false)),
        RestRoute.post("/roles/revoke_privilege", Operation.OPERATE_PRIVILEGE)
            .summary("Revokes a privilege on an object")
            .required("roleName", "objectType", "objectName", "privilege")
            .ddl(proxy, call -> operatePrivilege(call, /* revoke= */ true)),
        RestRoute.post("/roles/grant_privilege_v2", Operation.OPERATE_PRIVILEGE_V2)
            .summary("Grants a privilege or privilege group")
            .required("roleName", "privilege")
            .optional("collectionName")
            .ddl(proxy, call -> operatePrivilegeV2(call, /* revoke= */ false)),
        RestRoute.post("/roles/revoke_privilege_v2", Operation.OPERATE_PRIVILEGE_V2)
            .summary("Revokes a privilege or privilege group")
            .required("roleName", "privilege")
            .optional("collectionName")
            .ddl(proxy, call -> operatePrivilegeV2(call, /* revoke= */ true)));
  }

  private static DdlRequest create(RestCall call) {
    return new DdlRequest.CreateRole(role(call), call.getString("description", ""));
  }

  private static DdlRequest alter(RestCall call) {
    return new DdlRequest.AlterRole(role(call), call.getString("description", ""));
  }

  private static String role(RestCall call) {
    return call.requireString("roleName").strip();
  }

  /// Builds a v1 grant or revocation, which is *typed*: the client supplies the object type.
  private static DdlRequest operatePrivilege(RestCall call, boolean revoke) {
    GrantMeta.Scope scope =
        new GrantMeta.Scope(
            call.database(), call.requireString("objectType"), call.requireString("objectName"));
    return new DdlRequest.OperatePrivilege(
        new GrantMeta(role(call), scope, call.requireString("privilege"), call.user()),
        /* typed= */ true,
        revoke);
  }

  /// Builds a v2 grant or revocation, whose object type follows from the privilege.
  private static DdlRequest operatePrivilegeV2(RestCall call, boolean revoke) {
    String privilege = call.requireString("privilege");
    GrantMeta.Scope scope =
        new GrantMeta.Scope(
            call.getString("dbName", DatabaseMeta.DEFAULT_NAME),
            Privileges.typeOf(privilege),
            call.getString("collectionName", ""));
    return new DdlRequest.OperatePrivilege(
        new GrantMeta(role(call), scope, privilege, call.user()), /* typed= */ false, revoke);
  }

  private CompletableFuture<ObjectNode> list(RestCall call) {
    return proxy
        .read(call.context(), CatalogService.describeRbac())
        .thenApply(access -> RestJson.names(access.roles().keySet()));
  }

  private CompletableFuture<ObjectNode> describe(RestCall call) {
    String role = role(call);
    // The empty object type and name select all objects of the database.
    return proxy
        .listGrants(call.context(), role, new GrantMeta.Scope(call.database(), "", ""))
        .thenCombine(
            proxy.findRole(call.context(), role),
            (grants, found) -> {
              ArrayNode list = RestJson.NODES.arrayNode();
              for (GrantMeta grant : grants) {
                list.addObject()
                    .put("objectType", grant.scope().objectType())
                    .put("objectName", grant.scope().object())
                    .put("privilege", grant.privilege())
                    .put("dbName", grant.scope().database())
                    .put("grantor", grant.grantor());
              }
              ObjectNode members = RestJson.data(list);
              return members.put("description", found.map(RoleMeta::description).orElse(""));
            });
  }
}
