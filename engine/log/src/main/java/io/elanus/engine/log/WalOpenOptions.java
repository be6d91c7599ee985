package io.elanus.engine.log;

import io.elanus.base.id.MessageId;

/// Options for [WalBackend#open].
///
/// @param highWater the caller's *high-water mark*: the last position that it knows to be durable,
///   typically from a checkpoint, or [MessageId#NONE]. A log that ends before it is reported as
///   corrupt.
/// @param isRepair whether a log with a lost or corrupt end is opened nevertheless. It then
///   continues after `highWater` if the backend can leave a gap, and otherwise after its last
///   record.
public record WalOpenOptions(MessageId highWater, boolean isRepair) {
  /// The options of a caller that has no checkpoint.
  public static final WalOpenOptions DEFAULT = new WalOpenOptions(MessageId.NONE);

  public WalOpenOptions(MessageId highWater) {
    this(highWater, /* isRepair= */ false);
  }

  /// Returns the position that the log must reach in order to be opened, or [MessageId#NONE].
  public MessageId requiredEnd() {
    return isRepair ? MessageId.NONE : highWater;
  }
}
