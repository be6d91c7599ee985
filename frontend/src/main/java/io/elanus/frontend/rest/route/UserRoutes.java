package io.elanus.frontend.rest.route;

import io.elanus.frontend.rest.convert.RestCall;
import io.elanus.frontend.rest.convert.RestJson;
import io.elanus.role.proxy.api.Credentials;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.role.proxy.api.UserUpdate;
import io.elanus.wire.meta.UserMeta;
import io.elanus.wire.service.DdlRequest;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/// The `/users` routes. Unlike in gRPC, passwords are not Base64-encoded.
///
/// Thread-safe.
public final class UserRoutes {
  private final ProxyApi proxy;

  public UserRoutes(ProxyApi proxy) {
    this.proxy = proxy;
  }

  public void register(Map<String, RouteHandler> routes) {
    routes.put("/users/list", this::list);
    routes.put("/users/describe", this::describe);
    routes.put("/users/create", this::create);
    routes.put("/users/update_password", this::update);
    routes.put("/users/drop", this::drop);
  }

  private CompletableFuture<ObjectNode> list(RestCall call) {
    return proxy
        .describeRbac(call.context())
        .thenApply(access -> {
          ArrayNode names = RestJson.NODES.arrayNode();
          access.users().keySet().forEach(names::add);
          return RestJson.data(names);
        });
  }

  /// Returns the roles of a user. An unknown user yields an empty list, not an error.
  private CompletableFuture<ObjectNode> describe(RestCall call) {
    String name = call.requireString("userName");
    return proxy
        .findUser(call.context(), name)
        .thenApply(found -> {
          UserMeta user = found.orElse(null);
          ArrayNode roles = RestJson.NODES.arrayNode();
          if (user != null) {
            user.roles().forEach(roles::add);
          }
          return RestJson.data(roles).put("description", user == null ? "" : user.description());
        });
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

  private CompletableFuture<ObjectNode> drop(RestCall call) {
    return proxy
        .ddl(
            call.context(), new DdlRequest.DeleteCredential(call.requireString("userName").strip()))
        .thenApply(_ -> RestJson.empty());
  }
}
