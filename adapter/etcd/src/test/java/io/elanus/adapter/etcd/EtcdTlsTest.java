package io.elanus.adapter.etcd;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Settings;
import io.elanus.base.loop.SystemThreads;
import io.elanus.base.random.Rng;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.testkit.Certificates;
import io.elanus.testkit.EtcdServer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Base64;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// Connects to a real etcd that requires client certificates.
@Timeout(300)
@Tag("full")
class EtcdTlsTest {
  /// The length of the PKCS #8 structure that precedes a PKCS #1 key of 2048 bits.
  private static final int PKCS8_HEADER_BYTES = 26;

  private static final Map<String, String> SHORT_TIMEOUT = Map.of("etcd.requestTimeout", "1s");

  @TempDir static Path directory = Path.of("unset");

  private static @Nullable EtcdServer server;
  private static Settings valid = Settings.EMPTY;

  @BeforeAll
  static void startServer() throws IOException, InterruptedException {
    Certificates certificates = new Certificates(directory);
    Certificates.Pair client = certificates.issue("client", "RSA");
    server =
        EtcdServer.startWithTls(
            directory, certificates.issue("server", "EC"), certificates.authority());
    valid =
        Settings.of(
            Map.of(
                "etcd.endpoints", server.endpoint(),
                "etcd.requestTimeout", "60s",
                "etcd.ssl.enabled", "true",
                "etcd.ssl.tlsCACert", certificates.authority().toString(),
                "etcd.ssl.tlsCert", client.certificate().toString(),
                "etcd.ssl.tlsKey", client.key().toString()));
  }

  @AfterAll
  static void stopServer() throws IOException {
    if (server != null) {
      server.close();
    }
  }

  private static String setting(String key) {
    return Objects.requireNonNull(valid.get(key));
  }

  private static void read(Settings settings) throws Exception {
    EtcdConfig config = ConfigBinder.bind(EtcdConfig.class, settings);
    try (SystemThreads threads = new SystemThreads("tls", (_, _) -> {});
        MetaStore store = EtcdMetaStore.open(config, threads, new Rng(1))) {
      assertThat(store.get("absent").get()).isEmpty();
    }
  }

  @Test
  void connectsWithClientCertificate() throws Exception {
    read(valid);
  }

  @Test
  void verifiesEachEndpointAgainstItsOwnName() throws Exception {
    String byName = setting("etcd.endpoints").replace("127.0.0.1", "https://localhost");

    read(valid.with(Map.of("etcd.endpoints", "127.0.0.9:1," + byName)));
  }

  @Test
  void readsPkcs1Key() throws Exception {
    String pem = Files.readString(Path.of(setting("etcd.ssl.tlsKey")));
    byte[] pkcs8 = Base64.getMimeDecoder().decode(pem.replaceAll("-----.*-----", ""));
    byte[] pkcs1 = Arrays.copyOfRange(pkcs8, PKCS8_HEADER_BYTES, pkcs8.length);
    Path key =
        Files.writeString(
            directory.resolve("pkcs1.key"),
            "-----BEGIN RSA PRIVATE KEY-----\n%s\n-----END RSA PRIVATE KEY-----\n"
                .formatted(Base64.getMimeEncoder().encodeToString(pkcs1)));

    read(valid.with(Map.of("etcd.ssl.tlsKey", key.toString(), "etcd.ssl.tlsMinVersion", "1.2")));
  }

  @Test
  void failsWithoutClientCertificate() {
    Settings anonymous = valid.with(Map.of("etcd.ssl.tlsCert", "", "etcd.ssl.tlsKey", ""));

    assertThatThrownBy(() -> read(anonymous.with(SHORT_TIMEOUT))).hasMessageContaining("etcd");
  }

  @Test
  void rejectsUntrustedServer() {
    Settings publicAuthorities = valid.with(Map.of("etcd.ssl.tlsCACert", ""));

    assertThatThrownBy(() -> read(publicAuthorities.with(SHORT_TIMEOUT)))
        .hasMessageContaining("etcd");
  }

  @Test
  void namesTheSettingOfAnUnusableFile() {
    assertThatThrownBy(() -> read(valid.with(Map.of("etcd.ssl.tlsCACert", "/no/such.pem"))))
        .hasMessageContaining("etcd.ssl.tlsCACert: /no/such.pem");
    assertThatThrownBy(() -> read(valid.with(Map.of("etcd.ssl.tlsKey", ""))))
        .hasMessageContaining("etcd.ssl.tlsKey");
    assertThatThrownBy(
            () -> read(valid.with(Map.of("etcd.ssl.tlsKey", setting("etcd.ssl.tlsCert")))))
        .hasMessageContaining("private key");
  }
}
