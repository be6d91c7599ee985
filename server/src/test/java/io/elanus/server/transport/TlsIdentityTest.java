package io.elanus.server.transport;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.testkit.Certificates;
import io.elanus.testkit.Certificates.Pair;
import io.elanus.testkit.ManualClock;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import io.netty.handler.ssl.SslContext;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyPairGenerator;
import java.security.interfaces.ECPrivateKey;
import java.time.Duration;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import org.bouncycastle.asn1.pkcs.PrivateKeyInfo;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests the supported key formats, the errors for invalid PEM files, and certificate reloading.
@Tag("full")
class TlsIdentityTest {
  private static final int ONE_WAY_TLS = 1;
  private static final int PKCS8_RSA_HEADER_BYTES = 26;

  @TempDir private static Path directory;
  private static Certificates certificates;
  private static Pair rsa;

  @BeforeAll
  static void createCertificates() {
    certificates = new Certificates(directory);
    rsa = certificates.issue("rsa", "RSA");
  }

  private static TlsIdentity identity(int mode, Path certificate, Path key) throws IOException {
    return new TlsIdentity(
        new TlsConfig(
            mode, certificate.toString(), key.toString(), certificates.authority().toString()));
  }

  @ParameterizedTest
  @ValueSource(strings = {"EC", "Ed25519"})
  void acceptsEcAndEdDsaKeys(String algorithm) throws IOException {
    Pair pair = certificates.issue("as" + algorithm, algorithm);

    assertThat(identity(TlsConfig.MUTUAL, pair.certificate(), pair.key()).context().isServer())
        .isTrue();
  }

  /// PKCS #1 is the format of `openssl genrsa` before OpenSSL 3.
  @Test
  void acceptsPkcs1RsaKey() throws IOException {
    String text = Files.readString(rsa.key()).replaceAll("-----.*-----", "");
    byte[] pkcs8 = Base64.getMimeDecoder().decode(text);
    byte[] pkcs1 = Arrays.copyOfRange(pkcs8, PKCS8_RSA_HEADER_BYTES, pkcs8.length);
    Path key = directory.resolve("bare.key");
    Files.writeString(
        key,
        "-----BEGIN RSA PRIVATE KEY-----\n"
            + Base64.getEncoder().encodeToString(pkcs1)
            + "\n-----END RSA PRIVATE KEY-----\n");

    assertThat(identity(ONE_WAY_TLS, rsa.certificate(), key).context().isServer()).isTrue();
  }

  @Test
  void namesSettingAndProblemOfInvalidFile() throws IOException {
    Path empty = Files.createFile(directory.resolve("empty"));
    Path corrupt = directory.resolve("old.key");
    Files.writeString(
        corrupt, "-----BEGIN EC PRIVATE KEY-----\nAA==\n-----END EC PRIVATE KEY-----");

    assertRejected(
        directory.resolve("none"), rsa.key(), "tls.serverPemPath", "none does not exist");
    assertRejected(directory, rsa.key(), "tls.serverPemPath", "can't be read");
    assertRejected(empty, rsa.key(), "tls.serverPemPath", "has no certificate");
    assertRejected(rsa.certificate(), empty, "tls.serverKeyPath", "has no private key");
    assertRejected(rsa.certificate(), corrupt, "tls.serverKeyPath", "corrupt private key");
    Path encrypted =
        Files.writeString(
            directory.resolve("encrypted.key"),
            """
            -----BEGIN RSA PRIVATE KEY-----
            Proc-Type: 4,ENCRYPTED
            DEK-Info: AES-128-CBC,00000000000000000000000000000000

            AA==
            -----END RSA PRIVATE KEY-----
            """);
    assertRejected(rsa.certificate(), encrypted, "tls.serverKeyPath", "openssl pkcs8");
    assertRejected(
        certificates.authority(), rsa.key(), "tls.serverKeyPath", "is not the key of", "authority");
  }

  private static void assertRejected(Path certificate, Path key, String... fragments) {
    assertThatThrownBy(() -> identity(ONE_WAY_TLS, certificate, key))
        .isInstanceOf(IOException.class)
        .hasMessageContainingAll(fragments);
  }

