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
import io.elanus.engine.storage.object.ObjectKeys;
import io.elanus.engine.storage.remote.BucketConfig;
import io.elanus.engine.storage.remote.RemoteObjectStore;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.Map;
import java.util.NavigableSet;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.atomic.AtomicInteger;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Uses a server that answers as Amazon S3 can under a policy that is limited to the prefix: with
/// 403 to requests for the bucket, to listings of other prefixes, and to reads of missing keys.
class S3PolicyTest {
  private static final String BUCKET = "/a-bucket/";
  private static final String ROOT = "files/";
  private static final byte[] CONTENT = {1};

  private final NavigableSet<String> keys = new ConcurrentSkipListSet<>();
  private final AtomicInteger listings = new AtomicInteger();
  private final HttpServer server;
  private final Path directory;
  private volatile String listingError = "";
  private volatile boolean deniesReads;
  private volatile Runnable beforeListing = () -> {};

  S3PolicyTest(@TempDir Path directory) throws IOException {
    this.directory = directory;
    server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    server.createContext("/", this::respond);
    server.start();
  }

  @AfterEach
  void stop() {
    server.stop(0);
  }

  private RemoteObjectStore open() {
    Settings settings =
        Settings.of(Map.of("minio.address", "127.0.0.1:" + server.getAddress().getPort()));
    return RemoteObjectStore.open(
        ConfigBinder.bind(BucketConfig.class, settings),
        S3Bucket::new,
        directory,
        /* create= */ true);
  }

  private void respond(HttpExchange exchange) throws IOException {
    try (exchange) {
      String query = String.valueOf(exchange.getRequestURI().getQuery());
      String path = exchange.getRequestURI().getPath();
      if (query.contains("list-type=2")) {
        list(exchange, query.replaceFirst(".*prefix=([^&]*).*", "$1"));
      } else if (!deniesReads
          && path.startsWith(BUCKET + ROOT)
          && keys.contains(path.substring(BUCKET.length()))) {
        send(exchange, 200, CONTENT);
      } else {
        reject(exchange, "AccessDenied");
      }
    }
  }

  private void list(HttpExchange exchange, String prefix) throws IOException {
    listings.incrementAndGet();
    beforeListing.run();
    if (!listingError.isEmpty() || !prefix.startsWith(ROOT)) {
      reject(exchange, listingError.isEmpty() ? "AccessDenied" : listingError);
      return;
    }
    String first = keys.ceiling(prefix);
    String contents =
        first != null && first.startsWith(prefix)
            ? "<Contents><Key>" + first + "</Key><Size>1</Size></Contents>"
            : "";
    send(exchange, 200, ("<ListBucketResult>" + contents + "</ListBucketResult>").getBytes(UTF_8));
  }

  private static void reject(HttpExchange exchange, String code) throws IOException {
    byte[] body = ("<Error><Code>" + code + "</Code></Error>").getBytes(UTF_8);
    send(exchange, code.equals("NoSuchBucket") ? 404 : 403, body);
  }

  private static void send(HttpExchange exchange, int status, byte[] body) throws IOException {
    if (exchange.getRequestMethod().equals("HEAD")) {
      exchange.getResponseHeaders().add("Content-Length", String.valueOf(body.length));
      exchange.sendResponseHeaders(status, -1);
    } else {
      exchange.sendResponseHeaders(status, body.length);
      exchange.getResponseBody().write(body);
    }
  }

  private static void assertFails(ThrowingCallable call, ErrorCode code) {
    assertThatThrownBy(call)
        .isInstanceOfSatisfying(DbException.class, e -> assertThat(e.code()).isEqualTo(code));
  }

  @Test
  void missingKeyIsNotFound() {
    keys.add(ROOT + "a-longer-key");
    try (RemoteObjectStore store = open()) {
      assertThat(store.size("a")).isEmpty();
      assertThat(store.delete("a")).isFalse();
      assertFails(() -> store.get("a"), ErrorCode.IO_KEY_NOT_FOUND);
      assertFails(() -> store.getRange("a", 0, 1), ErrorCode.IO_KEY_NOT_FOUND);
      assertThat(store.failedRequests()).isZero();
    }
  }

  @Test
  void deniedKeyIsNeverTakenForMissing() {
    keys.add(ROOT + "a");
    try (RemoteObjectStore store = open()) {
      assertFails(() -> store.bucket().size("elsewhere"), ErrorCode.IO_FAILED);

      deniesReads = true;
      assertFails(() -> store.size("a"), ErrorCode.IO_FAILED);
      assertFails(() -> store.get("a"), ErrorCode.IO_FAILED);

      listingError = "ExpiredToken";
      assertFails(() -> store.size("b"), ErrorCode.IO_FAILED);
      listingError = "NoSuchBucket";
      assertFails(() -> store.get("b"), ErrorCode.IO_FAILED);
    }
  }

  @Test
  void readsAKeyThatIsStoredRightAfterTheDenial() {
    try (RemoteObjectStore store = open()) {
      beforeListing = () -> keys.add(ROOT + "a");

      assertThat(store.get("a")).isEqualTo(CONTENT);
    }
  }

  @Test
  void probeNeedsNoListing() {
    keys.add(ROOT + ObjectKeys.IDENTITY);
    try (RemoteObjectStore store = open()) {
      listings.set(0);

      store.probe();

      assertThat(listings).hasValue(0);
    }
  }

  @ParameterizedTest
  @CsvSource({
    "NoSuchBucket,the bucket does not exist",
    "InvalidAccessKeyId,the credentials are wrong",
    "SignatureDoesNotMatch,the credentials are wrong",
    "AccessDenied,s3:ListBucket for the prefix 'files/'"
  })
  void refusedStartNamesItsCause(String code, String message) {
    listingError = code;

    assertThatThrownBy(this::open).hasMessageContaining(message);
  }
}
