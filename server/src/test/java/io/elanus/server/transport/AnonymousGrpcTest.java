package io.elanus.server.transport;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.MemoryPool;
import io.elanus.base.memory.MemoryUse;
import io.elanus.base.random.Rng;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.SystemClock;
import io.elanus.frontend.grpc.CallGate;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.elanus.wire.proto.milvus.QueryRequest;
import io.elanus.wire.proto.milvus.QueryResults;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import io.grpc.ServerInterceptors;
import io.grpc.Status;
import io.grpc.health.v1.HealthCheckRequest;
import io.grpc.health.v1.HealthCheckResponse;
import io.grpc.health.v1.HealthGrpc;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.protobuf.services.HealthStatusManager;
import io.grpc.stub.StreamObserver;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.HexFormat;
import java.util.Iterator;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/// Tests what a gRPC client can make the server hold before it is identified.
@Timeout(300)
@SuppressWarnings("NullAway.Init") // Each test starts the server with its own timeout.
class AnonymousGrpcTest {
  private static final int MB = 1 << 20;
  private static final int DATA = 0;
  private static final int HEADERS = 1;
  private static final int RST_STREAM = 3;
  private static final int SETTINGS = 4;
  private static final int HEADER_TABLE_SIZE = 1;
  private static final int INITIAL_WINDOW_SIZE = 4;

  private final MemoryBudget budget = new MemoryBudget(20 * MB, 20 * MB);
  private final MemoryPool requests = budget.pool(MemoryUse.REQUESTS);
  private final EventLoops loops = new EventLoops("test", 1, Thread::startVirtualThread);
  private final BlockingQueue<HeldCall> held = new LinkedBlockingQueue<>();
  private PortServer server;
  private ManagedChannel channel;

  private record HeldCall(CallGate gate, ServerCall<?, ?> call) {}

  /// Leaves the decision on each call to the test.
  private final class Holding implements ServerInterceptor {
    @Override
    public <Q, R> ServerCall.Listener<Q> interceptCall(
        ServerCall<Q, R> call, Metadata headers, ServerCallHandler<Q, R> next) {
      CallGate.current().hold();
      held.add(new HeldCall(CallGate.current(), call));
      return next.startCall(call, headers);
    }
  }

  private static final class Service extends MilvusServiceGrpc.MilvusServiceImplBase {
    @Override
    public void query(QueryRequest request, StreamObserver<QueryResults> response) {
      response.onNext(QueryResults.newBuilder().setSessionTs(request.getExpr().length()).build());
      response.onCompleted();
    }
  }

  private void start(Duration timeout) throws IOException {
    server =
        new PortServer(
            new PortConfig("127.0.0.1", /* port= */ 0, 20 * MB, timeout, /* netThreads= */ 1),
            /* tls= */ null,
            loops,
            List.of(
                ServerInterceptors.intercept(new Service(), new Holding()),
                new HealthStatusManager().getHealthService().bindService()),
            _ -> new CompletableFuture<>(),
            new Admission(SystemClock.INSTANCE, new Rng(1), budget, _ -> Runnable::run),
            timeout);
    channel = NettyChannelBuilder.forAddress("127.0.0.1", server.port()).usePlaintext().build();
  }

  @AfterEach
  void stop() {
    channel.shutdownNow();
    server.close();
    loops.close();
  }

  private static QueryRequest query(int bytes) {
    return QueryRequest.newBuilder().setExpr("x".repeat(bytes)).build();
  }

  private static HealthCheckRequest service(String name) {
    return HealthCheckRequest.newBuilder().setService(name).build();
  }

  @Test
  void readsNoMessageBeforeAdmission() throws Exception {
    start(Duration.ofMinutes(1));
    var stub = MilvusServiceGrpc.newFutureStub(channel);
    List<Future<QueryResults>> calls =
        List.of(stub.query(query(MB)), stub.withCompression("gzip").query(query(MB)));
    List<HeldCall> gates = List.of(held.take(), held.take());
    HealthGrpc.newBlockingStub(channel).check(service("")); // Flushes the connection.
    assertThat(requests.reservedBytes()).isZero();

    gates.forEach(call -> call.gate().admit("ann"));
    for (Future<QueryResults> call : calls) {
      assertThat(call.get().getSessionTs()).isEqualTo(MB);
    }
  }

  @Test
  void deniesMessageUnread() throws Exception {
    start(Duration.ofMinutes(1));
    var stub = MilvusServiceGrpc.newFutureStub(channel);
    for (var sender : List.of(stub, stub.withCompression("gzip"))) {
      Future<QueryResults> response = sender.query(query(MB));
      HeldCall call = held.take();
      call.call().close(Status.PERMISSION_DENIED, new Metadata());

      assertThatThrownBy(response::get).hasMessageContaining("PERMISSION_DENIED");
    }
  }

  @Test
  void limitsAnonymousMessages() throws IOException {
    start(Duration.ofMinutes(1));
    var stub = HealthGrpc.newBlockingStub(channel);
    for (var sender : List.of(stub, stub.withCompression("gzip"))) {
      assertThatThrownBy(() -> sender.check(service("x".repeat(5000))))
          .hasMessageContaining("RESOURCE_EXHAUSTED");
    }
  }

  @Test
  void endsAnonymousWatchAtTheDefaultTimeout() throws IOException {
    start(Duration.ofMillis(200));
    Iterator<HealthCheckResponse> watch =
        HealthGrpc.newBlockingStub(channel)
            .withDeadlineAfter(Duration.ofDays(1))
            .watch(service(""));

    // A slow client can miss the deadline before its request has arrived.
    assertThatThrownBy(() -> watch.forEachRemaining(_ -> {}))
        .hasMessageFindingMatch("CANCELLED|DEADLINE_EXCEEDED");
  }

