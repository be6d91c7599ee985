package io.elanus.frontend.rest.route;

import io.elanus.frontend.rest.convert.RestCall;
import io.elanus.frontend.rest.convert.RestJson;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.access.Operation;
import io.elanus.wire.meta.PrivilegeGroupMeta;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.DdlRequest;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/// The `/privilege_groups` routes.
///
/// Thread-safe.
final class PrivilegeGroupRoutes {
  private final ProxyApi proxy;

  PrivilegeGroupRoutes(ProxyApi proxy) {
    this.proxy = proxy;
  }

  List<RestRoute> routes() {
    return List.of(
        RestRoute.post("/privilege_groups/list", Operation.LIST_PRIVILEGE_GROUPS)
            .summary("Lists the privilege groups and their privileges")
            .handler(this::listGroups),
        RestRoute.post("/privilege_groups/create", Operation.CREATE_PRIVILEGE_GROUP)
            .summary("Creates a privilege group")
            .required("privilegeGroupName")
            .ddl(proxy, call -> new DdlRequest.CreatePrivilegeGroup(group(call))),
        RestRoute.post("/privilege_groups/drop", Operation.DROP_PRIVILEGE_GROUP)
            .summary("Drops a privilege group")
            .required("privilegeGroupName")
            .ddl(proxy, call -> new DdlRequest.DropPrivilegeGroup(group(call))),
        RestRoute.post(
                "/privilege_groups/add_privileges_to_group", Operation.OPERATE_PRIVILEGE_GROUP)
            .summary("Adds privileges to a group")
            .required("privilegeGroupName", "privileges")
            .ddl(proxy, call -> operateGroup(call, /* add= */ true)),
        RestRoute.post(
                "/privilege_groups/remove_privileges_from_group", Operation.OPERATE_PRIVILEGE_GROUP)
            .summary("Removes privileges from a group")
            .required("privilegeGroupName", "privileges")
            .ddl(proxy, call -> operateGroup(call, /* add= */ false)));
  }

  private static String group(RestCall call) {
    return call.requireString("privilegeGroupName");
  }

  private static DdlRequest operateGroup(RestCall call, boolean add) {
    return new DdlRequest.OperatePrivilegeGroup(
        group(call), call.requireStrings("privileges"), add);
  }

  private CompletableFuture<ObjectNode> listGroups(RestCall call) {
    return proxy
        .read(call.context(), CatalogService.describeRbac())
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
