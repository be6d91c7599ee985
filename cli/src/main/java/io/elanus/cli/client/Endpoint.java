package io.elanus.cli.client;

import io.elanus.base.config.TrustedCertificates;
import io.grpc.util.AdvancedTlsX509KeyManager;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.net.ssl.KeyManager;
import javax.net.ssl.TrustManager;
import org.jspecify.annotations.Nullable;

/// The address of a server and the credentials for it.
///
/// @param uri starts with `http://` or `https://`, and has a port
/// @param token `user:password`, an API key of Milvus, or empty
/// @param authorities a PEM file with the trusted CA certificates, or null for the JDK's
/// @param certificate a PEM file with the client certificate for mutual TLS, or null
/// @param key a PEM file with its PKCS #8 private key, or null
public record Endpoint(
    URI uri,
    String token,
    @Nullable Path authorities,
    @Nullable Path certificate,
    @Nullable Path key) {
  private static final int DEFAULT_PORT = 19530;
  private static final int DEFAULT_TLS_PORT = 443;

  /// Parses an address such as `db`, `db:19530` or `https://db`, or throws [CommandException].
  public static URI parse(String address) {
    if (address.contains("@")) {
      throw new CommandException("a URI must not contain credentials; pass a token instead");
    }
    Matcher parts =
        Pattern.compile("(?:(https?)://)?([\\w.-]+|\\[[0-9a-fA-F:]+])(?::(\\d{1,5}))?/?")
            .matcher(address);
    if (parts.matches()) {
      String scheme = Objects.requireNonNullElse(parts.group(1), "http");
      int port =
          parts.group(3) != null
              ? Integer.parseInt(parts.group(3))
              : scheme.equals("https") ? DEFAULT_TLS_PORT : DEFAULT_PORT;
      URI uri = URI.create(scheme + "://" + parts.group(2) + ":" + port);
      if (uri.getHost() != null && port <= 65_535) {
        return uri;
      }
    }
    throw new CommandException(
        "expected a URI such as http://127.0.0.1:19530, got '" + address + "'");
  }

  boolean usesTls() {
    return "https".equals(uri.getScheme());
  }

  TrustManager[] trustManagers() throws IOException, GeneralSecurityException {
    return authorities == null
        ? TrustedCertificates.defaults()
        : TrustedCertificates.read(authorities, /* withDefaults= */ false);
  }

  KeyManager[] keyManagers() throws IOException, GeneralSecurityException {
    if (certificate == null || key == null) {
      return new KeyManager[0];
    }
    AdvancedTlsX509KeyManager manager = new AdvancedTlsX509KeyManager();
    manager.updateIdentityCredentials(certificate.toFile(), key.toFile());
    return new KeyManager[] {manager};
  }

  /// Omits the token.
  @Override
  public String toString() {
    return uri.toString();
  }
}
