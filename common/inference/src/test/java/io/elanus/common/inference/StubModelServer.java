package io.elanus.common.inference;

import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.function.UnaryOperator;

/// A loopback HTTP server that acts as a model provider. It records requests and returns scripted
/// responses.
final class StubModelServer implements AutoCloseable {
  record RecordedRequest(String path, String authorization, String body) {}

  final List<RecordedRequest> requests = Collections.synchronizedList(new ArrayList<>());
  final String address;
  volatile int status = 200;

  /// The `Location` header of responses; omitted if empty.
  volatile String location = "";

  /// The `Retry-After` header of responses; omitted if empty.
  volatile String retryAfter = "";

  /// Maps a request body to the response body.
  volatile UnaryOperator<String> handler = body -> "[]";

  private final HttpServer server;

  StubModelServer() throws IOException {
    server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    server.createContext(
        "/",
        exchange -> {
          String body =
              new String(exchange.getRequestBody().readAllBytes(), StandardCharsets.UTF_8);
          String authorization =
              Objects.requireNonNullElse(
                  exchange.getRequestHeaders().getFirst("Authorization"), "");
          requests.add(
              new RecordedRequest(exchange.getRequestURI().toString(), authorization, body));
          byte[] response = handler.apply(body).getBytes(StandardCharsets.UTF_8);
          if (!location.isEmpty()) {
            exchange.getResponseHeaders().set("Location", location);
          }
          if (!retryAfter.isEmpty()) {
            exchange.getResponseHeaders().set("Retry-After", retryAfter);
          }
          exchange.sendResponseHeaders(status, response.length);
          exchange.getResponseBody().write(response);
          exchange.close();
        });
    server.start();
    address = "http://127.0.0.1:" + server.getAddress().getPort();
  }

  @Override
  public void close() {
    server.stop(0);
  }
}
