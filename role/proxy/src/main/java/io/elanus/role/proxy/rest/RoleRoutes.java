package io.elanus.role.proxy.rest;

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

/// Roles, what is granted to them, and privilege groups (rest-v2.md, section 4).
///
/// Thread-safe: stateless.
final class RoleRoutes {
  private final ProxyApi proxy;

  RoleRoutes(ProxyApi proxy) {
    this.proxy = proxy;
  }

  void register(Map<String, RouteHandler> routes) {
    routes.put("/roles/list", this::list);
    routes.put("/roles/describe", this::describe);
    routes.put(
        "/roles/create",
        ddl(call -> new DdlRequest.CreateRole(role(call), call.text("description", ""))));
    routes.put(
        "/roles/alter",
        ddl(call -> new DdlRequest.AlterRole(role(call), call.text("description", ""))));
    routes.put("/roles/drop", ddl(call -> new DdlRequest.DropRole(role(call), false)));
    routes.put("/roles/grant_privilege", ddl(call -> typed(call, false)));
    routes.put("/roles/revoke_privilege", ddl(call -> typed(call, true)));
    routes.put("/roles/grant_privilege_v2", ddl(call -> untyped(call, false)));
    routes.put("/roles/revoke_privilege_v2", ddl(call -> untyped(call, true)));
    routes.put("/users/grant_role", ddl(call -> userRole(call, true)));
    routes.put("/users/revoke_role", ddl(call -> userRole(call, false)));
    routes.put("/privilege_groups/list", this::listGroups);
    routes.put(
        "/privilege_groups/create", ddl(call -> new DdlRequest.CreatePrivilegeGroup(group(call))));
    routes.put(
        "/privilege_groups/drop", ddl(call -> new DdlRequest.DropPrivilegeGroup(group(call))));
    routes.put("/privilege_groups/add_privileges_to_group", ddl(call -> members(call, true)));
    routes.put("/privilege_groups/remove_privileges_from_group", ddl(call -> members(call, false)));
  }

  private RouteHandler ddl(Function<RestCall, DdlRequest> request) {
    return call -> proxy.ddl(call.context(), request.apply(call)).thenApply(_ -> RestJson.empty());
  }

  private static String role(RestCall call) {
    return call.required("roleName").strip();
  }

  private static String group(RestCall call) {
    return call.required("privilegeGroupName");
  }

  private static DdlRequest typed(RestCall call, boolean revoke) {
    GrantMeta.Scope on =
        new GrantMeta.Scope(
            call.database(), call.required("objectType"), call.required("objectName"));
    return new DdlRequest.OperatePrivilege(
        new GrantMeta(role(call), on, call.required("privilege"), call.user()), true, revoke);
  }

  private static DdlRequest untyped(RestCall call, boolean revoke) {
    String privilege = call.required("privilege");
    GrantMeta.Scope on =
        new GrantMeta.Scope(
            call.text("dbName", DatabaseMeta.DEFAULT_NAME),
            Privileges.typeOf(privilege),
            call.text("collectionName", ""));
    return new DdlRequest.OperatePrivilege(
        new GrantMeta(role(call), on, privilege, call.user()), false, revoke);
  }

  private static DdlRequest userRole(RestCall call, boolean add) {
    return new DdlRequest.OperateUserRole(call.required("userName").strip(), role(call), add);
  }

  private static DdlRequest members(RestCall call, boolean add) {
    String group = group(call);
    call.requiredNode("privileges");
    return new DdlRequest.OperatePrivilegeGroup(group, call.texts("privileges"), add);
  }

  private CompletableFuture<ObjectNode> list(RestCall call) {
    return proxy
        .users(call.context())
        .thenApply(access -> {
          ArrayNode names = RestJson.NODES.arrayNode();
          access.roles().keySet().forEach(names::add);
          return RestJson.data(names);
        });
  }

  private CompletableFuture<ObjectNode> describe(RestCall call) {
    String role = role(call);
    return proxy
        .grants(call.context(), role, new GrantMeta.Scope(call.database(), "", ""))
        .thenCombine(
            proxy.role(call.context(), role),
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
        .users(call.context())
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