  @Test
  void reloadsOnlyMatchingCertificateAndKey() throws IOException {
    Path certificate = Files.copy(rsa.certificate(), directory.resolve("server.pem"));
    Path key = Files.copy(rsa.key(), directory.resolve("server.key"));
    TlsIdentity identity = identity(ONE_WAY_TLS, certificate, key);
    SslContext first = identity.context();
    Pair next = certificates.issue("next", "RSA");

    identity.refresh();
    assertThat(identity.context()).isSameAs(first);

    Files.writeString(certificate, Files.readString(next.certificate()));
    identity.refresh();
    assertThat(identity.context()).isSameAs(first);

    Files.writeString(key, Files.readString(next.key()));
    identity.refresh();
    assertThat(identity.context()).isNotSameAs(first);
  }

  @Test
  void exportsRemainingValidityOfReadableCertificates() throws IOException {
    String path = rsa.certificate().toString();
    long expiryMs = PemFile.read("certificate", path).expiryMs(/* isAuthority= */ false);
    ManualClock clock = new ManualClock(expiryMs - 60_000);
    SimpleMeterRegistry registry = new SimpleMeterRegistry();
    CertificateMeters meters = new CertificateMeters(registry, clock);

    meters.watch("client", identity(ONE_WAY_TLS, rsa.certificate(), rsa.key()));
    meters.read("etcd", path, /* authorities= */ "");
    meters.read("kafka", "missing.pem", path);
    clock.advance(Duration.ofSeconds(70));

    assertThat(registry.get("elanus_certificate_remaining_seconds").gauges())
        .allMatch(gauge -> gauge.value() == -10)
        .map(gauge -> gauge.getId().getTag("use") + " " + gauge.getId().getTag("kind"))
        .containsExactlyInAnyOrder("client certificate", "etcd certificate", "kafka authority");
  }

  /// SEC 1 is the format of `openssl ecparam -genkey`.
  @Test
  void acceptsSec1KeyAfterCertificate() throws IOException {
    Pair pair = certificates.issue("sec1", "EC");
    ECPrivateKey key = (ECPrivateKey) PemFile.read("key", pair.key().toString()).privateKey();
    var curve =
        PrivateKeyInfo.getInstance(key.getEncoded()).getPrivateKeyAlgorithm().getParameters();
    byte[] sec1 =
        new org.bouncycastle.asn1.sec.ECPrivateKey(
                key.getParams().getOrder().bitLength(), key.getS(), curve)
            .getEncoded();
    Path combined =
        Files.writeString(
            directory.resolve("combined.pem"),
            Files.readString(pair.certificate())
                + "\n-----BEGIN EC PRIVATE KEY-----\n"
                + Base64.getMimeEncoder().encodeToString(sec1)
                + "\n-----END EC PRIVATE KEY-----\n");

    assertThat(identity(ONE_WAY_TLS, pair.certificate(), combined).context().isServer()).isTrue();
  }

  @Test
  void acceptsKeyRegardlessOfLayoutAndSurroundingText() throws IOException {
    String pem = Files.readString(rsa.key());
    for (String variant :
        List.of(
            "\uFEFF" + pem,
            pem.indent(2),
            pem.replaceAll("\\R", " "),
            pem.replace("=", ""),
            Files.readString(rsa.certificate()).strip() + pem,
            "-----BEGIN DH PARAMETERS-----\nAA==\n-----END DH PARAMETERS-----\n" + pem)) {
      Path key = Files.writeString(directory.resolve("variant.key"), variant);

      assertThat(identity(1, rsa.certificate(), key).context().isServer()).isTrue();
    }
  }

  @Test
  void rejectsUnsupportedKeyAlgorithm() throws Exception {
    byte[] pkcs8 =
        KeyPairGenerator.getInstance("X25519").generateKeyPair().getPrivate().getEncoded();
    Path key =
        Files.writeString(
            directory.resolve("x25519.key"),
            "-----BEGIN PRIVATE KEY-----\n"
                + Base64.getEncoder().encodeToString(pkcs8)
                + "\n-----END PRIVATE KEY-----\n");

    assertRejected(rsa.certificate(), key, "unsupported private key");
  }
}
