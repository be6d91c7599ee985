package io.elanus.engine.index.vector.spi;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;

/// Signals a malformed or out-of-range index parameter. It has no error code yet, because Milvus
/// reports the same message with different codes for builds and for searches.
public final class InvalidParamException extends Exception {
  private static final long serialVersionUID = 1;

  /// Creates an exception whose message is returned to the client.
  public InvalidParamException(String message) {
    super(message);
  }

  /// Converts this exception to the PARAMETER_INVALID error of an index build.
  public DbException toBuildError() {
    return DbException.invalid(String.valueOf(getMessage())).causedBy(this);
  }

  /// Converts this exception to the UNEXPECTED error of a search, attributed to the client's input.
  public DbException toSearchError() {
    return DbException.withExactMessage(ErrorCode.UNEXPECTED, String.valueOf(getMessage()))
        .asInput();
  }
}
