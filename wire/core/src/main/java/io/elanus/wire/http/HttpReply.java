package io.elanus.wire.http;

import java.nio.charset.StandardCharsets;
import java.util.Collections;
import java.util.Iterator;
import java.util.Map;
import java.util.TreeMap;

/// The response to an [HttpCall].
///
/// Not thread-safe: a streamed body can be consumed only once.
///
/// @param status the HTTP status code
/// @param contentType the value of the `Content-Type` header
/// @param headers additional response headers
/// @param body the whole body, or the first chunk of a streamed body; must not be modified
/// @param remainingChunks produces further chunks on an event loop as the client reads them
public record HttpReply(
    int status,
    String contentType,
    Map<String, String> headers,
    byte[] body,
    Iterator<byte[]> remainingChunks) {
  /// Creates a response whose body is complete.
  public HttpReply(int status, String contentType, Map<String, String> headers, byte[] body) {
    this(status, contentType, headers, body, Collections.emptyIterator());
  }

  /// Returns this response with additional headers.
  public HttpReply withHeaders(Map<String, String> added) {
    Map<String, String> all = new TreeMap<>(headers);
    all.putAll(added);
    return new HttpReply(status, contentType, all, body, remainingChunks);
  }

  /// Creates a response from UTF-8 JSON.
  public static HttpReply json(int status, byte[] body) {
    return new HttpReply(status, "application/json; charset=utf-8", Map.of(), body);
  }

  /// Creates a plain text response.
  public static HttpReply text(int status, String body) {
    return new HttpReply(
        status, "text/plain; charset=utf-8", Map.of(), body.getBytes(StandardCharsets.UTF_8));
  }
}
