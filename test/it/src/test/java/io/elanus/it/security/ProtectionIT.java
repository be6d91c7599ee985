package io.elanus.it.security;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.server.embedded.Elanus;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.net.URI;
import java.nio.charset.Charset;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Map;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// Restarts one data directory with more and less protection.
@Timeout(300)
class ProtectionIT {
  private static final String LOGINS = "common.security.authorizationEnabled=true";
  private static final String PASSWORD = "common.security.defaultRootPassword=Private1";
  private static final String PRIVATE = "elanus.security.privatePassword=" + "x".repeat(32);
  private static final String EXPOSED = "proxy.bind=0.0.0.0";
  private static final String CONSENT = "elanus.security.allowUnprotected=true";
  private static final String OK = "\"code\":0";

  @TempDir Path data;

  private Elanus start(String... settings) throws IOException {
    return Elanus.start(
        data,
        Arrays.stream(settings)
            .map(setting -> setting.split("=", 2))
            .collect(Collectors.toMap(pair -> pair[0], pair -> pair[1])));
  }

  private void assertRefuses(String reason, String... settings) {
    assertThatThrownBy(() -> start(settings).close())
        .hasMessageContaining(reason)
        .hasMessageContaining(CONSENT);
  }

  /// Uses a socket, because Java's HTTP client sends only ASCII in a header.
  private static String post(Elanus db, String token, Charset charset, String route, String body)
      throws IOException {
    try (Socket socket =
        new Socket(InetAddress.getLoopbackAddress(), URI.create(db.uri()).getPort())) {
      String request =
          "POST /v2/vectordb/%s HTTP/1.1\r\nConnection: close\r\nAuthorization: Bearer %s\r\nContent-Length: %d\r\n\r\n%s"
              .formatted(route, token, body.length(), body.replace('\'', '"'));
      socket.getOutputStream().write(request.getBytes(charset));
      return new String(socket.getInputStream().readAllBytes(), UTF_8);
    }
  }

  private static String list(Elanus db, String token) throws IOException {
    return post(db, token, UTF_8, "collections/list", "{}");
  }

  @Test
  void dataRemembersThatItRequiredLogins() throws IOException {
    start().close();
    start(LOGINS).close();

    assertRefuses("protected by logins");
    assertRefuses("protected by logins", "common.security.authorizationEnabled=false");
    try (Elanus db = start(CONSENT)) {
      assertThat(list(db, "")).contains(OK);
    }
    assertRefuses("protected by logins");
  }

  @Test
  void dataOfAPrivateServerRemembersLoginsOnlyIfRootHasALastingPassword() throws IOException {
    start(LOGINS, PRIVATE).close();
    start().close();

    start(LOGINS, PRIVATE, PASSWORD).close();
    assertRefuses("protected by logins");
  }

  @Test
  void clientPortBeyondLoopbackNeedsLoginsAndAPrivatePassword() throws IOException {
    assertRefuses("without logins", EXPOSED, PASSWORD);
    assertRefuses("default password", EXPOSED, LOGINS);
    String change = "{'userName':'root','password':'%s','newPassword':'%s'}";
    try (Elanus db = start(LOGINS)) {
      assertThat(list(db, "root:Milvus")).contains(OK);
    }
    assertRefuses("default password", EXPOSED, LOGINS);
    try (Elanus db = start(LOGINS)) {
      assertThat(
              post(
                  db,
                  "root:Milvus",
                  UTF_8,
                  "users/update_password",
                  change.formatted("Milvus", "Stored12")))
          .contains(OK);
    }

    try (Elanus db = start(EXPOSED, LOGINS)) {
      assertThat(
              post(
                  db,
                  "root:Stored12",
                  UTF_8,
                  "users/update_password",
                  change.formatted("Stored12", "Milvus")))
          .contains("publicly known");
      assertThat(list(db, "root:Stored12")).contains(OK);
    }
  }

  @Test
  void embeddedServerRejectsAMisspelledSecuritySetting() {
    assertThatThrownBy(() -> Elanus.inMemory(Map.of("common.security.tls_mode", "1")).close())
        .hasMessageContaining("common.security.tlsMode");
  }

  @Test
  void bearerTokenMayHaveAnUmlautInEitherEncoding() throws IOException {
    try (Elanus db = start(LOGINS, "common.security.defaultRootPassword=Grüner-Tee")) {
      assertThat(list(db, "root:Grüner-Tee")).contains(OK);
      assertThat(post(db, "root:Grüner-Tee", ISO_8859_1, "collections/list", "{}")).contains(OK);
      assertThat(list(db, "root:Gröner-Tee")).startsWith("HTTP/1.1 401");
    }
  }
}
