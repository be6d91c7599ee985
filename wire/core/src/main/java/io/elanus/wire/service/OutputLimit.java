package io.elanus.wire.service;

import io.elanus.base.error.DbException;

/// The maximum size of a read's output fields, which is checked before they are allocated.
///
/// @param operation `query` or `search`, for the error message
/// @param bytes the limit, capped at 2 GB
public record OutputLimit(String operation, long bytes) {
  /// Slightly below the maximum size of a Java array and of a protobuf message.
  private static final long MAX_BYTES = 2_000_000_000;

  /// The highest possible limit, for reads that specify none.
  public static final OutputLimit LARGEST = new OutputLimit("query", MAX_BYTES);

  public OutputLimit {
    bytes = Math.min(bytes, MAX_BYTES);
  }

  /// Checks the size of a response.
  ///
  /// @throws DbException `PARAMETER_INVALID` if it exceeds the limit
  public void check(long responseBytes) {
    if (responseBytes > bytes) {
      throw DbException.invalid(operation + " results exceed the maxOutputSize Limit " + bytes);
    }
  }
}
