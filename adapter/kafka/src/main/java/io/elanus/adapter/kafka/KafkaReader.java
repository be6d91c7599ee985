package io.elanus.adapter.kafka;

import io.elanus.base.error.Invariant;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.engine.log.WalErrors;
import io.elanus.engine.log.WalReader;
import io.elanus.engine.log.WalRecord;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongSupplier;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetOutOfRangeException;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;

/// Reads the valid records of a Kafka log, up to the last one that its writer has acknowledged.
///
/// Each writer starts its [WriterEpoch] with a *marker* record. A record is *valid* if it belongs
/// to the epoch in effect at its offset.
///
/// Not thread-safe.
final class KafkaReader implements WalReader {
  private final ConsumerPool consumers;
  private final KafkaConsumer<byte[], byte[]> consumer;
  private final PChannel pchannel;
  private final TopicPartition partition;
  private final List<WriterEpoch> epochs;
  private final LongSupplier last;
  private final ArrayDeque<ConsumerRecord<byte[], byte[]>> fetched = new ArrayDeque<>();
  private long position;
  private boolean failed;
  private boolean closed;

  /// Creates a reader at offset `from`; `last` supplies the highest offset that may be read.
  KafkaReader(
      ConsumerPool consumers,
      PChannel pchannel,
      List<WriterEpoch> epochs,
      long from,
      LongSupplier last) {
    this.consumers = consumers;
    this.pchannel = pchannel;
    this.partition = KafkaTopics.logPartition(pchannel);
    this.epochs = epochs;
    this.last = last;
    this.position = from;
    this.consumer = consumers.borrow(partition);
    consumer.seek(partition, from);
  }

  @Override
  public List<WalRecord> readBatch(int maxBytes) {
    Invariant.check(!closed, "the reader of %s is closed", pchannel);
    long end = last.getAsLong();
    List<WalRecord> batch = new ArrayList<>();
    long bytes = 0;
    while (position <= end) {
      if (fetched.isEmpty()) {
        if (!batch.isEmpty()) {
          return batch; // Return a partial batch rather than block.
        }
        fetch();
        continue;
      }
      ConsumerRecord<byte[], byte[]> next = fetched.peek();
      if (next.offset() > end || (!batch.isEmpty() && bytes + next.value().length > maxBytes)) {
        return batch;
      }
      fetched.remove();
      position = next.offset() + 1;
      if (WriterEpoch.isValid(epochs, next.offset(), WriterEpoch.writerOf(next.headers()))) {
        byte[] value = next.value();
        batch.add(new WalRecord(new MessageId(next.offset()), value, 0, value.length));
        bytes += value.length;
      }
    }
    return batch;
  }

  private void fetch() {
    try {
      consumers.pollOrTimeOut(consumer, partition).forEach(fetched::add);
      if (fetched.isEmpty()) {
        // The fetch contained only control records.
        position = Math.max(position, consumer.position(partition));
      }
    } catch (OffsetOutOfRangeException e) {
      failed = true;
      long begin = new OffsetFinder(consumers, pchannel, epochs).logStartOffset();
      throw WalErrors.truncated(pchannel, position, begin).causedBy(e);
    } catch (KafkaException e) {
      failed = true;
      throw WalErrors.ioFailed(pchannel, "cannot be read", e);
    }
  }

  @Override
  public void close() {
    if (!closed) {
      closed = true;
      consumers.release(consumer, partition, /* reusable= */ !failed);
    }
  }
}
