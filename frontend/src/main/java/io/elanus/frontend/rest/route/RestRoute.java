package io.elanus.frontend.rest.route;

import io.elanus.base.error.DbException;
import io.elanus.wire.access.Operation;
import java.util.ArrayList;
import java.util.List;
import tools.jackson.databind.JsonNode;

/// The declaration of a REST v2 route, from which dispatch, authorization and the OpenAPI document
/// are derived.
///
/// Immutable.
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
    private List<String> rejected = List.of();

    private Builder(String path, Operation operation) {
      this.path = path;
      this.operation = operation;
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

    /// Names members that select rows elsewhere. If this route ignored them like other unknown
    /// members, it would affect other rows than the client intends.
    Builder rejected(String... members) {
      rejected = List.of(members);
      return this;
    }

    RestRoute handler(RouteHandler handler) {
      return new RestRoute(
          path,
          operation,
          summary,
          required,
          optional,
          call -> {
            rejected.forEach(member -> rejectIfSet(member, call.body().path(member)));
            return handler.handle(call);
          });
    }

    private void rejectIfSet(String member, JsonNode value) {
      boolean isUnset =
          value.isMissingNode()
              || value.isNull()
              || (value.isContainer() ? value.isEmpty() : value.asString().isEmpty());
      if (!isUnset) {
        throw DbException.invalid(
            "%s does not support %s; expected %s and optionally %s"
                .formatted(path, member, required, optional));
      }
    }
  }
}
