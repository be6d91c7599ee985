package io.elanus.role.proxy.api;

import io.elanus.wire.meta.UserMeta;
import org.jspecify.annotations.Nullable;

/// A user name and a plaintext password.
public record Credentials(String user, String password) {
  /// Parses a `user:password` token. Returns null if there is no colon; such a token is an API key,
  /// which Elanus does not support.
  public static @Nullable Credentials parse(String token) {
    int colon = token.indexOf(':');
    return colon < 0
        ? null
        : new Credentials(token.substring(0, colon), token.substring(colon + 1));
  }

  /// Returns whether these are the publicly known default credentials of root.
  public boolean isPublic() {
    // Bcrypt repeats a password with NUL as the separator, so repetitions have the same hash.
    return user.equals(UserMeta.ROOT)
        && (password + '\0').startsWith(UserMeta.DEFAULT_ROOT_PASSWORD + '\0');
  }

  @Override
  public String toString() {
    return user; // Keeps the password out of logs.
  }
}
