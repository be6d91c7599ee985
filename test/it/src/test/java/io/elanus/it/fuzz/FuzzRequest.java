package io.elanus.it.fuzz;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;

/// A generated request, which can be sent several times.
interface FuzzRequest {
  /// Sends the request and reports an unexpected response as a finding.
  ///
  /// @param token `user:password`, or empty to send no credentials
  /// @return completes when the call has ended, with whether the server reported success
  CompletableFuture<Boolean> send(String token, Duration timeout);

  /// Returns the method or route.
  String name();

  /// Returns the size and the start of the request.
  String describe();
}
