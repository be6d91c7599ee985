package io.elanus.role.proxy.api;

import io.elanus.wire.service.CallContext;
import java.util.concurrent.CompletableFuture;

/// Verifies credentials. Every process has an authenticator, whether or not it runs a proxy,
/// because the management port needs one.
///
/// Thread-safe. No method blocks the calling thread.
public interface Authenticator {
  /// Returns whether clients must authenticate. If not, their credentials are ignored.
  boolean isAuthenticationRequired();

  /// Verifies a password. The future completes immediately if the password was verified before.
  ///
  /// @param peer the origin of the attempt, which is used for throttling
  /// @return false for a wrong password or an unknown user. Fails with the retriable RATE_LIMIT
  ///   after too many failed attempts for the user or from `peer`.
  CompletableFuture<Boolean> authenticate(CallContext context, Credentials credentials, Peer peer);

  /// Returns what `user` may do on the management port.
  CompletableFuture<ManagementAccess> managementAccess(CallContext context, String user);

  /// Returns the collections and users that the grants of `user` allow the management port to name.
  CompletableFuture<Visibility> visibility(CallContext context, String user);

  /// Returns whether root can sign in with the publicly known default password. This is not a login
  /// attempt, so it is neither throttled nor counted.
  CompletableFuture<Boolean> acceptsPublicPassword(CallContext context);
}
