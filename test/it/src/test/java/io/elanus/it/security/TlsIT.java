package io.elanus.it.security;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.server.embedded.Elanus;
import io.elanus.testkit.Certificates;
import io.elanus.testkit.Certificates.Pair;
import io.milvus.v2.client.ConnectConfig;
import io.milvus.v2.client.MilvusClientV2;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.CertificateFactory;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// Tests one-way and mutual TLS on the port shared by gRPC and REST.
@Timeout(value = 300, unit = TimeUnit.SECONDS)
class TlsIT {
  private static final int ONE_WAY_TLS = 1;
  private static final int MUTUAL_TLS = 2;

  @TempDir private static Path directory;
  private static Certificates certificates;
  private static Pair server;

  @BeforeAll
  static void issueCertificates() {
    certificates = new Certificates(directory);
    server = certificates.issue("server", "RSA");
  }

  private static Elanus start(int mode) {
    return Elanus.inMemory(
        Map.of(
            "common.security.tlsMode", String.valueOf(mode),
            "tls.serverPemPath", server.certificate().toString(),
            "tls.serverKeyPath", server.key().toString(),
            "tls.caPemPath", certificates.authority().toString()));
  }

  private static ConnectConfig.ConnectConfigBuilder connectConfig(Elanus db) {
    return ConnectConfig.builder().uri(db.uri()).secure(true).serverName("localhost");
  }

  private static void assertServes(ConnectConfig config) {
    MilvusClientV2 client = new MilvusClientV2(config);
    try {
      assertThat(client.listCollections().getCollectionNames()).isEmpty();
    } finally {
      client.close();
    }
  }

  @Test
  void sdkAndRestShareAPort() throws Exception {
    try (Elanus db = start(ONE_WAY_TLS);
        HttpClient http = HttpClient.newBuilder().sslContext(clientSslContext()).build()) {
      assertThat(db.uri()).startsWith("https://");
      assertServes(connectConfig(db).serverPemPath(certificates.authority().toString()).build());

      HttpRequest list =
          HttpRequest.newBuilder(URI.create(db.uri() + "/v2/vectordb/collections/list"))
              .POST(HttpRequest.BodyPublishers.ofString("{}"))
              .build();
      assertThat(http.send(list, HttpResponse.BodyHandlers.ofString()).body())
          .isEqualTo("{\"code\":0,\"data\":[]}");
    }
  }

  private static SSLContext clientSslContext() throws GeneralSecurityException, IOException {
    KeyStore trusted = KeyStore.getInstance(KeyStore.getDefaultType());
    trusted.load(null, null);
    try (InputStream in = Files.newInputStream(certificates.authority())) {
      trusted.setCertificateEntry(
          "authority", CertificateFactory.getInstance("X.509").generateCertificate(in));
    }
    TrustManagerFactory trust =
        TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
    trust.init(trusted);
    SSLContext context = SSLContext.getInstance("TLS");
    context.init(null, trust.getTrustManagers(), null);
    return context;
  }

  @Test
  void mutualTlsRequiresClientCertificate() {
    Pair clientPair = certificates.issue("client", "RSA");
    String authority = certificates.authority().toString();
    try (Elanus db = start(MUTUAL_TLS)) {
      assertServes(
          connectConfig(db)
              .caPemPath(authority)
              .clientPemPath(clientPair.certificate().toString())
              .clientKeyPath(clientPair.key().toString())
              .build());

      assertThatThrownBy(() ->
              assertServes(
                  connectConfig(db).serverPemPath(authority).connectTimeoutMs(2_000).build()))
          .isInstanceOf(RuntimeException.class);
    }
  }

  @Test
  void missingCertificateFailsStartup() {
    assertThatThrownBy(() -> Elanus.inMemory(Map.of("common.security.tlsMode", "1")))
        .hasMessageContaining("setting tls.serverPemPath: configs/cert/server.pem does not exist");
  }
}
