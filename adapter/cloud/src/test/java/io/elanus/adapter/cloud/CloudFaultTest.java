package io.elanus.adapter.cloud;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.engine.storage.object.ObjectStat;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.testkit.CloudEmulator;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyPairGenerator;
import java.util.Base64;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.EnumSource;

/// Uses a server that fails as the test prescribes, in ways that the emulators do not.
@Tag("full")
@ParameterizedClass
@EnumSource(Cloud.class)
class CloudFaultTest {
  private static final byte[] CONTENT = "0123456789".repeat(20_000).getBytes(UTF_8);

  private static byte[] privateKey = {};

  enum Fault {
    CUT,
    STALL,
    SILENCE,
    THROTTLE,
    DENY,
    NO_BUCKET,
    CONFLICT,
    LEASED
  }

  private final Queue<Fault> faults = new ConcurrentLinkedQueue<>();
  private final Cloud cloud;
  private final HttpServer server;
  private volatile boolean acceptsLogin = true;
  @TempDir Path directory = Path.of("unset");

  CloudFaultTest(Cloud cloud) throws IOException {
    this.cloud = cloud;
    server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    server.createContext("/", this::respond);
    server.createContext(
        "/token",
        exchange ->
            send(
                exchange,
                acceptsLogin ? 200 : 400,
                acceptsLogin
                    ? "{\"access_token\":\"granted\",\"expires_in\":3600}"
                    : "{\"error\":\"invalid_grant\"}"));
    server.start();
  }

  @BeforeAll
  static void generateKey() throws GeneralSecurityException {
    KeyPairGenerator generator = KeyPairGenerator.getInstance("RSA");
    generator.initialize(1024); // The default size takes seconds.
    privateKey = generator.generateKeyPair().getPrivate().getEncoded();
  }

  @AfterEach
  void stop() {
    server.stop(0);
  }

  private ObjectStore open(int timeoutMs) {
    int port = server.getAddress().getPort();
    String account =
        """
        {"type": "service_account", "project_id": "p", "client_id": "1", "client_email": "a@p", "private_key_id": "1",
         "private_key": "-----BEGIN PRIVATE KEY-----\\n%s\\n-----END PRIVATE KEY-----\\n", "token_uri": "http://127.0.0.1:%d/token"}
        """
            .formatted(Base64.getEncoder().encodeToString(privateKey), port);
    return cloud.open(
        Map.of(
            "minio.address",
            "127.0.0.1:" + port,
            "minio.gcpCredentialJSON",
            account,
            "minio.requestTimeoutMs",
            String.valueOf(timeoutMs)),
        CloudEmulator.azureEnvironment(port, CloudEmulator.AZURE_KEY),
        directory,
        /* create= */ true);
  }

