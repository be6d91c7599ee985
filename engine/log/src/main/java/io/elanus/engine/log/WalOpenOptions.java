package io.elanus.engine.log;

import io.elanus.base.id.MessageId;

/// Options for [WalBackend#open].
///
/// Immutable.
///
/// @param highWater a position that the caller knows to be durable, typically from a checkpoint, or
///   [MessageId#NONE]. A log that ends before it is reported as corrupt.
public record WalOpenOptions(MessageId highWater) {
  public static final WalOpenOptions DEFAULT = new WalOpenOptions(MessageId.NONE);
}
