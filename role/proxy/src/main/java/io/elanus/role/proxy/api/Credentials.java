package io.elanus.role.proxy.api;

import org.jspecify.annotations.Nullable;

/// What a client logs in with.
///
/// Immutable.
public record Credentials(String user, String password) {
  /// From `user:password`; null when there is no colon: then it is an API key, of which none is
  /// known here.
  public static @Nullable Credentials parse(String token) {
    int colon = token.indexOf(':');
    return colon < 0
        ? null
        : new Credentials(token.substring(0, colon), token.substring(colon + 1));
  }

  @Override
  public String toString() {
    return user; // The password must not get into logs.
  }
}
