package io.elanus.wire.http;

import io.elanus.base.error.DbException;
import java.net.URI;
import java.net.URISyntaxException;
import java.util.Arrays;
import java.util.Locale;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// An allow-list of origins (RFC 6454: scheme, host and port). Host names are compared literally
/// and never resolved.
///
/// Immutable.
public final class OriginList {
  private static final String ANY = "*";

  private final Set<String> origins;

  private OriginList(Set<String> origins) {
    this.origins = Set.copyOf(origins);
  }

  /// Parses comma-separated entries: `scheme://host`, `scheme://host:port`, `scheme://host:*`, or
  /// `*` for every origin.
  ///
  /// @param setting the name of the setting, for the error message
  /// @throws DbException `PARAMETER_INVALID` if an entry is malformed
  public static OriginList parse(String setting, String value) {
    return new OriginList(
        Arrays.stream(value.split(","))
            .map(String::strip)
            .filter(entry -> !entry.isEmpty())
            .map(entry -> entry.equals(ANY) ? ANY : normalize(setting, entry))
            .collect(Collectors.toSet()));
  }

  private static String normalize(String setting, String entry) {
    boolean anyPort = entry.endsWith(":*");
    URI uri = parseOrigin(anyPort ? entry.substring(0, entry.length() - 2) : entry);
    if (uri == null) {
      throw DbException.invalid("setting " + setting, "origins like https://host:port", entry);
    }
    return anyPort ? prefix(uri) + ANY : origin(uri);
  }

  /// Returns null unless `text` is a URI with a host, no user information and at most `/` as its
  /// path.
  private static @Nullable URI parseOrigin(String text) {
    try {
      URI uri = new URI(text);
      return hasHostWithoutUserInfo(uri) && uri.getRawPath().length() <= 1 ? uri : null;
    } catch (URISyntaxException e) {
      return null;
    }
  }

  /// Returns whether the value of an `Origin` header is listed; false if it is opaque or malformed.
  public boolean contains(String origin) {
    URI uri = parseOrigin(origin);
    return uri != null && contains(uri);
  }

  /// Returns whether the origin of `uri` is listed; false if `uri` has user information.
  public boolean contains(URI uri) {
    return hasHostWithoutUserInfo(uri)
        && (origins.contains(ANY)
            || origins.contains(origin(uri))
            || origins.contains(prefix(uri) + ANY));
  }

  /// Returns whether both have the same origin and neither has user information.
  public static boolean isSameOrigin(URI first, URI second) {
    return hasHostWithoutUserInfo(first)
        && hasHostWithoutUserInfo(second)
        && origin(first).equals(origin(second));
  }

  private static boolean hasHostWithoutUserInfo(URI uri) {
    return uri.getScheme() != null && uri.getHost() != null && uri.getRawUserInfo() == null;
  }

  /// Returns `scheme://host:` in lower case.
  private static String prefix(URI uri) {
    return (uri.getScheme() + "://" + uri.getHost() + ":").toLowerCase(Locale.ROOT);
  }

  private static String origin(URI uri) {
    int defaultPort = uri.getScheme().equalsIgnoreCase("https") ? 443 : 80;
    return prefix(uri) + (uri.getPort() < 0 ? defaultPort : uri.getPort());
  }
}
