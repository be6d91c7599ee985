package io.elanus.frontend.rest.route;

import io.elanus.frontend.rest.convert.RestCall;
import java.util.concurrent.CompletableFuture;
import tools.jackson.databind.node.ObjectNode;

/// Executes the requests of one REST route.
///
/// Thread-safe. A handler may run on an event loop and must not block.
@FunctionalInterface
public interface RouteHandler {
  /// Executes a request. Throwing an exception is equivalent to failing the future with it.
  ///
  /// @return the members of the response body, such as `data` and `cost`; `code` defaults to 0
  CompletableFuture<ObjectNode> handle(RestCall call);
}
