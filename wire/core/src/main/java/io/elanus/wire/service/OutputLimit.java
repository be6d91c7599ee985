package io.elanus.wire.service;

import com.fasterxml.jackson.annotation.JsonProperty;
import io.elanus.base.error.DbException;

/// The most bytes that a `operation`, a query or a search, may answer. Whoever gathers the answer
/// checks it before the memory is taken.
///
/// Immutable.
public record OutputLimit(@JsonProperty("read") String operation, long bytes) {
  /// Much more fits neither an array nor a message.
  private static final long MAX_BYTES = 2_000_000_000;

  public static final OutputLimit LARGEST = new OutputLimit("query", MAX_BYTES);

  public OutputLimit {
    bytes = Math.min(bytes, MAX_BYTES);
  }

  /// Error 1100 when an answer takes `responseBytes` bytes and may not.
  public void check(long responseBytes) {
    if (responseBytes > bytes) {
      throw DbException.invalid(operation + " results exceed the maxOutputSize Limit " + bytes);
    }
  }
}
