package io.elanus.server.transport;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.MemoryPool;
import io.elanus.base.memory.MemoryUse;
import io.elanus.base.random.Rng;
import io.elanus.server.rpc.LoopbackNetwork;
import io.elanus.testkit.ManualClock;
import io.elanus.wire.http.HttpAdmission;
import io.elanus.wire.http.HttpCall;
import io.elanus.wire.http.HttpHandler;
import io.elanus.wire.http.HttpReply;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelOutboundHandlerAdapter;
import io.netty.channel.embedded.EmbeddedChannel;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests malformed requests, memory reservation, backpressure and cancellation on HTTP/1.1
/// connections.
@Timeout(value = 300, unit = TimeUnit.SECONDS)
class HttpConnectionTest {
  /// Sends a raw request and reads until the server closes the connection.
  private static String responseTo(String request) throws IOException {
    try (LoopbackNetwork process = new LoopbackNetwork("http");
        Socket socket =
            new Socket(
                InetAddress.getLoopbackAddress(),
                process
                    .listenWith(_ -> CompletableFuture.completedFuture(HttpReply.text(200, "fine")))
                    .port())) {
      socket.setSoTimeout(30_000);
      socket.getOutputStream().write(request.getBytes(StandardCharsets.US_ASCII));
      return new String(socket.getInputStream().readAllBytes(), StandardCharsets.US_ASCII);
    }
  }

  @Test
  void rejectsMalformedRequests() throws IOException {
    assertThat(responseTo("GET /% HTTP/1.1\r\nConnection: close\r\n\r\n")).contains(" 400 ");
    assertThat(responseTo("GET / HTTP/1.1\r\nX: " + "x".repeat(9000) + "\r\n\r\n"))
        .contains(" 400 ");
    assertThat(responseTo("GET / HTTP/1.1\r\nConnection: close\r\n\r\n")).contains("fine");
  }

  /// A fake port with memory for one large body. The test completes its responses.
  private static final class FakePort {
    private static final int BODY_BYTES = 1 << 20;

    final MemoryBudget budget = new MemoryBudget(2 << 20, 8 << 20);
    final ManualClock clock = new ManualClock();
    final List<EmbeddedChannel> channels = new ArrayList<>();
    final List<HttpCall> calls = new ArrayList<>();
    final List<CompletableFuture<HttpReply>> responses = new ArrayList<>();
    final ConnectionLimiter connections = new ConnectionLimiter(budget, /* tls= */ false);

    /// Decides on each request. By default it admits all.
    HttpHandler.Admitting router =
        _ -> CompletableFuture.completedFuture(HttpAdmission.of("ann", this::handle));

    private final PortContext context =
        new PortContext(
            new Admission(clock, new Rng(1), budget, _ -> Runnable::run),
            Duration.ofSeconds(30),
            BODY_BYTES,
            /* internal= */ false);

    CompletableFuture<HttpReply> handle(HttpCall call) {
      calls.add(call);
      responses.add(new CompletableFuture<>());
      return responses.getLast();
    }

    /// Returns the reserved bytes without those of the connections themselves.
    long requestBytes() {
      return budget.reservedBytes()
          - ConnectionLimiter.CONNECTION_BYTES
              * channels.stream().filter(EmbeddedChannel::isOpen).count();
    }

    EmbeddedChannel connect() {
      EmbeddedChannel connection = new EmbeddedChannel();
      connection.freezeTime();
      channels.add(connection);
      HttpConnection.install(connections.admit(connection), context, router);
      return connection;
    }

    void elapse(EmbeddedChannel connection, int seconds) {
      for (int i = 0; i < seconds; i++) {
        clock.advance(Duration.ofSeconds(1));
        connection.advanceTimeBy(1, TimeUnit.SECONDS);
        connection.runPendingTasks();
      }
    }

    void respondToLast() {
      responses.getLast().complete(HttpReply.text(200, "fine"));
    }
  }

  private static void sendHeaders(EmbeddedChannel connection, int bodyBytes) {
    String head = "POST / HTTP/1.1\r\nContent-Length: " + bodyBytes + "\r\n\r\n";
    connection.writeInbound(Unpooled.copiedBuffer(head, StandardCharsets.US_ASCII));
  }

