package io.elanus.wire.http;

import java.util.concurrent.CompletableFuture;

/// Handles HTTP requests.
///
/// Thread-safe.
@FunctionalInterface
public interface HttpHandler {
  /// Handles one request. Called on a network event loop, so it must not block.
  ///
  /// @return the response; a failed future results in status 500
  CompletableFuture<HttpReply> handle(HttpCall call);
}
