package io.elanus.frontend.rest.route;

import io.elanus.frontend.rest.convert.RestCall;
import io.elanus.frontend.rest.convert.RestJson;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.access.Privileges;
import io.elanus.wire.meta.DatabaseMeta;
import io.elanus.wire.meta.GrantMeta;
import io.elanus.wire.meta.PrivilegeGroupMeta;
import io.elanus.wire.meta.RoleMeta;
import io.elanus.wire.service.DdlRequest;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/// The `/roles` routes, which manage roles and their grants.
///
/// Thread-safe.
public final class RoleRoutes {
  private final ProxyApi proxy;

  public RoleRoutes(ProxyApi proxy) {
    this.proxy = proxy;
  }

  public void register(Map<String, RouteHandler> routes) {
    routes.put("/roles/list", this::list);
    routes.put("/roles/describe", this::describe);
    routes.put(
        "/roles/create",
        ddl(call -> new DdlRequest.CreateRole(role(call), call.getString("description", ""))));
    routes.put(
        "/roles/alter",
        ddl(call -> new DdlRequest.AlterRole(role(call), call.getString("description", ""))));
    routes.put("/roles/drop", ddl(call -> new DdlRequest.DropRole(role(call), false)));
    routes.put("/roles/grant_privilege", ddl(call -> operatePrivilege(call, false)));
    routes.put("/roles/revoke_privilege", ddl(call -> operatePrivilege(call, true)));
    routes.put("/roles/grant_privilege_v2", ddl(call -> operatePrivilegeV2(call, false)));
    routes.put("/roles/revoke_privilege_v2", ddl(call -> operatePrivilegeV2(call, true)));
    routes.put("/users/grant_role", ddl(call -> operateUserRole(call, true)));
    routes.put("/users/revoke_role", ddl(call -> operateUserRole(call, false)));
    routes.put("/privilege_groups/list", this::listGroups);
    routes.put(
        "/privilege_groups/create", ddl(call -> new DdlRequest.CreatePrivilegeGroup(group(call))));
    routes.put(
        "/privilege_groups/drop", ddl(call -> new DdlRequest.DropPrivilegeGroup(group(call))));
    routes.put("/privilege_groups/add_privileges_to_group", ddl(call -> operateGroup(call, true)));
    routes.put(
        "/privilege_groups/remove_privileges_from_group", ddl(call -> operateGroup(call, false)));
  }

  private RouteHandler ddl(Function<RestCall, DdlRequest> request) {
    return call -> proxy.ddl(call.context(), request.apply(call)).thenApply(_ -> RestJson.empty());
  }

  private static String role(RestCall call) {
    return call.requireString("roleName").strip();
  }

  private static String group(RestCall call) {
    return call.requireString("privilegeGroupName");
  }

  private static DdlRequest operatePrivilege(RestCall call, boolean revoke) {
    GrantMeta.Scope scope =
        new GrantMeta.Scope(
            call.database(), call.requireString("objectType"), call.requireString("objectName"));
    return new DdlRequest.OperatePrivilege(
        new GrantMeta(role(call), scope, call.requireString("privilege"), call.user()),
        true,
        revoke);
  }

  private static DdlRequest operatePrivilegeV2(RestCall call, boolean revoke) {
    String privilege = call.requireString("privilege");
    GrantMeta.Scope scope =
        new GrantMeta.Scope(
            call.getString("dbName", DatabaseMeta.DEFAULT_NAME),
            Privileges.typeOf(privilege),
            call.getString("collectionName", ""));
    return new DdlRequest.OperatePrivilege(
        new GrantMeta(role(call), scope, privilege, call.user()), false, revoke);
  }

  private static DdlRequest operateUserRole(RestCall call, boolean add) {
    return new DdlRequest.OperateUserRole(call.requireString("userName").strip(), role(call), add);
  }

  private static DdlRequest operateGroup(RestCall call, boolean add) {
    String group = group(call);
    call.requireNode("privileges");
    return new DdlRequest.OperatePrivilegeGroup(group, call.getStrings("privileges"), add);
  }

  private CompletableFuture<ObjectNode> list(RestCall call) {
    return proxy
        .describeRbac(call.context())
        .thenApply(access -> {
          ArrayNode names = RestJson.NODES.arrayNode();
          access.roles().keySet().forEach(names::add);
          return RestJson.data(names);
        });
  }

  private CompletableFuture<ObjectNode> describe(RestCall call) {
    String role = role(call);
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

  private CompletableFuture<ObjectNode> listGroups(RestCall call) {
    return proxy
        .describeRbac(call.context())
        .thenApply(access -> {
          ObjectNode data = RestJson.NODES.objectNode();
          ArrayNode list = data.putArray("privilegeGroups");
          List<PrivilegeGroupMeta> groups = new ArrayList<>(access.groups().values());
          groups.addAll(access.builtIn());
          for (PrivilegeGroupMeta group : groups) {
            list.addObject()
                .put("privilegeGroupName", group.name())
                .put("privileges", String.join(",", group.privileges()));
          }
          return RestJson.data(data);
        });
  }
}