  @Test
  void resetsStreamThatStaysOpenAfterItsResponse() throws IOException {
    start(Duration.ofMinutes(1));
    try (RawClient client = new RawClient(INITIAL_WINDOW_SIZE, MB)) {
      client.call("content-type", "application/grpc");

      assertThat(client.next(RST_STREAM)).isEqualTo("00000000"); // NO_ERROR
    }
  }

  @Test
  void givesIdentifiedClientTimeToHalfCloseAfterItsResponse() throws Exception {
    start(Duration.ofMinutes(1));
    try (RawClient client = new RawClient(INITIAL_WINDOW_SIZE, MB)) {
      String path = "/" + MilvusServiceGrpc.getQueryMethod().getFullMethodName();
      client.call(":path", path, "content-type", "application/grpc");
      client.send(DATA, /* flags= */ 0, /* stream= */ 1, new byte[5]); // An empty message.
      Deadline linger = Deadline.after(SystemClock.INSTANCE, Duration.ofSeconds(1));
      held.take().gate().admit("ann");

      assertThat(client.next(DATA)).isEqualTo("0000000000");
      assertThat(client.next(RST_STREAM)).isEqualTo("00000000"); // NO_ERROR
      assertThat(linger.hasPassed(SystemClock.INSTANCE)).isTrue();
    }
  }

  /// The response to a wrong content type has a body, which the closed window holds back.
  @Test
  void refusesStreamsBeyondTheAllowance() throws IOException {
    start(Duration.ofMinutes(1));
    try (RawClient client = new RawClient(INITIAL_WINDOW_SIZE, 0)) {
      for (int i = 0; i < 80; i++) {
        client.call("content-type", "text/plain");
      }

      assertThat(client.next(RST_STREAM)).isEqualTo("00000007"); // REFUSED_STREAM
      assertThat(requests.reservedBytes()).isZero();
    }
  }

  @Test
  void answersHealthCheckOfAnAddressThatHasFilledItsShare() throws IOException {
    start(Duration.ofMinutes(1));
    try (RawClient client = new RawClient(INITIAL_WINDOW_SIZE, 0)) {
      for (int i = 0; i < 1000; i++) {
        client.call(":path", "/grpc.health.v1.Health/Watch", "content-type", "application/grpc");
      }
      assertThat(client.next(RST_STREAM)).isEqualTo("00000007"); // REFUSED_STREAM

      assertThat(HealthGrpc.newBlockingStub(channel).check(service("")).getStatus())
          .isEqualTo(HealthCheckResponse.ServingStatus.SERVING);
    }
  }

  @Test
  void keepsHeaderTableSmall() throws IOException {
    start(Duration.ofMinutes(1));
    try (RawClient client = new RawClient(HEADER_TABLE_SIZE, Integer.MAX_VALUE)) {
      client.call("content-type", "application/grpc");

      // The block starts with table size updates, of which the last must not be the client's value.
      assertThat(client.next(HEADERS)).doesNotMatch("^3fe0ffffff07(?!3fe11f).*");
    }
  }

  @Test
  void disconnectsClientWhoseHeaderSplitsIntoHundreds() throws IOException {
    start(Duration.ofMinutes(1));
    try (RawClient client = new RawClient(INITIAL_WINDOW_SIZE, MB)) {
      client.call("a-bin", ",".repeat(120), "b-bin", ",".repeat(120));

      assertThatThrownBy(() -> client.next(HEADERS)).isInstanceOf(IOException.class);
    }
  }

  /// An HTTP/2 client that never finishes a request and never opens a window.
  private final class RawClient implements AutoCloseable {
    private final Socket socket = new Socket(InetAddress.getLoopbackAddress(), server.port());
    private int nextStream = 1;

    RawClient(int setting, int value) throws IOException {
      socket.getOutputStream().write("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".getBytes(US_ASCII));
      send(SETTINGS, 0, 0, ByteBuffer.allocate(6).putShort((short) setting).putInt(value).array());
    }

    private void send(int type, int flags, int stream, byte[] payload) throws IOException {
      ByteBuffer frame = ByteBuffer.allocate(9 + payload.length);
      frame.putInt(payload.length << 8 | type).put((byte) flags).putInt(stream).put(payload);
      socket.getOutputStream().write(frame.array());
    }

    /// Starts a call with further headers: names and values of less than 127 bytes.
    void call(String... headers) throws IOException {
      ByteArrayOutputStream block = new ByteArrayOutputStream();
      // POST, http, and the path "/" unless another is given.
      block.writeBytes(HexFormat.of().parseHex(headers[0].equals(":path") ? "8386" : "838684"));
      for (int i = 0; i < headers.length; i++) {
        if (i % 2 == 0) {
          block.write(0); // A literal header that is not indexed.
        }
        block.write(headers[i].length());
        block.writeBytes(headers[i].getBytes(US_ASCII));
      }
      send(HEADERS, /* flags= */ 4, nextStream, block.toByteArray()); // END_HEADERS
      nextStream += 2;
    }

    /// Returns the payload of the next frame of `type` in hexadecimal.
    String next(int type) throws IOException {
      DataInputStream in = new DataInputStream(socket.getInputStream());
      while (true) {
        int lengthAndType = in.readInt();
        in.skipNBytes(5);
        byte[] payload = in.readNBytes(lengthAndType >>> 8);
        if ((lengthAndType & 0xff) == type) {
          return HexFormat.of().formatHex(payload);
        }
      }
    }

    @Override
    public void close() throws IOException {
      socket.close();
    }
  }
}
