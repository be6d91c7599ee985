package io.elanus.engine.log;

import io.elanus.base.id.MessageId;

/// Options for [WalBackend#open].
///
/// @param highWater the caller's *high-water mark*: the last position that it knows to be durable,
///   typically from a checkpoint, or [MessageId#NONE]. A log that ends before it is reported as
///   corrupt.
public record WalOpenOptions(MessageId highWater) {
  /// The options of a caller that has no checkpoint.
  public static final WalOpenOptions DEFAULT = new WalOpenOptions(MessageId.NONE);
}
