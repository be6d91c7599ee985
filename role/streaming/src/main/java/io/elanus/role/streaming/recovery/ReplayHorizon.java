package io.elanus.role.streaming.recovery;

import io.elanus.base.id.MessageId;
import io.elanus.engine.log.WalLog;

/// Bounds the replay of a channel's next owner. Whatever lies before the horizon is due: segments
/// are sealed, deletes are flushed, and flush points are saved.
///
/// Thread-safe.
public final class ReplayHorizon {
  /// With the packs of a WAL in the object store, this covers a million objects of up to 4 KiB, or
  /// at least 128 MiB of larger ones.
  private static final int MAX_DOWNLOADS = 1024;

  private final WalLog log;
  private volatile MessageId requested = MessageId.NONE;

  public ReplayHorizon(WalLog log) {
    this.log = log;
  }

  /// Returns the first position that is not due, or [MessageId#NONE].
  public MessageId position() {
    MessageId bound = log.positionWithin(MAX_DOWNLOADS);
    return requested.isAfter(bound) ? requested : bound;
  }

  /// Makes everything before `position` due.
  public void advanceTo(MessageId position) {
    requested = position;
  }
}
