package io.elanus.wire.http;

import java.io.ByteArrayInputStream;
import java.io.InputStream;
import java.io.SequenceInputStream;
import java.nio.charset.StandardCharsets;
import java.util.Collections;
import java.util.Enumeration;
import java.util.Iterator;
import java.util.Map;
import java.util.TreeMap;

/// The answer to an [HttpCall].
///
/// Single use. Nobody may modify `body`.
///
/// @param body the whole body, or the first chunk of a streamed one
/// @param remainingChunks produces the remaining chunks as the client reads them, on an event loop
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

  /// Returns the body as a stream, which consumes [#remainingChunks].
  @SuppressWarnings("JdkObsolete") // SequenceInputStream takes no Iterator.
  public InputStream openBody() {
    return new SequenceInputStream(
        new ByteArrayInputStream(body),
        new SequenceInputStream(
            new Enumeration<InputStream>() {
              @Override
              public boolean hasMoreElements() {
                return remainingChunks.hasNext();
              }

              @Override
              public InputStream nextElement() {
                return new ByteArrayInputStream(remainingChunks.next());
              }
            }));
  }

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
}