  /// Sends `bytes` of the body. The server reserves the whole body once 32 KiB have arrived, so
  /// 64,000 bytes trigger that.
  private static void sendBody(EmbeddedChannel connection, int bytes) {
    connection.writeInbound(Unpooled.wrappedBuffer(new byte[bytes]));
  }

  /// Returns the output written since the previous call.
  private static String readOutput(EmbeddedChannel connection) {
    connection.runPendingTasks();
    StringBuilder text = new StringBuilder();
    for (ByteBuf part = connection.readOutbound(); part != null; part = connection.readOutbound()) {
      text.append(part.toString(StandardCharsets.US_ASCII));
      part.release();
    }
    return text.toString();
  }

  @Test
  void pausesLargeUploadWhileServingSmallOnes() {
    FakePort port = new FakePort();
    EmbeddedChannel first = port.connect();
    EmbeddedChannel second = port.connect();
    EmbeddedChannel small = port.connect();
    sendHeaders(first, 900_000);
    sendBody(first, 800_000);

    sendHeaders(second, 900_000);
    sendBody(second, 64_000);
    assertThat(second.config().isAutoRead()).isFalse();
    sendHeaders(small, 10);
    sendBody(small, 10);
    port.respondToLast();
    assertThat(readOutput(small)).contains(" 200 ", "fine");

    sendBody(first, 100_000);
    port.respondToLast();
    assertThat(readOutput(first)).contains("fine");
    second.runPendingTasks();
    assertThat(second.config().isAutoRead()).isTrue();
    sendBody(second, 836_000);
    assertThat(port.calls.getLast().body()).hasSize(900_000);
    port.respondToLast();
    assertThat(readOutput(second)).contains("fine");
    assertThat(port.requestBytes()).isZero();
  }

  /// The wait ends one second before the 30-second deadline, with `RATE_LIMIT` (code 8).
  @Test
  void endsMemoryWaitWithRetriableErrorBeforeDeadline() {
    FakePort port = new FakePort();
    EmbeddedChannel connection = port.connect();
    port.budget.pool(MemoryUse.REQUESTS).open("others").grow(1_000_000);
    sendHeaders(connection, 900_000);
    sendBody(connection, 64_000);

    port.elapse(connection, 29);
    sendBody(connection, 836_000);

    assertThat(readOutput(connection)).contains("\"code\":8", "retry later");
    assertThat(port.calls).isEmpty();
  }

  @Test
  void abortsStalledUploadUnderMemoryPressure() {
    FakePort port = new FakePort();
    EmbeddedChannel stalled = port.connect();
    sendHeaders(stalled, 900_000);
    sendBody(stalled, 64_000);
    port.elapse(stalled, 15);
    assertThat(stalled.isOpen()).isTrue();

    CompletableFuture<Void> other =
        port.budget
            .pool(MemoryUse.REQUESTS)
            .open("others")
            .growWhenFree(900_000, Cancellation.NONE);
    port.elapse(stalled, 5);

    assertThat(stalled.isOpen()).isFalse();
    assertThat(other).isCompleted();
  }

  @Test
  void abandonedAndOversizedBodiesReleaseTheirMemory() {
    FakePort port = new FakePort();
    EmbeddedChannel closed = port.connect();
    sendHeaders(closed, 900_000);
    sendBody(closed, 800_000);
    disconnect(closed);
    assertThat(port.requestBytes()).isZero();

    EmbeddedChannel endless = port.connect();
    endless.writeInbound(
        Unpooled.copiedBuffer(
            "POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n200000\r\n",
            StandardCharsets.US_ASCII));
    sendBody(endless, 1_000_000);
    assertThat(port.requestBytes()).isGreaterThanOrEqualTo(1_000_000);
    sendBody(endless, 1_000_000);
    assertThat(readOutput(endless)).contains(" 413 ");
    assertThat(port.requestBytes()).isZero();
  }