  private void respond(HttpExchange exchange) throws IOException {
    exchange.getRequestBody().readAllBytes();
    String login = String.valueOf(exchange.getRequestHeaders().getFirst("Authorization"));
    if (!acceptsLogin || !login.matches("Bearer granted|SharedKey elanus:.*")) {
      reject(exchange, 403, "AuthenticationFailed");
      return;
    }
    String query = String.valueOf(exchange.getRequestURI().getQuery());
    Fault fault = faults.poll();
    switch (fault) {
      case null -> {
        if (query.contains("prefix=")) {
          sendPage(exchange, query.contains("=second"));
        } else if (exchange.getRequestMethod().equals("GET")) {
          send(exchange, 200, new String(CONTENT, UTF_8));
        } else {
          exchange.getResponseHeaders().add("x-ms-request-server-encrypted", "true");
          send(exchange, 201, "{}");
        }
      }
      case THROTTLE -> reject(exchange, cloud == Cloud.AZURE ? 503 : 429, "ServerBusy");
      case DENY -> reject(exchange, 403, "AuthorizationPermissionMismatch");
      case NO_BUCKET -> reject(exchange, 404, "ContainerNotFound");
      case LEASED -> reject(exchange, cloud == Cloud.AZURE ? 412 : 403, "LeaseIdMissing");
      case CONFLICT -> reject(exchange, cloud == Cloud.AZURE ? 500 : 409, "OperationAborted");
      case SILENCE -> {}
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

  private void sendPage(HttpExchange exchange, boolean isLast) throws IOException {
    String page =
        cloud == Cloud.AZURE
            ? "<EnumerationResults><Blobs><Blob><Name>files/%s</Name><Properties><Content-Length>1</Content-Length></Properties></Blob></Blobs><NextMarker>%s</NextMarker></EnumerationResults>"
            : "{\"items\": [{\"name\": \"files/%s\", \"size\": \"1\"}], \"nextPageToken\": \"%s\"}";
    send(exchange, 200, page.formatted(isLast ? "b" : "a", isLast ? "" : "second"));
  }

  private void reject(HttpExchange exchange, int status, String code) throws IOException {
    exchange.getResponseHeaders().add("x-ms-error-code", code);
    String message = status == 404 ? "The specified bucket does not exist." : code;
    send(
        exchange,
        status,
        cloud == Cloud.AZURE
            ? "<Error><Code>" + code + "</Code></Error>"
            : "{\"error\": {\"message\": \"" + message + "\"}}");
  }

  private static void send(HttpExchange exchange, int status, String text) throws IOException {
    byte[] body = text.getBytes(UTF_8);
    exchange
        .getResponseHeaders()
        .add("Content-Type", text.startsWith("<") ? "application/xml" : "application/json");
    exchange.sendResponseHeaders(status, body.length);
    exchange.getResponseBody().write(body);
    exchange.close();
  }

  private static void assertFails(ThrowingCallable call, boolean isRetriable, String text) {
    assertThatThrownBy(call)
        .hasMessageContaining(text)
        .isInstanceOfSatisfying(
            DbException.class,
            e -> {
              assertThat(e.code()).isEqualTo(ErrorCode.IO_FAILED);
              assertThat(e.isRetriable()).isEqualTo(isRetriable);
            });
  }

  @Test
  void repeatsAndCountsFailedRequests() {
    try (ObjectStore store = open(/* timeoutMs= */ 600_000)) {
      faults.addAll(List.of(Fault.CUT, Fault.THROTTLE));
      assertThat(store.get("a")).isEqualTo(CONTENT);
      faults.add(Fault.THROTTLE);
      store.put("a", CONTENT);

      assertThat(store.requestCounts().get("get")).hasToString("3");
      assertThat(store.requestCounts().get("put")).hasToString("2");
      assertThat(store.failedRequests()).isZero();
    }
  }

  @Test
  @Tag("deadline")
  void repeatsStalledRequests() {
    try (ObjectStore store = open(/* timeoutMs= */ 2500)) {
      for (Fault fault : List.of(Fault.STALL, Fault.SILENCE)) {
        faults.add(fault);
        assertThat(store.getRange("a", 0, CONTENT.length)).isEqualTo(CONTENT);
      }
      faults.add(Fault.SILENCE);
      store.put("a", CONTENT);
      assertThat(faults).isEmpty();
    }
  }

  @Test
  void givesUpAfterFiveAttemptsWithARetriableError() {
    try (ObjectStore store = open(/* timeoutMs= */ 600_000)) {
      faults.addAll(Collections.nCopies(6, Fault.CUT));

      assertFails(() -> store.get("a"), /* isRetriable= */ true, "reading object a");
      assertThat(faults).hasSize(1);
      assertThat(store.failedRequests()).isOne();
    }
  }

  @Test
  void takesNoOtherFailureForAMissingOrExistingObject() {
    try (ObjectStore store = open(/* timeoutMs= */ 600_000)) {
      faults.addAll(List.of(Fault.NO_BUCKET, Fault.NO_BUCKET, Fault.LEASED));

      assertFails(() -> store.get("a"), /* isRetriable= */ false, "the bucket is missing");
      assertFails(() -> store.deleteListed("a"), /* isRetriable= */ false, "the bucket is missing");
      assertFails(() -> store.putIfAbsent("a", CONTENT), /* isRetriable= */ false, "Lease");
      faults.add(Fault.CONFLICT);
      assertThat(store.putIfAbsent("a", CONTENT)).isTrue();
    }
  }

  @Test
  void listsAcrossPages() {
    try (ObjectStore store = open(/* timeoutMs= */ 600_000)) {
      assertThat(store.list("")).containsExactly(new ObjectStat("a", 1), new ObjectStat("b", 1));
    }
  }

  @Test
  void explainsWhyItCannotOpen() {
    ThrowingCallable opening = () -> open(/* timeoutMs= */ 600_000).close();

    faults.add(Fault.DENY);
    assertFails(opening, /* isRetriable= */ false, "the credentials lack");
    faults.addAll(List.of(Fault.NO_BUCKET, Fault.DENY));
    assertFails(opening, /* isRetriable= */ false, "does not exist and cannot be created");
    acceptsLogin = false;
    assertFails(opening, /* isRetriable= */ false, "the credentials are wrong");
  }
}
