package io.elanus.role.proxy.api;

import io.elanus.wire.service.CallContext;
import java.util.concurrent.CompletableFuture;

/// Verifies passwords and tells what a user may see. Available in every process, with or without a
/// proxy.
///
/// Thread-safe. No method blocks the calling thread.
public interface Authenticator {
  /// Whether clients must authenticate. If not, their credentials are ignored.
  boolean isAuthenticationRequired();

  /// Returns whether the password is the user's; immediately if it was verified before. Fails with
  /// the retriable error 8 after too many failed attempts for the user or from `peer`.
  CompletableFuture<Boolean> authenticate(CallContext context, Credentials credentials, Peer peer);

  /// Returns whether `user` may see every collection of every database.
  CompletableFuture<Boolean> canSeeAllCollections(CallContext context, String user);
}
