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

  /// Decides on a request before its body is read. A port calls this instead of [#handle], on a
  /// network event loop.
  ///
  /// @param head the request with an empty body
  default CompletableFuture<HttpAdmission> admit(HttpCall head) {
    return CompletableFuture.completedFuture(HttpAdmission.anonymous(this));
  }

  /// A handler that routes and authenticates in [#admit].
  @FunctionalInterface
  interface Admitting extends HttpHandler {
    @Override
    CompletableFuture<HttpAdmission> admit(HttpCall head);

    @Override
    @SuppressWarnings("FunctionalInterfaceMethodChanged") // Both methods give the same response.
    default CompletableFuture<HttpReply> handle(HttpCall call) {
      return admit(call).thenCompose(admission -> admission.handler().handle(call));
    }
  }
}
