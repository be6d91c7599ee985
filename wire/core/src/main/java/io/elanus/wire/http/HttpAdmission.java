package io.elanus.wire.http;

import java.util.concurrent.CompletableFuture;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/// The decision on a request whose body has not been read yet.
///
/// @param user the user whose share of the memory the request takes; empty if clients are not
///   authenticated and the address identifies them; null for the port's small allowance for
///   anonymous requests
/// @param readsBody whether the handler needs the body
/// @param handler handles the request. The body of an anonymous request is empty if the client sent
///   more than a few kilobytes.
public record HttpAdmission(@Nullable String user, boolean readsBody, HttpHandler handler) {
  /// Admits a request with a body of any size.
  public static HttpAdmission of(String user, HttpHandler handler) {
    return new HttpAdmission(user, /* readsBody= */ true, handler);
  }

  /// Admits a request with a small body.
  public static HttpAdmission anonymous(HttpHandler handler) {
    return new HttpAdmission(/* user= */ null, /* readsBody= */ true, handler);
  }

  /// Admits a request without reading its body. It takes no memory, so `handler` must respond at
  /// once.
  public static HttpAdmission unread(HttpHandler handler) {
    return new HttpAdmission(/* user= */ null, /* readsBody= */ false, handler);
  }

  /// Responds without reading the body.
  public static HttpAdmission reply(HttpReply reply) {
    return unread(_ -> CompletableFuture.completedFuture(reply));
  }

  /// Returns this decision with `change` applied to the response.
  public HttpAdmission mapReply(UnaryOperator<HttpReply> change) {
    return new HttpAdmission(user, readsBody, call -> handler.handle(call).thenApply(change));
  }
}