  @Test
  void cancelsOnDisconnectButRetainsMemoryUntilHandled() {
    FakePort port = new FakePort();
    EmbeddedChannel connection = port.connect();
    sendHeaders(connection, 900_000);
    sendBody(connection, 900_000);
    disconnect(connection);
    assertThat(port.calls.getLast().context().cancellation().isCancelled()).isTrue();
    assertThat(port.requestBytes()).isEqualTo(900_000);

    port.respondToLast();
    connection.runPendingTasks();
    assertThat(port.requestBytes()).isZero();
  }

  @Test
  void cancelsRequestAtDeadline() {
    FakePort port = new FakePort();
    EmbeddedChannel connection = port.connect();
    sendHeaders(connection, 0);
    Cancellation cancellation = port.calls.getLast().context().cancellation();

    port.elapse(connection, 29);
    assertThat(cancellation.isCancelled()).isFalse();
    port.elapse(connection, 1);
    assertThatThrownBy(cancellation::check).hasMessage("deadline exceeded");
  }

  @Test
  void pausesResponseWhileClientDoesNotRead() {
    FakePort port = new FakePort();
    EmbeddedChannel connection = port.connect();
    connection
        .pipeline()
        .addFirst(
            "blocked",
            new ChannelOutboundHandlerAdapter() {
              @Override
              public void flush(ChannelHandlerContext context) {}
            });
    sendHeaders(connection, 0);
    sendHeaders(connection, 0);
    Iterator<byte[]> more = List.of(new byte[] {'b'}).iterator();
    port.responses
        .getLast()
        .complete(new HttpReply(200, "text/plain", Map.of(), new byte[] {'a'}, more));

    assertThat(readOutput(connection)).isEmpty();
    assertThat(more).hasNext();
    assertThat(port.calls).hasSize(1);
    assertThat(connection.config().isAutoRead()).isFalse();

    connection.pipeline().remove("blocked");
    connection.flush();
    assertThat(readOutput(connection))
        .contains("chunked")
        .endsWith("1\r\na\r\n1\r\nb\r\n0\r\n\r\n");
    assertThat(port.calls).hasSize(2);
  }

  @Test
  void rejectsTooManyHeaders() throws IOException {
    assertThat(
            responseTo("GET / HTTP/1.1\r\nConnection: close\r\n" + "a:b\r\n".repeat(200) + "\r\n"))
        .contains(" 400 ", "headers");
  }

  @Test
  void rejectsUnknownTransferEncoding() throws IOException {
    for (String coding : List.of("gzip", "gzip, chunked", "chunked\r\nTransfer-Encoding: x")) {
      assertThat(responseTo("POST / HTTP/1.1\r\nTransfer-Encoding: " + coding + "\r\n\r\n"))
          .contains(" 400 ")
          .doesNotContain("fine");
    }
  }

  @Test
  void readsNoBodyBeforeAdmission() {
    FakePort port = new FakePort();
    CompletableFuture<HttpAdmission> admission = new CompletableFuture<>();
    port.router = _ -> admission;
    EmbeddedChannel connection = port.connect();
    sendHeaders(connection, 900_000);
    sendBody(connection, 64_000);
    assertThat(connection.config().isAutoRead()).isFalse();
    assertThat(port.requestBytes()).isZero();

    admission.complete(HttpAdmission.of("ann", port::handle));
    connection.runPendingTasks();
    sendBody(connection, 836_000);
    assertThat(port.calls.getLast().body()).hasSize(900_000);
  }

  @Test
  void discardsLargeAnonymousBodyAndKeepsTheConnection() {
    FakePort port = new FakePort();
    port.router = _ -> CompletableFuture.completedFuture(HttpAdmission.anonymous(port::handle));
    EmbeddedChannel connection = port.connect();
    sendHeaders(connection, 900_000);
    sendBody(connection, 800_000);
    assertThat(port.requestBytes()).isZero();
    assertThat(port.calls.getLast().body()).isEmpty();
    port.respondToLast();
    assertThat(readOutput(connection)).contains("fine");

    sendBody(connection, 100_000);
    sendHeaders(connection, 10);
    sendBody(connection, 10);
    assertThat(port.calls.getLast().body()).hasSize(10);
  }

