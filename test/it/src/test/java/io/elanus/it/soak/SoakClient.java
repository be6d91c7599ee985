package io.elanus.it.soak;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.google.protobuf.CodedInputStream;
import io.elanus.base.error.ErrorCode;
import io.elanus.wire.proto.common.Status;
import io.grpc.CallOptions;
import io.grpc.ManagedChannel;
import io.grpc.MethodDescriptor;
import io.grpc.StatusRuntimeException;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.stub.ClientCalls;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/// One client's gRPC and REST connections. Only the start of a response is retained, so that the
/// test needs far less memory than the server.
final class SoakClient implements AutoCloseable {
  private static final Pattern CODE = Pattern.compile("\"code\":(\\d+)");
  private static final Pattern COUNT = Pattern.compile("\"count\\(\\*\\)\":(\\d+)");

  /// The server returned an error code, or the deadline passed.
  static final class Rejected extends RuntimeException {
    final int code;

    Rejected(int code, String message) {
      super(code + " " + message);
      this.code = code;
    }
  }

  /// Sends the given bytes, and extracts the status, which is the first field of a response.
  private static final class StatusOnly implements MethodDescriptor.Marshaller<ByteString> {
    @Override
    public InputStream stream(ByteString request) {
      return request.newInput();
    }

    @Override
    public ByteString parse(InputStream response) {
      try {
        CodedInputStream in = CodedInputStream.newInstance(response);
        in.readTag();
        return in.readBytes();
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }
  }

  private final int port;
  private final ManagedChannel channel;
  private final HttpClient http =
      HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();

  SoakClient(int port) {
    this.port = port;
    channel =
        NettyChannelBuilder.forAddress("127.0.0.1", port)
            .usePlaintext()
            .disableRetry()
            .maxInboundMessageSize(Integer.MAX_VALUE)
            .build();
  }

  void grpc(MethodDescriptor<?, ?> method, ByteString request, int timeoutS) throws IOException {
    try {
      Status status =
          Status.parseFrom(
              ClientCalls.blockingUnaryCall(
                  channel,
                  method.toBuilder(new StatusOnly(), new StatusOnly()).build(),
                  CallOptions.DEFAULT.withDeadlineAfter(timeoutS, TimeUnit.SECONDS),
                  request));
      if (status.getCode() != 0) {
        throw new Rejected(status.getCode(), status.getReason());
      }
    } catch (StatusRuntimeException e) {
      // The server resets the stream if it notices the deadline first.
      throw switch (e.getStatus().getCode()) {
        case DEADLINE_EXCEEDED, CANCELLED ->
            new Rejected(ErrorCode.DEADLINE_EXCEEDED.number(), e.toString());
        default -> e;
      };
    }
  }

  /// Posts a JSON object and returns the start of the response.
  ///
  /// @param members the object's further members, with single quotes in place of double quotes
  String rest(String route, String collection, String members)
      throws IOException, InterruptedException {
    HttpRequest request =
        HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + port + "/v2/vectordb/" + route))
            .timeout(Duration.ofMinutes(2))
            .POST(HttpRequest.BodyPublishers.ofString(body(collection, members)))
            .build();
    try (InputStream in = http.send(request, HttpResponse.BodyHandlers.ofInputStream()).body()) {
      String start = new String(in.readNBytes(1024), UTF_8);
      in.transferTo(OutputStream.nullOutputStream());
      int code = number(CODE, start);
      if (code != 0) {
        throw new Rejected(code, route + " " + start);
      }
      return start;
    }
  }

  int count(String collection, String filter) throws IOException, InterruptedException {
    return number(
        COUNT,
        rest(
            "entities/query",
            collection,
            "'outputFields':['count(*)'],'consistencyLevel':'Strong','filter':'" + filter + "'"));
  }

  /// Sends a query whose declared length exceeds its body by `withheldBytes`, and leaves the
  /// response unread.
  Socket stall(String collection, String members, int withheldBytes) throws IOException {
    return stall("entities/query", collection, members, withheldBytes);
  }

  Socket stall(String route, String collection, String members, int withheldBytes)
      throws IOException {
    String body = body(collection, members);
    Socket socket = new Socket(InetAddress.getLoopbackAddress(), port);
    socket
        .getOutputStream()
        .write(
            "POST /v2/vectordb/%s HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: %d\r\n\r\n%s"
                .formatted(route, body.length() + withheldBytes, body)
                .getBytes(UTF_8));
    return socket;
  }

  private static String body(String collection, String members) {
    return ("{'collectionName':'" + collection + (members.isEmpty() ? "'" : "',") + members + "}")
        .replace('\'', '"');
  }

  private static int number(Pattern pattern, String response) {
    Matcher matcher = pattern.matcher(response);
    assertThat(matcher.find()).as(response).isTrue();
    return Integer.parseInt(matcher.group(1));
  }

  @Override
  public void close() {
    channel.shutdownNow();
    http.shutdownNow();
  }
}
