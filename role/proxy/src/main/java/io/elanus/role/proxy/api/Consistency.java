package io.elanus.role.proxy.api;

import io.elanus.base.schema.ConsistencyLevel;

/// What the client said about consistency: use the collection's level, or this level with the
/// guarantee timestamp it sent (0 = none; old clients put markers there, rule C-03). `lowerBound`
/// is a timestamp that the read must include whatever its level, 0 for none: REST clients state it
/// explicitly, whereas gRPC SDKs fill in `guaranteeTimestamp` even for levels that ignore it.
///
/// Immutable.
public record Consistency(
    boolean useDefault, ConsistencyLevel level, long guaranteeTimestamp, long lowerBound) {

  /// Creates one without a lower bound.
  public Consistency(boolean useDefault, ConsistencyLevel level, long guaranteeTimestamp) {
    this(useDefault, level, guaranteeTimestamp, 0);
  }
}
