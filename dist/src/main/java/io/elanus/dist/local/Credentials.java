package io.elanus.dist.local;

import io.elanus.base.config.Settings;
import io.elanus.base.fs.LocalDirectory;
import io.elanus.server.storage.PrivateDirectory;
import java.io.IOException;
import java.math.BigInteger;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.SecureRandom;
import java.time.Instant;
import java.util.Date;
import java.util.HexFormat;
import java.util.Map;
import org.bouncycastle.asn1.x500.X500Name;
import org.bouncycastle.asn1.x509.Extension;
import org.bouncycastle.asn1.x509.GeneralName;
import org.bouncycastle.asn1.x509.GeneralNames;
import org.bouncycastle.cert.jcajce.JcaX509v3CertificateBuilder;
import org.bouncycastle.operator.OperatorCreationException;
import org.bouncycastle.operator.jcajce.JcaContentSignerBuilder;
import org.bouncycastle.util.io.pem.PemObject;
import org.bouncycastle.util.io.pem.PemWriter;

/// The random credentials of a local cluster, most of them new at each start. They keep web pages
/// and the other users of the machine out of its stores and its internal RPC.
///
/// etcd gets a client certificate instead of a password, because that also protects its peer port,
/// and leaves no state that a later start would have to match. The secret of the internal RPC is
/// kept, because the processes would wait for several seconds before they changed it.
///
/// Immutable.
final class Credentials {
  static final String KAFKA_USER = "elanus";

  final String s3Secret;
  final String kafkaPassword;
  final Path directory;

  /// Self-signed, and presented by both etcd and its clients.
  final Path etcdCertificate;

  final Path etcdKey;
  private final String clusterSecret;
  private final Path generatedSecretFile;
  private final String generatedSecret;

  /// Keeps the secrets that `settings` have. Writes nothing.
  Credentials(Path data, Settings settings) throws IOException {
    this.directory = data.resolve("credentials");
    this.generatedSecretFile = directory.resolve("cluster-secret");
    String stored = Files.exists(generatedSecretFile) ? Files.readString(generatedSecretFile) : "";
    this.generatedSecret = stored.isEmpty() ? random() : stored;
    this.s3Secret = configuredOr(settings, "minio.secretAccessKey", random());
    this.kafkaPassword = configuredOr(settings, "kafka.saslPassword", random());
    this.clusterSecret = configuredOr(settings, "elanus.cluster.secret", generatedSecret);
    this.etcdCertificate = directory.resolve("etcd.pem");
    this.etcdKey = directory.resolve("etcd.key");
  }

  private static String configuredOr(Settings settings, String key, String generated) {
    String configured = settings.get(key);
    return configured == null || configured.isEmpty() ? generated : configured;
  }

  private static String random() {
    byte[] secret = new byte[16];
    new SecureRandom().nextBytes(secret);
    return HexFormat.of().formatHex(secret);
  }

  /// Returns the variables of a role. Other users of the machine could read its arguments.
  Map<String, String> variables() {
    return Map.of(
        "ELANUS_MINIO_SECRETACCESSKEY",
        s3Secret,
        "ELANUS_KAFKA_SASLPASSWORD",
        kafkaPassword,
        "ELANUS_CLUSTER_SECRET",
        clusterSecret);
  }

  /// Returns the settings of a role that are not secret.
  Map<String, String> settings() {
    return Map.of(
        "elanus.cluster.replaceSecret", // No other cluster can reach this etcd.
        "true",
        "etcd.ssl.enabled",
        "true",
        "etcd.ssl.tlsCACert",
        etcdCertificate.toString(),
        "etcd.ssl.tlsCert",
        etcdCertificate.toString(),
        "etcd.ssl.tlsKey",
        etcdKey.toString(),
        "etcd.ssl.tlsMinVersion",
        "1.2", // The highest of etcd 3.4.
        "kafka.securityProtocol",
        "SASL_PLAINTEXT",
        "kafka.saslMechanisms",
        "PLAIN",
        "kafka.saslUsername",
        KAFKA_USER);
  }

  /// Replaces the [#directory] with a private one that has a new key, its certificate and the
  /// generated secret.
  void write() throws IOException {
    LocalDirectory.deleteTree(directory);
    PrivateDirectory.create(directory);
    Files.writeString(generatedSecretFile, generatedSecret);
    try {
      KeyPairGenerator generator = KeyPairGenerator.getInstance("EC");
      generator.initialize(256);
      KeyPair keys = generator.generateKeyPair();
      writePem(etcdKey, "PRIVATE KEY", keys.getPrivate().getEncoded());
      writePem(etcdCertificate, "CERTIFICATE", certify(keys));
    } catch (GeneralSecurityException | OperatorCreationException e) {
      throw new IOException("cannot create a certificate for etcd", e);
    }
  }

  /// The certificate does not expire (RFC 5280, 4.1.2.5), so that a wrong clock cannot invalidate
  /// it.
  private static byte[] certify(KeyPair keys) throws IOException, OperatorCreationException {
    X500Name name = new X500Name("CN=elanus");
    return new JcaX509v3CertificateBuilder(
            name,
            BigInteger.ONE,
            Date.from(Instant.EPOCH),
            Date.from(Instant.parse("9999-12-31T23:59:59Z")),
            name,
            keys.getPublic())
        .addExtension(
            Extension.subjectAlternativeName,
            /* isCritical= */ false,
            new GeneralNames(new GeneralName(GeneralName.iPAddress, Ports.LOOPBACK)))
        .build(new JcaContentSignerBuilder("SHA256withECDSA").build(keys.getPrivate()))
        .getEncoded();
  }

  private static void writePem(Path file, String type, byte[] content) throws IOException {
    try (PemWriter out = new PemWriter(Files.newBufferedWriter(file))) {
      out.writeObject(new PemObject(type, content));
    }
  }
}
