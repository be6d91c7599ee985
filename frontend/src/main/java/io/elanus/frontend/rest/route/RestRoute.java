package io.elanus.frontend.rest.route;

import io.elanus.frontend.rest.convert.RestCall;
import io.elanus.frontend.rest.convert.RestJson;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.access.Operation;
import io.elanus.wire.service.DdlRequest;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import java.util.stream.Stream;

/// The declaration of a REST v2 route, from which dispatch, authorization and the OpenAPI document
/// are derived.
///
/// @param path relative to `/v2/vectordb`
/// @param operation determines the required privilege; usually that of the equivalent gRPC method
/// @param summary a one-line description for the API reference
/// @param required the body members without which `handler` rejects the request
/// @param optional the other body members, except for `dbName`, which every route accepts
public record RestRoute(
    String path,
    Operation operation,
    String summary,
    List<String> required,
    List<String> optional,
    RouteHandler handler) {
  /// Starts the declaration of a route. All v2 routes use the POST method.
  static Builder post(String path, Operation operation) {
    return new Builder(path, operation);
  }

  /// Returns the required members followed by the optional ones.
  public List<String> members() {
    List<String> members = new ArrayList<>(required);
    members.addAll(optional);
    return members;
  }

  /// Collects a declaration, which [#handler] completes.
  static final class Builder {
    private final String path;
    private final Operation operation;
    private String summary = "";
    private List<String> required = List.of();
    private List<String> optional = List.of();
    private boolean actsOnRows;

    private Builder(String path, Operation operation) {
      this.path = path;
      this.operation = operation;
      this.actsOnRows = path.startsWith("/entities/");
    }

    Builder summary(String summary) {
      this.summary = summary;
      return this;
    }

    Builder required(String... members) {
      required = List.of(members);
      return this;
    }

    Builder optional(String... members) {
      optional = List.of(members);
      return this;
    }

    /// Makes the route reject the [RowMembers] that it does not declare, as all `/entities` routes
    /// do.
    Builder actsOnRows() {
      actsOnRows = true;
      return this;
    }

    /// Completes a route that runs the DDL built by `toDdl` and responds with empty `data`.
    RestRoute ddl(ProxyApi proxy, Function<RestCall, DdlRequest> toDdl) {
      return handler(
          call -> proxy.ddl(call.context(), toDdl.apply(call)).thenApply(_ -> RestJson.empty()));
    }

    RestRoute handler(RouteHandler handler) {
      List<String> declared = Stream.concat(required.stream(), optional.stream()).toList();
      RouteHandler checked =
          call -> {
            if (actsOnRows) {
              RowMembers.check(path, call.body(), declared);
            } else {
              Spellings.check(call.body(), declared);
            }
            return handler.handle(call);
          };
      return new RestRoute(path, operation, summary, required, optional, checked);
    }
  }
}
