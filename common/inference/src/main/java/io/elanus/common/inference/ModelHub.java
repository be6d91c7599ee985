package io.elanus.common.inference;

import io.elanus.base.config.TrustedCertificates;
import io.elanus.base.error.DbException;
import java.io.IOException;
import java.net.Authenticator;
import java.net.InetSocketAddress;
import java.net.PasswordAuthentication;
import java.net.Proxy;
import java.net.ProxySelector;
import java.net.SocketAddress;
import java.net.URI;
import java.net.URISyntaxException;
import java.net.URLEncoder;
import java.net.http.HttpClient;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;
import javax.net.ssl.SSLContext;
import org.jspecify.annotations.Nullable;

/// How this process reaches the model hub. It follows the variables that curl and Hugging Face's
/// clients read, which the JDK ignores.
///
/// Immutable.
final class ModelHub extends ProxySelector {
  private static final List<String> SYSTEM_CERTIFICATES =
      List.of("/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt");

  private final String configured;
  private final Map<String, String> environment;

  ModelHub(String configured, Map<String, String> environment) {
    this.configured = configured;
    this.environment = environment;
  }

  private Optional<String> variable(String name) {
    return Stream.of(name.toLowerCase(Locale.ROOT), name)
        .map(each -> environment.getOrDefault(each, "").strip())
        .filter(value -> !value.isEmpty())
        .findFirst();
  }

  /// Returns the address of the hub or of its mirror, without a trailing slash.
  String address() {
    String address =
        variable("HF_ENDPOINT")
            .filter(_ -> configured.equals(ModelConfig.DEFAULT.hub()))
            .orElse(configured)
            .replaceFirst("/$", "");
    if (!address.matches("https?://[-\\w.:/~\\[\\]]+")) {
      throw DbException.invalid(
          "HF_ENDPOINT and elanus.model.hub must have the form https://HOST[:PORT][/PATH], without credentials");
    }
    return address;
  }

  /// Returns where the user's servers cache the model `name`, if the user has a home directory.
  /// Each [address][#address] has its own directory, because hubs and mirrors may have different
  /// files under one name.
  Optional<Path> cacheOf(String name) {
    String cache =
        variable("XDG_CACHE_HOME")
            .orElse(variable("HOME").orElse(System.getProperty("user.home")) + "/.cache");
    String hub = URLEncoder.encode(address(), StandardCharsets.UTF_8);
    return Optional.of(Path.of(cache, "elanus/models", hub, name.replace('/', '+')))
        .filter(Path::isAbsolute);
  }

  /// Returns a builder with the proxy and the trusted certificates. Throws PARAMETER_INVALID if a
  /// variable is invalid.
  HttpClient.Builder newClient() {
    HttpClient.Builder builder = HttpClient.newBuilder().proxy(this);
    proxyFor(URI.create(address()))
        .map(URI::getUserInfo)
        .ifPresent(credentials -> {
          String[] parts = credentials.split(":", 2);
          builder.authenticator(
              new Authenticator() {
                @Override
                protected @Nullable PasswordAuthentication getPasswordAuthentication() {
                  return getRequestorType() == RequestorType.PROXY
                      ? new PasswordAuthentication(
                          parts[0], (parts.length > 1 ? parts[1] : "").toCharArray())
                      : null;
                }
              });
        });
    variable("SSL_CERT_FILE")
        .or(() -> variable("REQUESTS_CA_BUNDLE"))
        .or(() ->
            SYSTEM_CERTIFICATES.stream().filter(file -> Files.exists(Path.of(file))).findFirst())
        .ifPresent(file -> builder.sslContext(trusting(file)));
    return builder;
  }

  /// Trusts the certificates of a PEM file in addition to those of the JDK.
  private static SSLContext trusting(String file) {
    try {
      SSLContext context = SSLContext.getInstance("TLS");
      context.init(null, TrustedCertificates.read(Path.of(file), /* withDefaults= */ true), null);
      return context;
    } catch (IOException | GeneralSecurityException e) {
      throw DbException.invalid(
              "cannot read the certificates in "
                  + file
                  + "; check the server's SSL_CERT_FILE: "
                  + e)
          .causedBy(e);
    }
  }

  private Optional<URI> proxyFor(URI target) {
    String host = "." + String.valueOf(target.getHost()).toLowerCase(Locale.ROOT);
    boolean isDirect =
        Stream.of(variable("NO_PROXY").orElse("").toLowerCase(Locale.ROOT).split("[,\\s]+"))
            .map(entry -> entry.replaceFirst("^(\\*?\\.)?", "."))
            .anyMatch(suffix ->
                suffix.equals(".*")
                    || host.endsWith(suffix)
                    || (host + ":" + target.getPort()).endsWith(suffix));
    String name = "https".equals(target.getScheme()) ? "HTTPS_PROXY" : "HTTP_PROXY";
    return variable(name).filter(_ -> !isDirect).map(value -> parseProxy(name, value));
  }

  private static URI parseProxy(String name, String value) {
    try {
      URI proxy = new URI(value.contains("://") ? value : "http://" + value);
      if (proxy.getHost() != null && "http".equals(proxy.getScheme())) {
        return proxy;
      }
    } catch (URISyntaxException _) {
      // Its message may contain a password.
    }
    throw DbException.invalid(
        "the server's " + name + " must have the form http://[USER:PASSWORD@]HOST[:PORT]");
  }

  @Override
  public List<Proxy> select(URI target) {
    return proxyFor(target)
        .map(proxy ->
            of(
                InetSocketAddress.createUnresolved(
                    proxy.getHost(), proxy.getPort() < 0 ? 80 : proxy.getPort())))
        .orElseGet(() -> Objects.requireNonNullElse(getDefault(), HttpClient.Builder.NO_PROXY))
        .select(target);
  }

  @Override
  public void connectFailed(URI target, SocketAddress proxy, IOException cause) {
    // The request fails with that cause.
  }
}
