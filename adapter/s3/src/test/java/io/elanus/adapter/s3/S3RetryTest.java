package io.elanus.adapter.s3;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Settings;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.fs.DiskBudget;
import io.elanus.engine.storage.object.ObjectWriter;
import io.elanus.engine.storage.remote.BucketConfig;
import io.elanus.engine.storage.remote.RemoteObjectStore;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.ValueLayout;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/// Downloads one object from a server that fails as the test prescribes (rule R-29).
class S3RetryTest {
  private static final byte[] CONTENT = "0123456789".repeat(20_000).getBytes(UTF_8);

  enum Fault {
    CUT,
    STALL,
    THROTTLE,
    DENY,
    OUT_OF_RANGE
  }

  private final Queue<Fault> faults = new ConcurrentLinkedQueue<>();
  private final HttpServer server;
  private final Path directory;
  private RemoteObjectStore store;
  private volatile String lastAttempt = "";

  S3RetryTest(@TempDir Path directory) throws IOException {
    server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    server.createContext("/", this::respond);
    server.start();
    this.directory = directory;
    store = open(/* timeoutMs= */ 600_000);
  }

  private RemoteObjectStore open(int timeoutMs) {
    Settings settings =
        Settings.of(
            Map.of(
                "minio.address",
                "127.0.0.1:" + server.getAddress().getPort(),
                "minio.requestTimeoutMs",
                String.valueOf(timeoutMs)));
    return RemoteObjectStore.open(
        ConfigBinder.bind(BucketConfig.class, settings),
        S3Bucket::new,
        directory,
        /* create= */ true);
  }

  @AfterEach
  void stop() {
    store.close();
    server.stop(0);
  }

  private void respond(HttpExchange exchange) throws IOException {
    if (exchange.getRequestMethod().equals("HEAD")) {
      exchange.getResponseHeaders().add("Content-Length", "0");
      exchange.sendResponseHeaders(200, -1);
      exchange.close();
      return;
    }
    if (String.valueOf(exchange.getRequestURI().getQuery()).contains("list-type")) {
      String listing =
          "<ListBucketResult><Contents><Key>files/a</Key></Contents></ListBucketResult>";
      send(exchange, 200, listing.getBytes(UTF_8));
      return;
    }
    lastAttempt = String.valueOf(exchange.getRequestHeaders().getFirst("amz-sdk-request"));
    Fault fault = faults.poll();
    switch (fault) {
      case null -> send(exchange, 200, CONTENT);
      case THROTTLE -> send(exchange, 503, "<Error><Code>SlowDown</Code></Error>".getBytes(UTF_8));
      case DENY -> send(exchange, 403, "<Error><Code>AccessDenied</Code></Error>".getBytes(UTF_8));
      case OUT_OF_RANGE ->
          send(exchange, 416, "<Error><Code>InvalidRange</Code></Error>".getBytes(UTF_8));
      case CUT, STALL -> {
        exchange.sendResponseHeaders(200, CONTENT.length);
        exchange.getResponseBody().write(CONTENT, 0, CONTENT.length / 2);
        exchange.getResponseBody().flush();
        if (fault == Fault.CUT) {
          throw new IOException("makes the server close the connection");
        }
      }
    }
  }

  private static void send(HttpExchange exchange, int status, byte[] body) throws IOException {
    exchange.sendResponseHeaders(status, body.length);
    exchange.getResponseBody().write(body);
    exchange.close();
  }

  @ParameterizedTest
  @EnumSource(names = {"CUT", "STALL", "THROTTLE"})
  @Tag("deadline")
  void repeatsEveryKindOfDownload(Fault fault) {
    if (fault == Fault.STALL) {
      store.close();
      store = open(/* timeoutMs= */ 2500);
    }

    faults.add(fault);
    assertThat(store.getRange("a", 0, CONTENT.length)).isEqualTo(CONTENT);

    faults.add(fault);
    assertThat(store.get("a")).isEqualTo(CONTENT);

    faults.add(fault);
    try (Arena arena = Arena.ofConfined()) {
      assertThat(store.map("a", arena).toArray(ValueLayout.JAVA_BYTE)).isEqualTo(CONTENT);
    }
    assertThat(faults).isEmpty();
  }

  @Test
  void sdkMarksTheFirstAttemptAsTheImpatientClientExpects() {
    store.get("a");

    assertThat(lastAttempt).contains("attempt=1;");
  }

  @Test
  void givesUpAfterFiveAttemptsWithARetriableError() {
    faults.addAll(Collections.nCopies(6, Fault.CUT));

    assertThatThrownBy(() -> store.getRange("a", 0, CONTENT.length))
        .isInstanceOfSatisfying(DbException.class, e -> assertThat(e.isRetriable()).isTrue());
    assertThat(faults).hasSize(1);
  }

  @Test
  void countsOnlyTheRequestsThatFailForGood() {
    faults.add(Fault.THROTTLE);
    store.get("a");
    assertThat(store.failedRequests()).isZero();

    faults.addAll(List.of(Fault.DENY, Fault.DENY, Fault.DENY));
    assertReadFails(ErrorCode.IO_FAILED);
    assertThatThrownBy(() -> store.put("a", new byte[0])).isInstanceOf(DbException.class);
    store.probe();

    assertThat(store.failedRequests()).isEqualTo(2);
  }

  @Test
  void doesNotRepeatARejectedRequest() {
    // A denied read is tried once more, after a listing has shown that the key exists.
    faults.addAll(List.of(Fault.DENY, Fault.DENY, Fault.OUT_OF_RANGE));

    assertReadFails(ErrorCode.IO_FAILED);
    assertReadFails(ErrorCode.IO_UNEXPECTED_EOF);
  }

  @Test
  void reportsARangeThatEndsBeyondTheObject() {
    assertReadFails(ErrorCode.IO_UNEXPECTED_EOF);
  }

  @Test
  void stagesOnlyFlushesFarBelowTheWatermark() {
    store.stagingDisk().update(/* usableBytes= */ 20 << 20, /* newWatermarkBytes= */ 100 << 20);
    long spareBytes = store.stagingDisk().spareBytes();
    ObjectWriter writer = out -> out.write(ByteBuffer.allocate(10));

    assertThatThrownBy(() -> store.put("a", writer)).hasMessageContaining(DiskBudget.SETTING);
    assertThat(lastAttempt).isEmpty();
    store.forFlushes().put("a", writer);
    assertThat(lastAttempt).isNotEmpty();
    assertThat(store.stagingDisk().spareBytes()).isEqualTo(spareBytes);
  }

  private void assertReadFails(ErrorCode code) {
    assertThatThrownBy(() -> store.getRange("a", 0, CONTENT.length + 1))
        .isInstanceOfSatisfying(DbException.class, e -> assertThat(e.code()).isEqualTo(code));
  }
}
