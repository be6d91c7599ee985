package io.elanus.wire.http;

import io.elanus.base.trace.Span;
import io.elanus.wire.service.CallContext;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// One HTTP request, body complete. Header names are lower case, and [#CLIENT] is one of them;
/// `query` holds the decoded query parameters (the last of a name wins).
///
/// `body` is owned by the receiver. Immutable otherwise.
public record HttpCall(
    String method,
    String path,
    Map<String, String> query,
    Map<String, String> headers,
    byte[] body,
    CallContext context) {

  /// Stands for the address that the request came from; no real header has such a name.
  public static final String CLIENT = ":client";

  /// Pseudo-header that identifies the connection; authenticated ones bypass login throttling.
  public static final String CONNECTION = ":connection";

  /// The header of this lower-case name, or null.
  public @Nullable String header(String name) {
    return headers.get(name);
  }

  /// The same call, served by `span`.
  public HttpCall withSpan(Span span) {
    return span.equals(context.span())
        ? this
        : new HttpCall(method, path, query, headers, body, context.withSpan(span));
  }
}
