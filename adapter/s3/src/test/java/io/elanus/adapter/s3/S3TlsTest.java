package io.elanus.adapter.s3;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpsConfigurator;
import com.sun.net.httpserver.HttpsServer;
import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Settings;
import io.elanus.engine.storage.remote.BucketConfig;
import io.elanus.testkit.Certificates;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.http.HttpExecuteRequest;
import software.amazon.awssdk.http.SdkHttpMethod;
import software.amazon.awssdk.http.SdkHttpRequest;

class S3TlsTest {
  @TempDir Path directory;

  @Test
  void trustsOnlyTheConfiguredAuthority() throws Exception {
    Certificates certificates = new Certificates(directory);
    certificates.issue("store", "EC");
    HttpsServer server =
        HttpsServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    server.setHttpsConfigurator(new HttpsConfigurator(certificates.serverContext()));
    server.createContext(
        "/",
        exchange -> {
          exchange.sendResponseHeaders(200, -1);
          exchange.close();
        });
    server.start();
    try {
      assertThat(status(server, certificates.authority().toString())).isEqualTo(200);
      assertThatThrownBy(() -> status(server, "")).hasStackTraceContaining("PKIX");
      assertThatThrownBy(() -> status(server, "absent.pem")).hasMessageContaining("absent.pem");
    } finally {
      server.stop(0);
    }
  }

  private static int status(HttpsServer server, String authorities) throws IOException {
    BucketConfig config =
        ConfigBinder.bind(
            BucketConfig.class,
            Settings.of(
                Map.of(
                    "minio.address",
                    "localhost:" + server.getAddress().getPort(),
                    "minio.useSSL",
                    "true",
                    "minio.ssl.tlsCACert",
                    authorities)));
    SdkHttpRequest request =
        SdkHttpRequest.builder().uri(config.endpoint()).method(SdkHttpMethod.HEAD).build();
    try (ImpatientHttpClient client = new ImpatientHttpClient(config)) {
      return client
          .prepareRequest(HttpExecuteRequest.builder().request(request).build())
          .call()
          .httpResponse()
          .statusCode();
    }
  }
}