  @Test
  void limitsAnonymousHandlersThatOutlastTheirConnections() {
    FakePort port = new FakePort();
    port.router = _ -> CompletableFuture.completedFuture(HttpAdmission.anonymous(port::handle));
    for (int i = 0; i < 700; i++) {
      EmbeddedChannel connection = port.connect();
      sendHeaders(connection, 0);
      connection.unsafe().close(connection.voidPromise());
      connection.runPendingTasks();
    }
    assertThat(port.calls).hasSizeLessThan(700);

    port.responses.forEach(response -> response.complete(HttpReply.text(200, "fine")));
    port.channels.forEach(EmbeddedChannel::runPendingTasks);
    assertThat(port.connections.allowance().reservedBytes()).isZero();
  }

  @Test
  void keepsBodyOfPendingLoginWhileTheAllowanceIsFull() {
    FakePort port = new FakePort();
    MemoryPool allowance = port.connections.allowance();
    allowance.open("the flood").force(allowance.limitBytes() * 3 / 2);
    CompletableFuture<HttpAdmission> login = new CompletableFuture<>();
    port.router = _ -> login;
    EmbeddedChannel connection = port.connect();
    sendHeaders(connection, 5000);
    sendBody(connection, 5000);

    login.complete(HttpAdmission.of("ann", port::handle));
    connection.runPendingTasks();
    assertThat(port.calls.getLast().body()).hasSize(5000);
  }

  @Test
  void deadlineEndsUploadInProgress() {
    FakePort port = new FakePort();
    EmbeddedChannel connection = port.connect();
    sendHeaders(connection, 900_000);
    for (int second = 0; second < 30; second++) {
      sendBody(connection, 20_000);
      port.elapse(connection, 1);
    }

    assertThat(readOutput(connection)).contains(" 408 ");
    assertThat(connection.isOpen()).isFalse();
    assertThat(port.budget.reservedBytes()).isZero();
  }

  @Test
  void deadlineEndsResponseThatIsNotRead() {
    FakePort port = new FakePort();
    EmbeddedChannel connection = port.connect();
    ClientConnectionTest.stopReading(connection);
    sendHeaders(connection, 0);
    port.respondToLast();

    port.elapse(connection, 30);
    assertThat(connection.isOpen()).isTrue();
    port.elapse(connection, 1);
    assertThat(connection.isOpen()).isFalse();
  }

  @Test
  void responseThatStartsJustBeforeTheDeadlineGetsTimeToBeRead() {
    FakePort port = new FakePort();
    EmbeddedChannel connection = port.connect();
    ClientConnectionTest.stopReading(connection);
    sendHeaders(connection, 0);
    port.elapse(connection, 29);
    port.respondToLast();

    port.elapse(connection, 6);
    assertThat(connection.isOpen()).isTrue();
    port.elapse(connection, 1);
    assertThat(connection.isOpen()).isFalse();
  }

  /// Responds with 80 chunks of 512 KiB. At one per second, that is above the minimum rate, but
  /// ends 50 seconds after the deadline.
  private static void respondInChunks(FakePort port, Runnable beforeChunk) {
    Iterator<byte[]> chunks =
        Stream.generate(
                () -> {
                  beforeChunk.run();
                  return new byte[512 << 10];
                })
            .limit(80)
            .iterator();
    port.responses
        .getLast()
        .complete(new HttpReply(200, "text/plain", Map.of(), new byte[1], chunks));
  }

  /// Returns whether a client that reads at once receives all chunks of a slow server.
  private static boolean receivesSlowResponse(
      FakePort port, EmbeddedChannel connection, int secondsPerChunk) {
    respondInChunks(
        port,
        () -> {
          port.clock.advance(Duration.ofSeconds(secondsPerChunk));
          connection.advanceTimeBy(secondsPerChunk, TimeUnit.SECONDS);
        });
    return readsLastChunk(connection);
  }

  private static boolean readsLastChunk(EmbeddedChannel connection) {
    boolean isComplete = false;
    while (connection.isOpen() && !isComplete) {
      isComplete = readOutput(connection).endsWith("\r\n0\r\n\r\n");
    }
    return isComplete;
  }

