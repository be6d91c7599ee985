package io.elanus.wire.service;

import com.fasterxml.jackson.annotation.JsonProperty;
import io.elanus.base.error.DbException;

/// The most bytes that a `read`, a query or a search, may answer. Whoever gathers the answer checks
/// it before the memory is taken.
///
/// Immutable.
public record OutputLimit(@JsonProperty("read") String read, long bytes) {
  /// Much more fits neither an array nor a message.
  private static final long MOST = 2_000_000_000;

  public static final OutputLimit LARGEST = new OutputLimit("query", MOST);

  public OutputLimit {
    bytes = Math.min(bytes, MOST);
  }

  /// Error 1100 when an answer takes `wanted` bytes and may not.
  public void check(long wanted) {
    if (wanted > bytes) {
      throw DbException.invalid(read + " results exceed the maxOutputSize Limit " + bytes);
    }
  }
}
