package io.elanus.adapter.etcd;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Futures;
import io.etcd.jetcd.common.exception.EtcdException;
import io.grpc.Status;

/// Translates etcd failures into metadata store errors. They are classified by gRPC status, because
/// jetcd wraps some gRPC exceptions and propagates others unchanged.
final class EtcdErrors {
  private EtcdErrors() {}

  static DbException closed() {
    return DbException.withMessageSuffix(
        ErrorCode.SERVICE_UNAVAILABLE, "the metadata store is closed");
  }

  static DbException timedOut(EtcdConfig config) {
    // gRPC keeps reconnecting after a failed handshake, so that also ends in a timeout.
    String hint = config.sslEnabled() ? ", or the TLS handshake failed; check etcd.ssl.*" : "";
    return DbException.withMessageSuffix(
            ErrorCode.IO_FAILED,
            "etcd at "
                + config.endpoints()
                + " did not respond within "
                + config.requestTimeout()
                + hint)
        .asRetriable();
  }

  /// Converts `failure` to a [DbException], which is retriable unless etcd rejected the request.
  static DbException translate(Throwable failure) {
    Throwable cause = Futures.unwrap(failure);
    if (cause instanceof DbException known) {
      return known;
    }
    String message = "etcd: " + cause.getMessage();
    ErrorCode code = ErrorCode.IO_FAILED;
    if (isLeaseNotFound(cause)) {
      code = ErrorCode.IO_KEY_NOT_FOUND;
    } else if (message.contains("too large") || message.contains("too many operations")) {
      code = ErrorCode.PARAMETER_TOO_LARGE;
    } else if (message.contains("database space exceeded")) {
      message += "; " + EtcdSpace.REMEDY;
    }
    DbException error = DbException.withMessageSuffix(code, message).causedBy(cause);
    return isRejected(cause) ? error : error.asRetriable();
  }

  /// Returns the gRPC status code of a failure; jetcd's error codes use the same names.
  static Status.Code codeOf(Throwable failure) {
    Throwable cause = Futures.unwrap(failure);
    return cause instanceof EtcdException etcd
        ? Status.Code.valueOf(etcd.getErrorCode().name())
        : Status.fromThrowable(cause).getCode();
  }

  static boolean isLeaseNotFound(Throwable failure) {
    Throwable cause = Futures.unwrap(failure);
    return codeOf(cause) == Status.Code.NOT_FOUND
        || String.valueOf(cause.getMessage()).contains("requested lease not found");
  }

  /// Returns whether the token has expired, or predates a change of the users or roles.
  static boolean isTokenRejected(Throwable failure) {
    return codeOf(failure) == Status.Code.UNAUTHENTICATED
        || String.valueOf(Futures.unwrap(failure).getMessage())
            .contains("revision of auth store is old");
  }

  /// Returns whether etcd definitely did not apply the request.
  static boolean isRejected(Throwable failure) {
    return switch (codeOf(failure)) {
      case NOT_FOUND, INVALID_ARGUMENT, PERMISSION_DENIED, UNAUTHENTICATED, FAILED_PRECONDITION ->
          true;
      case OK,
          RESOURCE_EXHAUSTED,
          CANCELLED,
          UNKNOWN,
          DEADLINE_EXCEEDED,
          ALREADY_EXISTS,
          ABORTED,
          OUT_OF_RANGE,
          UNIMPLEMENTED,
          INTERNAL,
          UNAVAILABLE,
          DATA_LOSS ->
          false;
    };
  }
}
