package io.elanus.adapter.kafka;

import io.elanus.base.id.PChannel;
import io.elanus.engine.log.WalErrors;
import java.util.List;
import java.util.function.ToLongFunction;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;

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
  private static final long FIRST_STEP_BACK = 4;

  private static final long NONE = -1;

  private final KafkaClientFactory clients;
  private final PChannel pchannel;
  private final TopicPartition partition;
  private final List<WriterEpoch> epochs;

  OffsetFinder(KafkaClientFactory clients, PChannel pchannel, List<WriterEpoch> epochs) {
    this.clients = clients;
    this.pchannel = pchannel;
    this.partition = KafkaLogOpener.partition(pchannel);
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
        for (ConsumerRecord<byte[], byte[]> record : clients.pollOrTimeOut(consumer, partition)) {
          if (record.offset() < end && isValid(record)) {
            return record.offset();
          }
        }
      }
      return NONE;
    });
  }

  /// Returns the offset of the last valid record in `[begin, end)`, or -1.
  long findLast(long begin, long end) {
    return withConsumer(consumer -> findLast(consumer, begin, end));
  }

  private long findLast(KafkaConsumer<byte[], byte[]> consumer, long begin, long end) {
    // Kafka reads only forwards, so scan windows of growing size back from the end.
    long to = end;
    for (long step = FIRST_STEP_BACK; to > begin; step *= 8) {
      long from = Math.max(begin, to - step);
      long found = lastIn(consumer, from, to);
      if (found != NONE) {
        return found;
      }
      to = from;
    }
    return NONE;
  }

  /// Returns the offset of the first record that follows a failed send in the last epoch, or -1 if
  /// there is none. Only records that were in flight are scanned, since acknowledged records
  /// precede any gap.
  ///
  /// @param end the offset at which that epoch ends
  long findGap(long end) {
    return withConsumer(consumer -> {
      long start = epochs.getLast().offset() + 1;
      long begin =
          Math.max(
              start, consumer.beginningOffsets(List.of(partition)).getOrDefault(partition, 0L));
      long last = findLast(consumer, begin, end);
      if (last == NONE) {
        return NONE;
      }
      consumer.seek(partition, last);
      long acknowledged =
          WriterEpoch.acknowledgedBefore(
              clients.pollOrTimeOut(consumer, partition).iterator().next().headers());
      long from = Math.max(begin, acknowledged);
      // An epoch's first record has sequence 0; elsewhere the first sequence is unknown.
      return findGap(consumer, from, last, from == start ? 0 : NONE);
    });
  }

  /// Scans for a sequence gap; `first` is the expected first sequence, or -1 to accept any.
  private long findGap(KafkaConsumer<byte[], byte[]> consumer, long from, long last, long first) {
    long expected = first;
    consumer.seek(partition, from);
    while (consumer.position(partition) <= last) {
      for (ConsumerRecord<byte[], byte[]> record : clients.pollOrTimeOut(consumer, partition)) {
        if (record.offset() > last || !isValid(record)) {
          continue;
        }
        long sequence = WriterEpoch.sequenceOf(record.headers());
        if (sequence == NONE) {
          return NONE;
        }
        if (expected != NONE && sequence != expected) {
          return record.offset();
        }
        expected = sequence + 1;
      }
    }
    return NONE;
  }

  private long withConsumer(ToLongFunction<KafkaConsumer<byte[], byte[]>> lookup) {
    try (KafkaConsumer<byte[], byte[]> consumer = clients.consumer(/* readCommitted= */ false)) {
      consumer.assign(List.of(partition));
      return lookup.applyAsLong(consumer);
    } catch (KafkaException e) {
      throw WalErrors.ioFailed(pchannel, "cannot be read", e);
    }
  }

  private long lastIn(KafkaConsumer<byte[], byte[]> consumer, long from, long to) {
    long found = NONE;
    consumer.seek(partition, from);
    while (consumer.position(partition) < to) {
      for (ConsumerRecord<byte[], byte[]> record : clients.pollOrTimeOut(consumer, partition)) {
        if (record.offset() < to && isValid(record)) {
          found = record.offset();
        }
      }
    }
    return found;
  }

  private boolean isValid(ConsumerRecord<byte[], byte[]> record) {
    return WriterEpoch.isValid(epochs, record.offset(), WriterEpoch.writerOf(record.headers()));
  }
}
