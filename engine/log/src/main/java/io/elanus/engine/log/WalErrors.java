package io.elanus.engine.log;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;

/// Creates the exceptions of the WAL interfaces, so that all backends use the same codes and
/// messages.
public final class WalErrors {
  private WalErrors() {}

  /// Returns CHANNEL_NOT_AVAILABLE for a writer that has been superseded.
  public static DbException fenced(PChannel pchannel, long term) {
    return DbException.withMessageSuffix(
        ErrorCode.CHANNEL_NOT_AVAILABLE,
        "term " + term + " of " + pchannel + " is fenced by a later one");
  }

  /// Returns CHANNEL_NOT_AVAILABLE for a call on a closed log.
  public static DbException closed(PChannel pchannel) {
    return DbException.withMessageSuffix(
        ErrorCode.CHANNEL_NOT_AVAILABLE, "log of " + pchannel + " is closed");
  }

  /// Returns IO_KEY_NOT_FOUND for a read at `from` when the log starts at `first`.
  public static DbException truncated(PChannel pchannel, long from, long first) {
    return DbException.withMessageSuffix(
        ErrorCode.IO_KEY_NOT_FOUND,
        "log of " + pchannel + " begins at " + first + ", position " + from + " is truncated");
  }

  /// Returns DATA_INTEGRITY for the [truncation][#truncated] of records that are still needed.
  public static DbException asDamage(DbException truncation) {
    return DbException.withMessageSuffix(
            ErrorCode.DATA_INTEGRITY,
            truncation.getMessage() + ", although it is still needed; run 'elanus repair'")
        .causedBy(truncation);
  }

  /// Returns the retriable TOO_MANY_REQUESTS for a full append queue.
  public static DbException tooManyAppends(PChannel pchannel) {
    return DbException.withMessagePrefix(ErrorCode.TOO_MANY_REQUESTS, "log of " + pchannel);
  }

  /// Returns PARAMETER_TOO_LARGE for a record of more than `limit` bytes.
  public static DbException recordTooLarge(PChannel pchannel, long bytes, long limit) {
    return DbException.withMessageSuffix(
        ErrorCode.PARAMETER_TOO_LARGE,
        "record of " + bytes + " bytes for " + pchannel + ", the limit is " + limit);
  }

  /// Returns a retriable IO_FAILED that describes the failed operation.
  public static DbException ioFailed(PChannel pchannel, String operation, Throwable cause) {
    return DbException.withMessageSuffix(
            ErrorCode.IO_FAILED, "log of " + pchannel + ": " + operation + ": " + cause)
        .causedBy(cause)
        .asRetriable();
  }

  /// Returns DATA_INTEGRITY for a problem at a byte offset of a log file.
  public static DbException corrupt(String file, long offset, String problem) {
    return DbException.withMessageSuffix(
        ErrorCode.DATA_INTEGRITY,
        "log file "
            + file
            + " at offset "
            + offset
            + ": "
            + problem
            + "; acknowledged records are affected: restore the directory from a backup, or"
            + " stop the server and run 'elanus repair --data DIR', which says what would be lost");
  }

  /// Returns DATA_INTEGRITY for a log that ends before a position known to be durable.
  public static DbException endsBeforeHighWater(PChannel pchannel, long last, MessageId highWater) {
    return DbException.withMessageSuffix(
        ErrorCode.DATA_INTEGRITY,
        "log of "
            + pchannel
            + " ends with record "
            + last
            + " but a checkpoint refers to record "
            + highWater
            + "; restore a backup, or run 'elanus repair'");
  }
}
