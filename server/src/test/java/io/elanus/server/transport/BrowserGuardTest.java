package io.elanus.server.transport;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.wire.http.HttpCall;
import io.elanus.wire.http.HttpHandler;
import io.elanus.wire.http.HttpReply;
import io.elanus.wire.service.CallContext;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests the checks of the `Host`, `Origin` and `Sec-Fetch-Site` headers, and CORS responses.
class BrowserGuardTest {
  /// Sends a request through a guard that allows the origin `https://app.example` and the host
  /// names in `hosts`.
  private static HttpReply send(
      String hosts, boolean isLoopback, String method, Map<String, String> headers) {
    AtomicBoolean reached = new AtomicBoolean();
    HttpHandler next =
        _ -> {
          reached.set(true);
          return CompletableFuture.completedFuture(HttpReply.text(200, ""));
        };
    HttpReply response =
        new BrowserGuard(
                new BrowserConfig("https://app.example", hosts), "127.0.0.1", isLoopback, next)
            .handle(
                new HttpCall(
                    method, "/", Map.of(), headers, new byte[0], CallContext.background("test")))
            .join();
    assertThat(reached.get()).isEqualTo(response.status() == 200);
    return response;
  }

  @ParameterizedTest
  @CsvSource({
    "'', true, LocalHost:1, 200",
    "'', true, 127.0.0.1, 200",
    "'', true, [::1]:1, 200",
    "'', true, [::1], 200",
    "'', true, site.example:1, 403",
    "'', true, localhost.site.example, 403",
    "'', true, 127.0.0.1.site.example, 403",
    "'', false, db.example, 200",
    "db.example, true, db.example:1, 200",
    "db.example, false, site.example, 403",
    "*, true, site.example, 200"
  })
  void checksHost(String allowed, boolean isLoopback, String host, int status) {
    assertThat(send(allowed, isLoopback, "GET", Map.of("host", host)).status()).isEqualTo(status);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "",
        "null",
        "http://site.example",
        "http://localhost:3000",
        "http://app.example",
        "https://app.example:444",
        "https://app.example.site.example"
      })
  void rejectsUnlistedOrigins(String origin) {
    for (String method : List.of("POST", "GET", "OPTIONS")) {
      HttpReply response =
          send(
              /* hosts= */ "",
              /* isLoopback= */ false,
              method,
              Map.of("origin", origin, "host", "site.example"));

      assertThat(response.status()).isEqualTo(403);
      assertThat(response.headers()).isEmpty();
    }
  }

  @Test
  void listedOriginsGetCorsHeaders() {
    Map<String, String> headers =
        Map.of("origin", "https://app.example", "access-control-request-headers", "authorization");

    assertThat(send(/* hosts= */ "", /* isLoopback= */ true, "OPTIONS", headers).headers())
        .containsEntry("Access-Control-Allow-Origin", "https://app.example")
        .containsEntry("Access-Control-Allow-Headers", "authorization");
    assertThat(send(/* hosts= */ "", /* isLoopback= */ true, "POST", headers).headers())
        .containsEntry("Access-Control-Allow-Origin", "https://app.example");
  }

  @ParameterizedTest
  @CsvSource({
    "cross-site, image, 403",
    "same-site, iframe, 403",
    "cross-site, document, 200",
    "same-origin, image, 200"
  })
  void rejectsEmbeddingButNotLinks(String site, String destination, int status) {
    assertThat(
            send(
                    /* hosts= */ "",
                    /* isLoopback= */ true,
                    "GET",
                    Map.of("sec-fetch-site", site, "sec-fetch-dest", destination))
                .status())
        .isEqualTo(status);
  }

  @Test
  void rejectsAMalformedSetting() {
    assertThatThrownBy(() -> new BrowserConfig("app.example", ""))
        .hasMessageContaining("elanus.http.allowedOrigins");
  }

  @ParameterizedTest
  @CsvSource({
    "localhost:1, http://localhost:1, 200",
    "10.0.0.1:1, https://10.0.0.1:1, 200",
    "localhost:1, http://localhost:2, 403",
    "rebound.example:1, http://rebound.example:1, 403"
  })
  void acceptsItsOwnOriginOnlyUnderATrustedName(String host, String origin, int status) {
    HttpHandler guard =
        new BrowserGuard(
                new BrowserConfig("", ""),
                "0.0.0.0",
                /* isLoopback= */ false,
                _ -> CompletableFuture.completedFuture(HttpReply.text(200, "")))
            .acceptingOwnOrigin();
    HttpCall call =
        new HttpCall(
            "POST",
            "/",
            Map.of(),
            Map.of("host", host, "origin", origin),
            new byte[0],
            CallContext.background("test"));

    assertThat(guard.handle(call).join().status()).isEqualTo(status);
  }
}
