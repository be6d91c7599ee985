package io.elanus.frontend.accesslog;

import java.util.function.Function;

/// A request that ended, as a line of the log tells of it.
///
/// @param method the RPC's name or the REST route
/// @param client who sent it from where
/// @param outcome how it ended
/// @param startedMs wall time
/// @param durationNanos from its arrival to its answer
/// @param fields what the request says under a name of the gRPC contract, such as
///   `collection_name`; empty when it says nothing. Passwords have no name here.
public record AccessLogEntry(
    String method,
    Client client,
    Outcome outcome,
    long startedMs,
    long durationNanos,
    Function<String, String> fields) {

  /// @param user empty when it is not known
  /// @param address where the connection comes from
  /// @param sdk the client's own name for itself
  /// @param requestId the one that errors carry
  public record Client(String user, String address, String sdk, String requestId) {}

  /// @param status `Successful`, `Failed` or what the transport says
  /// @param code 0 for success
  /// @param inputError whether it failed by the caller's mistake
  public record Outcome(
      String status, int code, String message, boolean inputError, int sizeBytes) {}
}
