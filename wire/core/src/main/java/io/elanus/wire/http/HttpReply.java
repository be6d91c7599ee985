package io.elanus.wire.http;

import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.TreeMap;

/// The answer to an [HttpCall].
///
/// Immutable; nobody may write `body` any more.
public record HttpReply(int status, String contentType, Map<String, String> headers, byte[] body) {
  public static HttpReply json(int status, byte[] body) {
    return new HttpReply(status, "application/json; charset=utf-8", Map.of(), body);
  }

  public static HttpReply text(int status, String body) {
    return new HttpReply(
        status, "text/plain; charset=utf-8", Map.of(), body.getBytes(StandardCharsets.UTF_8));
  }

  public static HttpReply html(String body) {
    return new HttpReply(
        200, "text/html; charset=utf-8", Map.of(), body.getBytes(StandardCharsets.UTF_8));
  }

  /// Returns this response with additional headers.
  public HttpReply withHeaders(Map<String, String> more) {
    Map<String, String> all = new TreeMap<>(headers);
    all.putAll(more);
    return new HttpReply(status, contentType, all, body);
  }
}
