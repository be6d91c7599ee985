import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.util.Collections;

/// Makes the running JDK trust the PEM certificates on standard input, in addition to its own.
/// `dist/toolchain.sh` runs this source file with the JDK that it has downloaded, because `keytool`
/// imports only one certificate per call.
///
/// The result is the file `jssecacerts`, which TLS prefers to `cacerts`. The latter stays
/// unchanged, so a release that is linked from this JDK does not inherit the certificates.
final class TrustStore {
  /// The JDK's conventional password. A trust store contains no secrets.
  private static final char[] PASSWORD = "changeit".toCharArray();

  public static void main(String[] args) {
    try {
      write(Path.of(System.getProperty("java.home"), "lib", "security"));
    } catch (IOException | GeneralSecurityException e) {
      System.err.println("elanus: cannot add the system's certificates to the JDK: " + e);
      System.exit(1);
    }
  }

  private static void write(Path directory) throws IOException, GeneralSecurityException {
    // TLS opens the file without a password, and would find no certificates in PKCS #12.
    KeyStore store = KeyStore.getInstance("JKS");
    store.load(null, null);
    KeyStore original = KeyStore.getInstance(directory.resolve("cacerts").toFile(), PASSWORD);
    for (String alias : Collections.list(original.aliases())) {
      store.setCertificateEntry(alias, original.getCertificate(alias));
    }
    for (Certificate each :
        CertificateFactory.getInstance("X.509").generateCertificates(System.in)) {
      store.setCertificateEntry("system-" + store.size(), each);
    }
    // Other launchers may be reading or replacing the file.
    Path temporary = directory.resolve("jssecacerts." + ProcessHandle.current().pid());
    try (OutputStream out = Files.newOutputStream(temporary)) {
      store.store(out, PASSWORD);
    }
    Files.move(temporary, directory.resolve("jssecacerts"), StandardCopyOption.ATOMIC_MOVE);
  }
}
