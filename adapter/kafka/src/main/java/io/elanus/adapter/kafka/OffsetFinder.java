package io.elanus.adapter.kafka;

import io.elanus.base.id.PChannel;
import io.elanus.engine.log.WalErrors;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.ToLongFunction;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.jspecify.annotations.Nullable;

/// Locates valid records in a Kafka log, skipping epoch markers, control records and the records of
/// fenced writers. All methods block.
///
/// Each writer starts its [WriterEpoch] with a *marker* record. A record is *valid* if it belongs
/// to the epoch in effect at its offset.
///
/// Not thread-safe.
final class OffsetFinder {
  /// The initial window of a backward search. It is small because records can be large and the last
  /// valid one is usually near the end.
  private static final long FIRST_STEP_BACK = 8;

  private static final long MAX_STEP_BACK = 4096;

  private static final long NONE = -1;

  private final ConsumerPool consumers;
  private final PChannel pchannel;
  private final TopicPartition partition;
  private final List<WriterEpoch> epochs;

  OffsetFinder(ConsumerPool consumers, PChannel pchannel, List<WriterEpoch> epochs) {
    this.consumers = consumers;
    this.pchannel = pchannel;
    this.partition = KafkaTopics.logPartition(pchannel);
    this.epochs = List.copyOf(epochs);
  }

  /// Returns the offset below which the log has been truncated.
  long logStartOffset() {
    return withConsumer(
        consumer -> consumer.beginningOffsets(List.of(partition)).getOrDefault(partition, 0L));
  }

  /// Returns the offset of the first valid record in `[from, end)`, or -1.
  long findFirst(long from, long end) {
    return withConsumer(consumer -> {
      consumer.seek(partition, from);
      while (consumer.position(partition) < end) {
        for (ConsumerRecord<byte[], byte[]> record : consumers.pollOrTimeOut(consumer, partition)) {
          if (record.offset() < end && isValid(record)) {
            return record.offset();
          }
        }
      }
      return NONE;
    });
  }

  /// The valid records at the ends of a log; each offset is -1 if there is no such record.
  ///
  /// @param gap the first record that follows a failed send in the last epoch. It and all later
  ///   records must be invalidated, and `first` and `last` exclude them.
  record Bounds(long first, long last, long gap) {}

  /// The offset and headers of a valid record.
  private record Header(long offset, long sequence, long acknowledged) {}

  /// Examines the log from its [#logStartOffset], `begin`, to `end`, where the last epoch ends.
  /// Only the records that were in flight are scanned for a gap, since acknowledged ones precede
  /// any.
  Bounds findBounds(long begin, long end) {
    if (epochs.isEmpty()) {
      return new Bounds(NONE, NONE, NONE);
    }
    BackwardScan scan = new BackwardScan(begin, end);
    Header last = scan.lastBefore(end);
    long gap = NONE;
    long start = epochs.getLast().offset() + 1;
    if (last != null && last.offset >= start) {
      long from = Math.max(Math.max(begin, start), last.acknowledged);
      // An epoch's first record has sequence 0; elsewhere the first sequence is unknown.
      gap = findGap(scan.from(from), from == start ? 0 : NONE);
      last = gap == NONE ? last : scan.lastBefore(gap);
    }
    return last == null ? new Bounds(NONE, NONE, gap) : new Bounds(scan.first(), last.offset, gap);
  }

  /// Finds a sequence gap; `first` is the expected first sequence, or -1 to accept any.
  private static long findGap(Collection<Header> records, long first) {
    long expected = first;
    for (Header record : records) {
      if (expected != NONE && record.sequence != expected) {
        return record.offset;
      }
      expected = record.sequence + 1;
    }
    return NONE;
  }

  /// The valid records in `[low, end)`. Kafka reads only forwards, so `low` moves back in windows.
  private final class BackwardScan {
    private final TreeMap<Long, Header> records = new TreeMap<>();
    private final long begin;
    private final long end;
    private long low;

    BackwardScan(long begin, long end) {
      this.begin = begin;
      this.end = end;
      this.low = end;
    }

    @Nullable Header lastBefore(long offset) {
      for (long step = FIRST_STEP_BACK;
          records.lowerEntry(offset) == null && low > begin;
          step = Math.min(step * 8, MAX_STEP_BACK)) {
        extendTo(Math.max(begin, low - step));
      }
      Map.Entry<Long, Header> entry = records.lowerEntry(offset);
      return entry == null ? null : entry.getValue();
    }

    Collection<Header> from(long offset) {
      extendTo(offset);
      return records.tailMap(offset).values();
    }

    /// Returns the offset of the first valid record, which must exist.
    long first() {
      return low == begin ? records.firstKey() : findFirst(begin, end);
    }

    private void extendTo(long offset) {
      if (offset < low) {
        low = withConsumer(consumer -> readWindow(consumer, offset));
      }
    }

    private long readWindow(KafkaConsumer<byte[], byte[]> consumer, long offset) {
      consumer.seek(partition, offset);
      while (consumer.position(partition) < low) {
        for (ConsumerRecord<byte[], byte[]> record : consumers.pollOrTimeOut(consumer, partition)) {
          if (record.offset() < low && isValid(record)) {
            records.put(
                record.offset(),
                new Header(
                    record.offset(),
                    WriterEpoch.sequenceOf(record.headers()),
                    WriterEpoch.acknowledgedBefore(record.headers())));
          }
        }
      }
      return offset;
    }
  }

  private long withConsumer(ToLongFunction<KafkaConsumer<byte[], byte[]>> lookup) {
    try {
      return consumers.with(partition, lookup::applyAsLong);
    } catch (KafkaException e) {
      throw WalErrors.ioFailed(pchannel, "cannot be read", e);
    }
  }

  private boolean isValid(ConsumerRecord<byte[], byte[]> record) {
    return WriterEpoch.isValid(epochs, record.offset(), WriterEpoch.writerOf(record.headers()));
  }
}
