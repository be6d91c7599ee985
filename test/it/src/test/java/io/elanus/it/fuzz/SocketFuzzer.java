package io.elanus.it.fuzz;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.Socket;
import java.nio.charset.StandardCharsets;

/// Sends malformed HTTP over raw sockets: random bytes, oversized headers and incomplete bodies.
/// The server may respond or disconnect, provided that it keeps serving other clients.
///
/// Not thread-safe.
final class SocketFuzzer {
  private static final int READ_TIMEOUT_MS = 200;
  private static final String POST =
      "POST /v2/vectordb/collections/list HTTP/1.1\r\nHost: localhost\r\n";

  private final String host;
  private final int port;

  SocketFuzzer(String host, int port) {
    this.host = host;
    this.port = port;
  }

  /// Opens a connection, sends one payload and disconnects.
  void sendPayload(FuzzValues values) {
    try (Socket socket = new Socket(host, port)) {
      socket.setSoTimeout(READ_TIMEOUT_MS);
      OutputStream out = socket.getOutputStream();
      out.write(bytes(values));
      out.flush();
      if (values.oneIn(3)) {
        socket.shutdownOutput();
      }
      if (values.oneIn(4)) {
        InputStream in = socket.getInputStream();
        in.read(new byte[4096]);
      }
    } catch (IOException e) {
      // A disconnect or read timeout is acceptable.
    }
  }

  private static byte[] bytes(FuzzValues values) {
    return switch (values.nextInt(9)) {
      case 0 -> values.bytes();
      case 1 ->
          text(
              "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
                  + new String(values.bytes(), StandardCharsets.ISO_8859_1));
      case 2 -> text("PR");
      case 3 -> text(POST + "Content-Length: 100000000\r\n\r\n{");
      case 4 -> text(POST + "Content-Length: -5\r\n\r\n{}");
      case 5 -> text(POST + "Transfer-Encoding: chunked\r\n\r\nFFFFFFFFFF\r\n{}");
      case 6 -> text(POST + "X: " + "x".repeat(1 << values.nextInt(20)) + "\r\n\r\n");
      case 7 -> text("GET /v2/vectordb/%zz?%=%%% HTTP/1.1\r\n\r\n");
      default -> text(POST + "Content-Length: 2\r\nExpect: 100-continue\r\n\r\n{}" + POST);
    };
  }

  private static byte[] text(String text) {
    return text.getBytes(StandardCharsets.ISO_8859_1);
  }
}
