package io.elanus.role.streaming.recovery;

import io.elanus.base.id.MessageId;
import io.elanus.engine.log.WalLog;
import java.util.concurrent.atomic.AtomicReference;

/// Bounds the replay of a channel's next owner. Whatever lies before the horizon is due: segments
/// are sealed, deletes are flushed, and flush points are saved.
///
/// Thread-safe.
public final class ReplayHorizon {
  /// With the packs of a WAL in the object store, this covers a million objects of up to 4 KiB, or
  /// at least 128 MiB of larger ones.
  private static final int MAX_DOWNLOADS = 1024;

  private final WalLog log;
  private final LogSizes sizes;
  private final AtomicReference<MessageId> requested = new AtomicReference<>(MessageId.NONE);

  /// Creates the horizon of a log that ended at `recoveredEnd` when it was opened.
  public ReplayHorizon(WalLog log, MessageId recoveredEnd) {
    this.log = log;
    this.sizes = new LogSizes(recoveredEnd);
  }

  /// Returns the sizes of the log, which the sequencer and the flusher keep up to date.
  public LogSizes sizes() {
    return sizes;
  }

  /// Returns the first position that is not due, or [MessageId#NONE].
  public MessageId position() {
    return later(requested.get(), log.positionWithin(MAX_DOWNLOADS));
  }

  /// Makes everything before `position` due.
  public void advanceTo(MessageId position) {
    requested.accumulateAndGet(position, ReplayHorizon::later);
  }

  private static MessageId later(MessageId one, MessageId other) {
    return one.isAfter(other) ? one : other;
  }
}
