package io.elanus.base.config;

import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.util.ArrayList;
import java.util.List;
import javax.net.ssl.TrustManager;
import javax.net.ssl.TrustManagerFactory;
import javax.net.ssl.X509TrustManager;
import org.jspecify.annotations.Nullable;

/// Builds the trust managers of a TLS client from a PEM file.
public final class TrustedCertificates {
  private TrustedCertificates() {}

  /// Trusts the CA certificates in `file`, and if `withDefaults`, those of the JVM.
  public static TrustManager[] read(Path file, boolean withDefaults)
      throws IOException, GeneralSecurityException {
    List<Certificate> roots;
    try (InputStream in = new BufferedInputStream(Files.newInputStream(file))) {
      roots = new ArrayList<>(CertificateFactory.getInstance("X.509").generateCertificates(in));
    }
    if (withDefaults) {
      roots.addAll(List.of(((X509TrustManager) defaults()[0]).getAcceptedIssuers()));
    }
    if (roots.isEmpty()) {
      throw new GeneralSecurityException(file + " has no certificate");
    }
    KeyStore store = KeyStore.getInstance(KeyStore.getDefaultType());
    store.load(null);
    for (Certificate root : roots) {
      store.setCertificateEntry(Integer.toString(store.size()), root);
    }
    return trusting(store);
  }

  /// Trusts the JVM's trust store.
  public static TrustManager[] defaults() throws GeneralSecurityException {
    return trusting(null);
  }

  private static TrustManager[] trusting(@Nullable KeyStore store) throws GeneralSecurityException {
    TrustManagerFactory factory =
        TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
    factory.init(store);
    return factory.getTrustManagers();
  }
}
