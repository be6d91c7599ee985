package io.elanus.frontend.rest.route;

import io.elanus.frontend.rest.convert.RestCall;
import io.elanus.frontend.rest.convert.RestJson;
import io.elanus.role.proxy.api.Credentials;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.role.proxy.api.UserUpdate;
import io.elanus.wire.access.Operation;
import io.elanus.wire.meta.UserMeta;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.DdlRequest;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import tools.jackson.databind.node.ObjectNode;

/// The `/users` routes. Unlike in gRPC, passwords are not Base64-encoded.
///
/// Thread-safe.
final class UserRoutes {
  private final ProxyApi proxy;

  UserRoutes(ProxyApi proxy) {
    this.proxy = proxy;
  }

  List<RestRoute> routes() {
    return List.of(
        RestRoute.post("/users/list", Operation.LIST_CRED_USERS)
            .summary("Lists the users")
            .handler(this::list),
        RestRoute.post("/users/describe", Operation.SELECT_USER)
            .summary("Returns the roles of a user")
            .required("userName")
            .handler(this::describe),
        RestRoute.post("/users/create", Operation.CREATE_CREDENTIAL)
            .summary("Creates a user")
            .required("userName", "password")
            .optional("description")
            .handler(this::create),
        RestRoute.post("/users/update_password", Operation.UPDATE_CREDENTIAL)
            .summary("Changes the password or description of a user")
            .required("userName")
            .optional("password", "newPassword", "description")
            .handler(this::update),
        RestRoute.post("/users/drop", Operation.DELETE_CREDENTIAL)
            .summary("Drops a user")
            .required("userName")
            .ddl(proxy, UserRoutes::drop),
        RestRoute.post("/users/grant_role", Operation.OPERATE_USER_ROLE)
            .summary("Grants a role to a user")
            .required("userName", "roleName")
            .ddl(proxy, call -> operateUserRole(call, /* add= */ true)),
        RestRoute.post("/users/revoke_role", Operation.OPERATE_USER_ROLE)
            .summary("Revokes a role from a user")
            .required("userName", "roleName")
            .ddl(proxy, call -> operateUserRole(call, /* add= */ false)));
  }

  private CompletableFuture<ObjectNode> list(RestCall call) {
    return proxy
        .read(call.context(), CatalogService.describeRbac())
        .thenApply(access -> RestJson.names(access.users().keySet()));
  }

  /// Returns the roles of a user. An unknown user yields an empty list, not an error.
  private CompletableFuture<ObjectNode> describe(RestCall call) {
    String name = call.requireString("userName");
    return proxy
        .findUser(call.context(), name)
        .thenApply(user ->
            RestJson.names(user.isEmpty() ? List.of() : user.get().roles())
                .put("description", user.map(UserMeta::description).orElse("")));
  }

  private CompletableFuture<ObjectNode> create(RestCall call) {
    Credentials user =
        new Credentials(call.requireString("userName"), call.requireString("password"));
    return proxy
        .createUser(call.context(), user, call.getString("description", ""))
        .thenApply(_ -> RestJson.empty());
  }

  private CompletableFuture<ObjectNode> update(RestCall call) {
    Credentials current =
        new Credentials(call.requireString("userName"), call.getString("password", ""));
    String password = call.getString("newPassword", "");
    String description =
        call.body().hasNonNull("description") ? call.getString("description", "") : null;
    return proxy
        .updateUser(
            call.context(),
            new UserUpdate(current, password.isEmpty() ? null : password, description))
        .thenApply(_ -> RestJson.empty());
  }

  private static DdlRequest drop(RestCall call) {
    return new DdlRequest.DeleteCredential(call.requireString("userName").strip());
  }

  private static DdlRequest operateUserRole(RestCall call, boolean add) {
    return new DdlRequest.OperateUserRole(
        call.requireString("userName").strip(), call.requireString("roleName").strip(), add);
  }
}
