package io.elanus.engine.log;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;

/// The errors of logs in one place, for every engine.
///
/// Thread-safe: stateless.
public final class WalErrors {
  private WalErrors() {}

  public static DbException fenced(PChannel pchannel, long term) {
    return DbException.described(
        ErrorCode.CHANNEL_NOT_AVAILABLE,
        "term " + term + " of " + pchannel + " is fenced by a later one");
  }

  public static DbException closed(PChannel pchannel) {
    return DbException.described(
        ErrorCode.CHANNEL_NOT_AVAILABLE, "log of " + pchannel + " is closed");
  }

  public static DbException truncated(PChannel pchannel, long from, long first) {
    return DbException.described(
        ErrorCode.IO_KEY_NOT_FOUND,
        "log of " + pchannel + " begins at " + first + ", position " + from + " is truncated");
  }

  public static DbException tooManyAppends(PChannel pchannel) {
    return DbException.of(ErrorCode.TOO_MANY_REQUESTS, "log of " + pchannel);
  }

  public static DbException recordTooLarge(PChannel pchannel, long bytes, long limit) {
    return DbException.described(
        ErrorCode.PARAMETER_TOO_LARGE,
        "record of " + bytes + " bytes for " + pchannel + ", the limit is " + limit);
  }

  public static DbException ioFailed(PChannel pchannel, String operation, Throwable cause) {
    return DbException.described(
            ErrorCode.IO_FAILED, "log of " + pchannel + ": " + operation + ": " + cause)
        .causedBy(cause)
        .asRetriable();
  }

  public static DbException corrupt(String file, long offset, String problem) {
    return DbException.described(
        ErrorCode.DATA_INTEGRITY,
        "log file "
            + file
            + " at offset "
            + offset
            + ": "
            + problem
            + "; acknowledged records are affected: restore the folder from a copy, or move it away"
            + " to go on without its records");
  }

  public static DbException endsBeforeHighWater(PChannel pchannel, long last, MessageId highWater) {
    return DbException.described(
        ErrorCode.DATA_INTEGRITY,
        "log of "
            + pchannel
            + " ends with record "
            + last
            + " but a checkpoint saw record "
            + highWater
            + "; restore the log's folder from a copy");
  }
}
