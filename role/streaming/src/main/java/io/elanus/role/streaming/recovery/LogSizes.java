package io.elanus.role.streaming.recovery;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.id.MessageId;
import io.elanus.role.streaming.txn.WalUnit;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.WalMessage;
import java.util.Map;
import java.util.TreeMap;

/// Measures distances along a log in bytes, whatever its backend. A size is that of the decoded
/// messages, and can be too high by [#GRANULARITY_BYTES].
///
/// The part of the log that an earlier owner wrote counts as far as the flusher has read it.
///
/// Thread-safe.
public final class LogSizes {
  private static final long GRANULARITY_BYTES = 64 << 10;

  private final MessageId recoveredEnd;

  @GuardedBy("this")
  private final Range recovered = new Range();

  @GuardedBy("this")
  private final Range appended = new Range();

  /// Consecutive units of the log.
  private static final class Range {
    /// For a sample of positions, the bytes before them.
    private final TreeMap<MessageId, Long> offsets = new TreeMap<>();

    private MessageId last = MessageId.NONE;
    private long bytes;
    private long sampledBytes;

    void add(WalUnit unit) {
      bytes += sizeOf(unit);
      last = unit.last();
      if (bytes - sampledBytes >= GRANULARITY_BYTES) {
        offsets.put(last.next(), bytes);
        sampledBytes = bytes;
      }
    }

    long bytesFrom(MessageId position) {
      Map.Entry<MessageId, Long> sample = offsets.floorEntry(position);
      return position.isAfter(last) ? 0 : bytes - (sample == null ? 0 : sample.getValue());
    }

    void forgetBefore(MessageId position) {
      MessageId kept = offsets.floorKey(position);
      if (kept != null) {
        offsets.headMap(kept).clear();
      }
    }
  }

  /// Creates the sizes of a log that ended at `recoveredEnd` when it was opened.
  public LogSizes(MessageId recoveredEnd) {
    this.recoveredEnd = recoveredEnd;
  }

  private static long sizeOf(WalUnit unit) {
    long bytes = unit.heapBytes();
    for (WalMessage message : unit.messages()) {
      if (message.body() instanceof Message.Insert insert) {
        bytes += insert.rows().sizeBytes() - insert.rows().heapBytes();
      }
    }
    return bytes;
  }

  /// Records a unit that has become durable. Must be called in log order.
  public synchronized void onAppended(WalUnit unit) {
    appended.add(unit);
  }

  /// Records a unit that the flusher has read, if an earlier owner wrote it. Must be called in log
  /// order.
  public synchronized void onRead(WalUnit unit) {
    if (!unit.last().isAfter(recoveredEnd)) {
      recovered.add(unit);
    }
  }

  /// Returns the size of the log from `position` on.
  public synchronized long bytesFrom(MessageId position) {
    return recovered.bytesFrom(position) + appended.bytesFrom(position);
  }

  /// Returns the size of the log from `from` to `to`, exclusive.
  public synchronized long bytesBetween(MessageId from, MessageId to) {
    return bytesFrom(from) - bytesFrom(to);
  }

  /// Frees what is needed only to measure from a position before `position`.
  public synchronized void forgetBefore(MessageId position) {
    recovered.forgetBefore(position);
    appended.forgetBefore(position);
  }
}
