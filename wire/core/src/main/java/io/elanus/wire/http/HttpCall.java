package io.elanus.wire.http;

import io.elanus.base.trace.Span;
import io.elanus.wire.service.CallContext;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// An HTTP request, with its complete body or, during admission, without one.
///
/// Immutable, except for `body`, which the handler owns.
///
/// @param method the HTTP method, for example `POST`
/// @param path the request path without the query string
/// @param query the decoded query parameters; the last occurrence of a name wins
/// @param headers keyed by lower-case name, including the pseudo-header [#CLIENT]
/// @param body empty if the request has none
/// @param context the request's deadline, cancellation and memory reservation
public record HttpCall(
    String method,
    String path,
    Map<String, String> query,
    Map<String, String> headers,
    byte[] body,
    CallContext context) {

  /// Pseudo-header with the client's address. Clients cannot send a header with this name.
  public static final String CLIENT = ":client";

  /// Pseudo-header that identifies the connection; authenticated ones bypass login throttling.
  public static final String CONNECTION = ":connection";

  /// Returns the header with this lower-case name, or null.
  public @Nullable String header(String name) {
    return headers.get(name);
  }

  /// Returns this request with the body and the context of `admitted`.
  public HttpCall withBodyOf(HttpCall admitted) {
    return new HttpCall(method, path, query, headers, admitted.body, admitted.context);
  }

  /// Returns this request with `span` as the current span of its context.
  public HttpCall withSpan(Span span) {
    return span.equals(context.span())
        ? this
        : new HttpCall(method, path, query, headers, body, context.withSpan(span));
  }
}
