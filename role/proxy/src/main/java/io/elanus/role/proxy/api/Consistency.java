package io.elanus.role.proxy.api;

import io.elanus.base.schema.ConsistencyLevel;

/// The consistency parameters of a read, as sent by the client (rules C-02 and C-03).
///
/// @param useDefault whether the collection's level applies instead of `level`
/// @param guaranteeTimestamp a hybrid timestamp, or 0 for none. Legacy clients send the markers 1
///   (Eventually) and 2 (Bounded).
/// @param lowerBound a timestamp that the read must include at any level, or 0 for none. REST
///   clients set it explicitly, whereas gRPC SDKs fill in `guaranteeTimestamp` even for levels that
///   ignore it.
public record Consistency(
    boolean useDefault, ConsistencyLevel level, long guaranteeTimestamp, long lowerBound) {

  /// Creates parameters without a lower bound.
  public Consistency(boolean useDefault, ConsistencyLevel level, long guaranteeTimestamp) {
    this(useDefault, level, guaranteeTimestamp, /* lowerBound= */ 0);
  }
}
