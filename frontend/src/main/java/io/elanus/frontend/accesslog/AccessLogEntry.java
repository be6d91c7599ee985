package io.elanus.frontend.accesslog;

import java.util.function.Function;

/// A completed request, as recorded in the access log.
///
/// @param method the RPC name or REST path
/// @param startedMs the arrival time in epoch milliseconds
/// @param durationNanos the time from arrival to response
/// @param fields looks up a request field by its protobuf name, such as `collection_name`; returns
///   an empty string if it is absent. The log formats have no variable that reads a password.
public record AccessLogEntry(
    String method,
    Client client,
    Outcome outcome,
    long startedMs,
    long durationNanos,
    Function<String, String> fields) {
  /// The field with the other objects that a request names, such as users, roles and privileges, as
  /// `key=value` pairs with the keys of its protocol.
  public static final String TARGET = "target";

  public static final String PRINCIPAL = "rls_principal";
  public static final String SKIP_POLICIES = "skip_rls";

  /// The origin of a request. Unknown values are empty.
  ///
  /// @param user the user name that the client sent, even if authentication failed
  /// @param address the remote address of the connection
  /// @param sdk the gRPC user agent, or `Restful`
  /// @param requestId the ID that also appears in error responses
  public record Client(String user, String address, String sdk, String requestId) {}

  /// The result of a request.
  ///
  /// @param status `Successful`, `Failed`, or a transport status such as `HttpError401`
  /// @param code the Milvus error code, or 0 if there is none
  /// @param inputError whether invalid input caused the failure
  /// @param sizeBytes the size of the response, or of its first chunk if it is streamed
  public record Outcome(
      String status, int code, String message, boolean inputError, int sizeBytes) {}
}
