package io.elanus.role.proxy.api;

import org.jspecify.annotations.Nullable;

/// Authentication of clients.
///
/// Thread-safe. No method blocks the calling thread.
public interface AccessApi extends Authenticator {

  /// What is null stays as it is. `present` holds the password until now.
  record UserUpdate(
      Credentials present, @Nullable String newPassword, @Nullable String description) {}
}
