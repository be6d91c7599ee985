package io.elanus.adapter.s3;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Settings;
import io.elanus.engine.storage.remote.BucketConfig;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.time.Duration;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Uploads to a stand-in that enforces the rules of services which the emulators ignore.
class S3UploadRulesTest {
  private final HttpServer server;
  private final S3Bucket bucket;
  private final List<Integer> storedSizes = new CopyOnWriteArrayList<>();
  private final Map<String, Long> writtenNanos = new ConcurrentHashMap<>();

  /// As in a bucket with a default retention of Object Lock.
  private volatile boolean requiresChecksum;

  /// As in Cloudflare R2.
  private volatile boolean limitsWritesOfAName;

  S3UploadRulesTest() throws IOException {
    server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    server.createContext("/", this::respond);
    server.start();
    Settings settings =
        Settings.of(
            Map.of(
                "minio.address",
                "127.0.0.1:" + server.getAddress().getPort(),
                "minio.requestTimeoutMs",
                "600000"));
    bucket = new S3Bucket(ConfigBinder.bind(BucketConfig.class, settings));
  }

  @AfterEach
  void stop() {
    bucket.close();
    server.stop(0);
  }

  private void respond(HttpExchange exchange) throws IOException {
    byte[] body = exchange.getRequestBody().readAllBytes();
    String name = exchange.getRequestURI().getPath();
    long now = System.nanoTime();
    Long before = writtenNanos.get(name);
    if (!exchange.getRequestMethod().equals("PUT")) {
      send(exchange, 200, "<Result><UploadId>1</UploadId></Result>");
    } else if (requiresChecksum
        && !md5(body).equals(exchange.getRequestHeaders().getFirst("Content-MD5"))) {
      send(exchange, 400, "<Error><Code>InvalidRequest</Code></Error>");
    } else if (limitsWritesOfAName
        && before != null
        && now - before < Duration.ofSeconds(1).toNanos()) {
      send(exchange, 429, "<Error><Code>TooManyRequests</Code></Error>");
    } else {
      writtenNanos.put(name, now);
      storedSizes.add(body.length);
      send(exchange, 200, "");
    }
  }

  private static String md5(byte[] content) throws IOException {
    try {
      return Base64.getEncoder().encodeToString(MessageDigest.getInstance("MD5").digest(content));
    } catch (NoSuchAlgorithmException e) {
      throw new IOException(e);
    }
  }

  private static void send(HttpExchange exchange, int status, String body) throws IOException {
    exchange.sendResponseHeaders(status, body.isEmpty() ? -1 : body.length());
    exchange.getResponseBody().write(body.getBytes(UTF_8));
    exchange.close();
  }

  @Test
  void everyKindOfUploadHasAChecksum(@TempDir Path directory) throws IOException {
    requiresChecksum = true;
    Path large = directory.resolve("large");
    try (RandomAccessFile file = new RandomAccessFile(large.toFile(), "rw")) {
      file.setLength((32 << 20) + 5);
    }

    bucket.put("empty", ByteBuffer.allocate(0));
    bucket.put("heap", ByteBuffer.wrap("abcd".getBytes(UTF_8), 1, 1));
    bucket.put("direct", ByteBuffer.allocateDirect(2));
    bucket.putIfAbsent("absent", ByteBuffer.allocate(3));
    bucket.put("file", Files.writeString(directory.resolve("small"), "abcd"));
    bucket.put("parts", large);

    assertThat(storedSizes).containsExactly(0, 1, 2, 3, 4, 32 << 20, 5);
  }

  @Test
  void retriesOutlastTheSecondBetweenTwoWritesOfAName() {
    limitsWritesOfAName = true;

    for (int size = 0; size < 3; size++) {
      bucket.put("store-identity", ByteBuffer.allocate(size));
    }

    assertThat(storedSizes).containsExactly(0, 1, 2);
  }
}