  /// Three seconds per chunk are below the minimum rate, and five exceed the longest delay in
  /// total.
  @ParameterizedTest
  @CsvSource({"1, true", "3, true", "5, false"})
  void overdueResponseIsCompletedIfOnlyTheServerIsSlow(int secondsPerChunk, boolean isCompleted) {
    FakePort port = new FakePort();
    EmbeddedChannel connection = port.connect();
    sendHeaders(connection, 0);

    assertThat(receivesSlowResponse(port, connection, secondsPerChunk)).isEqualTo(isCompleted);
  }

  @Test
  void anonymousResponseGetsNoTimeForASlowServer() {
    FakePort port = new FakePort();
    port.router = _ -> CompletableFuture.completedFuture(HttpAdmission.anonymous(port::handle));
    EmbeddedChannel connection = port.connect();
    sendHeaders(connection, 0);

    assertThat(receivesSlowResponse(port, connection, /* secondsPerChunk= */ 3)).isFalse();
  }

  @Test
  void memoryPressureDoesNotAbortResponseThatWaitsForItsTurn() {
    FakePort port = new FakePort();
    EmbeddedChannel connection = port.connect();
    sendHeaders(connection, 0);
    respondInChunks(port, () -> {});
    MemoryPool pool = port.budget.pool(MemoryUse.REQUESTS);
    pool.open("other requests").force(pool.limitBytes());
    ClientConnection client = connection.pipeline().get(ClientConnection.class);
    Runnable otherWork =
        () -> {
          port.clock.advance(Duration.ofSeconds(1));
          connection.advanceTimeBy(1, TimeUnit.SECONDS);
        };
    // Queues the work behind the response's first slice.
    client.runInTurn(otherWork);
    connection
        .eventLoop()
        .execute(() -> Collections.nCopies(20, otherWork).forEach(client::runInTurn));

    assertThat(readsLastChunk(connection)).isTrue();
  }

  @Test
  void overdueResponseIsAbortedIfTheClientIsSlow() {
    FakePort port = new FakePort();
    EmbeddedChannel connection = port.connect();
    ClientConnectionTest.stopReading(connection);
    sendHeaders(connection, 0);
    respondInChunks(port, () -> {});

    int seconds = 0;
    for (; connection.isOpen() && seconds < 100; seconds++) {
      for (int slice = 0; slice < 4; slice++) {
        connection.pipeline().firstContext().flush();
        readOutput(connection);
      }
      port.elapse(connection, 1);
    }

    assertThat(seconds).isEqualTo(61);
  }

  /// The checks have a fixed schedule, so a client can empty the socket just before each of them.
  @Test
  void overdueResponseIsAbortedIfTheClientReadsOnlyAtTheChecks() {
    FakePort port = new FakePort();
    EmbeddedChannel connection = port.connect();
    ClientConnectionTest.stopReading(connection);
    sendHeaders(connection, 0);
    respondInChunks(port, () -> {});
    connection.runPendingTasks();

    int seconds = 0;
    for (; connection.isOpen() && seconds < 75; seconds++) {
      port.clock.advance(Duration.ofSeconds(1));
      connection.advanceTimeBy(1, TimeUnit.SECONDS);
      for (int slice = 0; slice < 4 && connection.isOpen(); slice++) {
        connection.pipeline().firstContext().flush();
        readOutput(connection);
      }
    }

    assertThat(seconds).isEqualTo(61);
  }

  @Test
  void reservesHeadersOfPipelinedRequests() {
    FakePort port = new FakePort();
    EmbeddedChannel connection = port.connect();
    String request = "GET / HTTP/1.1\r\n" + "a:\r\n".repeat(120) + "\r\n";
    connection.writeInbound(Unpooled.copiedBuffer(request.repeat(120), StandardCharsets.US_ASCII));

    assertThat(connection.isOpen()).isFalse();
  }

  /// Closes the socket as the peer would. `Channel.close()` is the port's request to shut down.
  private static void disconnect(EmbeddedChannel channel) {
    channel.pipeline().firstContext().close();
    channel.runPendingTasks();
  }
}
