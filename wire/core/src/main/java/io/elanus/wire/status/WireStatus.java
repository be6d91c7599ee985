package io.elanus.wire.status;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.ErrorType;
import io.elanus.base.loop.Futures;
import io.elanus.wire.proto.common.Status;
import java.util.concurrent.CancellationException;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/// Converts between exceptions and Milvus's `Status` message. Application errors travel as a
/// `Status` inside a response whose gRPC status is OK.
///
/// A status has two codes: `code`, the number of an [ErrorCode], and the deprecated `error_code`,
/// called the *legacy code* here. Its protobuf enum is also named `ErrorCode`.
@SuppressWarnings("deprecation") // Older SDKs read only the deprecated error_code field.
public final class WireStatus {
  /// The `extra_info` key that marks an input error.
  public static final String IS_INPUT_ERROR = "is_input_error";

  /// The `extra_info` key of the id under which the server logged the request.
  public static final String REQUEST_ID = "request_id";

  private static final Status SUCCESS = Status.getDefaultInstance();

  private WireStatus() {}

  public static Status success() {
    return SUCCESS;
  }

  /// Returns whether both the code and the legacy code are zero, which SDKs treat as success.
  public static boolean isSuccess(Status status) {
    return status.getCode() == 0 && status.getErrorCodeValue() == 0;
  }

  /// Converts a failure to a status.
  ///
  /// @param requestId reported in `extra_info` unless it is empty
  public static Status of(Throwable failure, String requestId) {
    DbException error = classify(failure);
    String text = String.valueOf(error.getMessage());
    Status.Builder status =
        Status.newBuilder()
            .setCode(error.code().number())
            .setErrorCode(legacyCode(error.code()))
            .setReason(text)
            .setDetail(text)
            .setRetriable(error.isRetriable());
    if (error.type() == ErrorType.INPUT) {
      status.putExtraInfo(IS_INPUT_ERROR, "true");
    }
    if (!requestId.isEmpty()) {
      status.putExtraInfo(REQUEST_ID, requestId);
    }
    return status.build();
  }

  /// Overrides the legacy code of a failed status, as Milvus's RBAC calls do. A successful status
  /// is returned unchanged.
  public static Status withLegacyCode(
      Status status, io.elanus.wire.proto.common.ErrorCode legacyCode) {
    return isSuccess(status) ? status : status.toBuilder().setErrorCode(legacyCode).build();
  }

  /// Unwraps a future's failure and converts it to a [DbException]. Timeouts, cancellations and
  /// rejected tasks map to their own codes, and any other exception to `UNEXPECTED`.
  public static DbException classify(Throwable failure) {
    Throwable cause = Futures.unwrap(failure);
    return switch (cause) {
      case DbException error -> error;
      case TimeoutException e -> DbException.of(ErrorCode.DEADLINE_EXCEEDED).causedBy(e);
      case CancellationException e -> DbException.of(ErrorCode.CANCELED).causedBy(e);
      case RejectedExecutionException e -> DbException.of(ErrorCode.TOO_MANY_REQUESTS).causedBy(e);
      default -> {
        String message = cause.getMessage();
        yield DbException.unexpected(
            message == null ? cause.getClass().getSimpleName() : message, cause);
      }
    };
  }

  /// Converts a status from another server to an exception, or returns null for success.
  public static @Nullable DbException toException(Status status) {
    if (isSuccess(status)) {
      return null;
    }
    ErrorCode code =
        status.getCode() != 0 ? ofNumber(status.getCode()) : ofLegacyCode(status.getErrorCode());
    DbException error = DbException.withExactMessage(code, status.getReason());
    return "true".equals(status.getExtraInfoMap().get(IS_INPUT_ERROR)) ? error.asInput() : error;
  }

  private static ErrorCode ofNumber(int number) {
    for (ErrorCode code : ErrorCode.values()) {
      if (code.number() == number) {
        return code;
      }
    }
    return ErrorCode.UNEXPECTED;
  }

  private static ErrorCode ofLegacyCode(io.elanus.wire.proto.common.ErrorCode legacyCode) {
    return switch (legacyCode) {
      case CollectionNotExists -> ErrorCode.COLLECTION_NOT_FOUND;
      case IllegalArgument -> ErrorCode.PARAMETER_INVALID;
      case MetaFailed -> ErrorCode.CHANNEL_NOT_FOUND;
      case IndexNotExist -> ErrorCode.INDEX_NOT_FOUND;
      case SegmentNotFound -> ErrorCode.SEGMENT_NOT_FOUND;
      case ForceDeny -> ErrorCode.QUOTA_EXCEEDED;
      case RateLimit -> ErrorCode.RATE_LIMIT;
      case InsufficientMemoryToLoad, MemoryQuotaExhausted -> ErrorCode.MEMORY_LIMIT_EXCEEDED;
      case DiskQuotaExhausted -> ErrorCode.DISK_LIMIT_EXCEEDED;
      case TimeTickLongDelay -> ErrorCode.TIME_TICK_LONG_DELAY;
      case NotReadyServe -> ErrorCode.SERVICE_NOT_READY;
      default -> ErrorCode.UNEXPECTED;
    };
  }

  /// Returns the legacy code for `code`. Most codes have no counterpart and map to
  /// `UnexpectedError`; `WireStatusTest` pins the result for every code.
  public static io.elanus.wire.proto.common.ErrorCode legacyCode(ErrorCode code) {
    return switch (code) {
      case SERVICE_NOT_READY -> io.elanus.wire.proto.common.ErrorCode.NotReadyServe;
      case MEMORY_LIMIT_EXCEEDED -> io.elanus.wire.proto.common.ErrorCode.InsufficientMemoryToLoad;
      case DISK_LIMIT_EXCEEDED -> io.elanus.wire.proto.common.ErrorCode.DiskQuotaExhausted;
      case RATE_LIMIT -> io.elanus.wire.proto.common.ErrorCode.RateLimit;
      case QUOTA_EXCEEDED -> io.elanus.wire.proto.common.ErrorCode.ForceDeny;
      case TIME_TICK_LONG_DELAY -> io.elanus.wire.proto.common.ErrorCode.TimeTickLongDelay;
      case COLLECTION_NOT_FOUND -> io.elanus.wire.proto.common.ErrorCode.CollectionNotExists;
      case COLLECTION_SCHEMA_MISMATCH -> io.elanus.wire.proto.common.ErrorCode.SchemaMismatch;
      case PARTITION_NOT_FOUND, REPLICA_NOT_FOUND, CHANNEL_LACK ->
          io.elanus.wire.proto.common.ErrorCode.MetaFailed;
      case REPLICA_NOT_AVAILABLE, CHANNEL_NOT_AVAILABLE, NODE_NOT_AVAILABLE ->
          io.elanus.wire.proto.common.ErrorCode.NoReplicaAvailable;
      case SEGMENT_NOT_FOUND -> io.elanus.wire.proto.common.ErrorCode.SegmentNotFound;
      case INDEX_NOT_FOUND -> io.elanus.wire.proto.common.ErrorCode.IndexNotExist;
      case PARAMETER_INVALID, PARAMETER_MISSING, PARAMETER_TOO_LARGE ->
          io.elanus.wire.proto.common.ErrorCode.IllegalArgument;
      default -> io.elanus.wire.proto.common.ErrorCode.UnexpectedError;
    };
  }
}
