package io.elanus.role.streaming.recovery;

import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.base.loop.Duty;
import io.elanus.engine.log.Gap;
import io.elanus.engine.log.WalLog;
import io.elanus.engine.log.WalReader;
import io.elanus.engine.log.WalRecord;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/// A log whose readers skip the *gaps* that a repair has given up.
///
/// Thread-safe.
public final class RepairedLog implements WalLog {
  private final WalLog log;
  private final List<Gap> gaps;

  private RepairedLog(WalLog log, List<Gap> gaps) {
    this.log = log;
    this.gaps = List.copyOf(gaps);
  }

  /// Returns `log` without the records in `gaps`, which are in log order.
  public static WalLog of(WalLog log, List<Gap> gaps) {
    return gaps.isEmpty() ? log : new RepairedLog(log, gaps);
  }

  @Override
  public List<Duty> duties() {
    return log.duties();
  }

  @Override
  public WalReader read(MessageId from) {
    return new SkippingReader(from.isNone() ? log.firstId() : from);
  }

  private final class SkippingReader implements WalReader {
    private WalReader reader;

    /// The position after the last record that was returned.
    private MessageId next;

    SkippingReader(MessageId from) {
      next = skipGaps(from);
      reader = log.read(next);
    }

    private MessageId skipGaps(MessageId position) {
      long skipped = position.value();
      for (Gap gap : gaps) {
        skipped = gap.from() <= skipped && skipped < gap.to() ? gap.to() : skipped;
      }
      return new MessageId(skipped);
    }

    @Override
    public List<WalRecord> readBatch(int maxBytes) {
      MessageId afterGap = skipGaps(next);
      if (!afterGap.equals(next)) {
        WalReader continued = log.read(afterGap);
        reader.close();
        reader = continued;
        next = afterGap;
      }
      long end =
          gaps.stream()
              .mapToLong(Gap::from)
              .filter(from -> from > next.value())
              .min()
              .orElse(Long.MAX_VALUE);
      List<WalRecord> read = reader.readBatch(maxBytes);
      List<WalRecord> batch = read.stream().takeWhile(record -> record.id().value() < end).toList();
      if (batch.size() < read.size()) {
        next = new MessageId(end);
      } else if (!batch.isEmpty()) {
        next = batch.getLast().id().next();
      }
      return batch.isEmpty() && !read.isEmpty() ? readBatch(maxBytes) : batch;
    }

    @Override
    public void close() {
      reader.close();
    }
  }

  @Override
  public PChannel pchannel() {
    return log.pchannel();
  }

  @Override
  public long term() {
    return log.term();
  }

  @Override
  public int maxRecordBytes() {
    return log.maxRecordBytes();
  }

  @Override
  public int maxAppendsInFlight() {
    return log.maxAppendsInFlight();
  }

  @Override
  public CompletableFuture<List<MessageId>> append(List<ByteBuffer> records) {
    return log.append(records);
  }

  @Override
  public MessageId positionAfterDamage(MessageId position) {
    return log.positionAfterDamage(position);
  }

  @Override
  public long downloadsFrom(MessageId from) {
    return log.downloadsFrom(from);
  }

  @Override
  public MessageId positionWithin(int downloads) {
    return log.positionWithin(downloads);
  }

  @Override
  public CompletableFuture<Void> truncate(MessageId before) {
    return log.truncate(before);
  }

  @Override
  public CompletableFuture<MessageId> persistHighWater() {
    return log.persistHighWater();
  }

  @Override
  public MessageId firstId() {
    return log.firstId();
  }

  @Override
  public MessageId lastId() {
    return log.lastId();
  }

  @Override
  public void close() {
    log.close();
  }
}
