package io.elanus.testkit;

import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;

/// A disposable certificate authority for TLS tests. Generates PEM files with the JDK's `keytool`.
///
/// Not thread-safe.
public final class Certificates {
  private static final String PASSWORD = "changeit";
  private static final Base64.Encoder LINES = Base64.getMimeEncoder(64, new byte[] {'\n'});

  private final Path directory;
  private final Path store;

  /// The PEM files of a certificate and its PKCS #8 private key.
  public record Pair(Path certificate, Path key) {}

  /// Creates a self-signed authority that keeps its files in `directory`.
  public Certificates(Path directory) {
    this.directory = directory;
    this.store = directory.resolve("store.p12");
    generate("authority", "EC", "-ext", "bc:c");
  }

  /// Returns the path of the CA certificate.
  public Path authority() {
    return directory.resolve("authority.pem");
  }

  /// Issues a certificate for `localhost` and 127.0.0.1.
  ///
  /// @param name the common name, which is also the base name of the files
  /// @param algorithm `EC`, `RSA` or `Ed25519`
  public Pair issue(String name, String algorithm) {
    return generate(
        name, algorithm, "-signer", "authority", "-ext", "san=dns:localhost,ip:127.0.0.1");
  }

  /// Returns the TLS context of a server with one of the issued certificates.
  public SSLContext serverContext() throws IOException, GeneralSecurityException {
    KeyStore keys = KeyStore.getInstance(store.toFile(), PASSWORD.toCharArray());
    keys.deleteEntry("authority");
    KeyManagerFactory managers = KeyManagerFactory.getInstance("PKIX");
    managers.init(keys, PASSWORD.toCharArray());
    SSLContext context = SSLContext.getInstance("TLS");
    context.init(managers.getKeyManagers(), null, null);
    return context;
  }

  private Pair generate(String name, String algorithm, String... extraArguments) {
    List<String> command =
        new ArrayList<>(
            List.of(
                Path.of(System.getProperty("java.home"), "bin", "keytool").toString(),
                "-J-XX:TieredStopAtLevel=1",
                "-J-XX:+UseSerialGC",
                // Key stretching would take most of the time.
                "-J-Dkeystore.pkcs12.keyPbeIterationCount=1",
                "-J-Dkeystore.pkcs12.certPbeIterationCount=1",
                "-J-Dkeystore.pkcs12.macIterationCount=1",
                "-genkeypair",
                "-keystore",
                store.toString(),
                "-storepass",
                PASSWORD,
                "-alias",
                name,
                "-dname",
                "CN=" + name,
                "-keyalg",
                algorithm));
    command.addAll(List.of(extraArguments));
    if (algorithm.equals("RSA")) {
      command.addAll(List.of("-keysize", "2048")); // The default size takes seconds.
    }
    Pair pair = new Pair(directory.resolve(name + ".pem"), directory.resolve(name + ".key"));
    try {
      Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
      String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
      if (process.waitFor() != 0) {
        throw new IllegalStateException(output);
      }
      KeyStore keys = KeyStore.getInstance("PKCS12");
      try (InputStream in = Files.newInputStream(store)) {
        keys.load(in, PASSWORD.toCharArray());
      }
      // Omit the CA certificate, which peers already have in their trust stores.
      Files.writeString(
          pair.certificate(), pem("CERTIFICATE", keys.getCertificate(name).getEncoded()));
      Files.writeString(
          pair.key(), pem("PRIVATE KEY", keys.getKey(name, PASSWORD.toCharArray()).getEncoded()));
    } catch (IOException | GeneralSecurityException | InterruptedException e) {
      throw new IllegalStateException("failed to generate a certificate for " + name, e);
    }
    return pair;
  }

  private static String pem(String type, byte[] der) {
    return "-----BEGIN "
        + type
        + "-----\n"
        + LINES.encodeToString(der)
        + "\n-----END "
        + type
        + "-----\n";
  }
}
