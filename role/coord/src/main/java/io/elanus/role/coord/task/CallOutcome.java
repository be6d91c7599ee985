package io.elanus.role.coord.task;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Futures;
import java.util.concurrent.CancellationException;
import java.util.concurrent.RejectedExecutionException;

/// The value or the error of an asynchronous operation.
///
/// Immutable.
public sealed interface CallOutcome<T> {
  record Success<T>(T value) implements CallOutcome<T> {}

  record Failure<T>(DbException error) implements CallOutcome<T> {}

  /// Converts the failure of a future to a [DbException]. Unknown exceptions become UNEXPECTED.
  static DbException errorOf(Throwable failure) {
    Throwable cause = Futures.unwrap(failure);
    return switch (cause) {
      case DbException error -> error;
      case RejectedExecutionException full ->
          DbException.of(ErrorCode.TOO_MANY_REQUESTS).causedBy(full);
      case CancellationException cancelled ->
          DbException.of(ErrorCode.CANCELED).causedBy(cancelled);
      default -> DbException.unexpected(String.valueOf(cause.getMessage()), cause);
    };
  }
}
