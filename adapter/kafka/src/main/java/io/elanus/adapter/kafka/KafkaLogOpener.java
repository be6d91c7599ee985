package io.elanus.adapter.kafka;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.base.loop.Futures;
import io.elanus.engine.log.WalErrors;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.producer.Producer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.InvalidProducerEpochException;
import org.apache.kafka.common.errors.ProducerFencedException;

/// Takes over a log as its writer. One Kafka transaction writes the marker of a new [WriterEpoch]
/// to the log topic and the updated epoch list to the epochs topic. The transactional id is derived
/// from the PChannel, so the later of two concurrent openers fences the earlier one. All methods
/// block.
///
/// Not thread-safe.
final class KafkaLogOpener {
  private static final byte[] EPOCHS_KEY = "epochs".getBytes(StandardCharsets.US_ASCII);

  /// The number of epochs to retain whose markers precede the log start offset.
  private static final int OLD_EPOCHS = 1;

  private final KafkaClientFactory clients;
  private final ConsumerPool consumers;
  private final KafkaTopics topics;
  private final KafkaConfig config;
  private final PChannel pchannel;

  KafkaLogOpener(
      KafkaClientFactory clients,
      ConsumerPool consumers,
      KafkaTopics topics,
      KafkaConfig config,
      PChannel pchannel) {
    this.clients = clients;
    this.consumers = consumers;
    this.topics = topics;
    this.config = config;
    this.pchannel = pchannel;
  }

  /// The state of a log at the start of a new epoch.
  ///
  /// @param epochs all epochs, ending with the new one
  /// @param begin the log start offset
  /// @param first the offset of the first valid record, or -1
  /// @param last the offset of the last valid record, or -1
  record Opened(List<WriterEpoch> epochs, long begin, long first, long last) {}

  /// Commits a new epoch for `term`.
  Opened open(long term, MessageId highWater) {
    try {
      topics.ensure(pchannel, highWater);
      try (Producer<byte[], byte[]> producer = clients.transactionalProducer(pchannel)) {
        producer.initTransactions();
        return commitEpoch(producer, term);
      }
    } catch (ProducerFencedException | InvalidProducerEpochException e) {
      throw WalErrors.fenced(pchannel, term).causedBy(e);
    } catch (KafkaException | ExecutionException | TimeoutException e) {
      throw translate("cannot be opened", e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw WalErrors.closed(pchannel);
    }
  }

  private DbException translate(String operation, Exception e) {
    Throwable cause = Futures.unwrap(e);
    if (cause instanceof ProducerFencedException
        || cause instanceof InvalidProducerEpochException) {
      return DbException.withMessageSuffix(
              ErrorCode.CHANNEL_NOT_AVAILABLE, pchannel + " was opened by another writer")
          .causedBy(cause);
    }
    return WalErrors.ioFailed(pchannel, operation, cause);
  }

  /// Writes the new epoch's marker and the epoch list in one Kafka transaction. Must follow
  /// `initTransactions`, after which no earlier opener can commit, so the list read here is final.
  private Opened commitEpoch(Producer<byte[], byte[]> producer, long term)
      throws InterruptedException, ExecutionException, TimeoutException {
    List<WriterEpoch> epochs = new ArrayList<>(readEpochs());
    rejectStaleTerm(epochs, term);
    long number = epochs.isEmpty() ? 1 : epochs.getLast().number() + 1;
    producer.beginTransaction();
    ProducerRecord<byte[], byte[]> marker =
        new ProducerRecord<>(
            KafkaTopics.logPartition(pchannel).topic(), 0, EPOCHS_KEY, new byte[0]);
    WriterEpoch.addMarkerHeader(marker.headers(), number);
    RecordMetadata markerMetadata =
        producer.send(marker).get(config.requestTimeout().toMillis(), TimeUnit.MILLISECONDS);
    OffsetFinder offsets = new OffsetFinder(consumers, pchannel, epochs);
    long begin = offsets.logStartOffset();
    OffsetFinder.Bounds bounds = offsets.findBounds(begin, markerMetadata.offset());
    if (bounds.gap() >= 0) {
      // A send of the previous writer failed, so invalidate the records that followed it.
      epochs.add(epochs.getLast().truncatedAt(bounds.gap()));
    }
    epochs.add(new WriterEpoch(number, term, markerMetadata.offset()));
    ProducerRecord<byte[], byte[]> epochList =
        new ProducerRecord<>(
            KafkaTopics.epochsPartition(pchannel).topic(),
            0,
            EPOCHS_KEY,
            WriterEpoch.encode(trimmed(epochs, begin)));
    // A commit can succeed without this record, and then no reader would accept the epoch's writes.
    producer.send(epochList).get(config.requestTimeout().toMillis(), TimeUnit.MILLISECONDS);
    producer.commitTransaction();
    return new Opened(epochs, begin, bounds.first(), bounds.last());
  }

  /// Drops the epochs whose records all precede the log start offset `begin`.
  private static List<WriterEpoch> trimmed(List<WriterEpoch> epochs, long begin) {
    int before = (int) epochs.stream().filter(epoch -> epoch.offset() < begin).count();
    return epochs.subList(Math.max(0, before - OLD_EPOCHS), epochs.size());
  }

  private void rejectStaleTerm(List<WriterEpoch> epochs, long term) {
    if (!epochs.isEmpty() && epochs.getLast().term() > term) {
      throw WalErrors.fenced(pchannel, term);
    }
  }

  /// Returns the most recently committed epoch list.
  private List<WriterEpoch> readEpochs() {
    TopicPartition partition = KafkaTopics.epochsPartition(pchannel);
    return consumers.with(
        partition,
        consumer -> {
          List<WriterEpoch> newest = List.of();
          long end = consumer.endOffsets(List.of(partition)).getOrDefault(partition, 0L);
          consumer.seekToBeginning(List.of(partition));
          while (consumer.position(partition) < end) {
            for (ConsumerRecord<byte[], byte[]> record :
                consumers.pollOrTimeOut(consumer, partition)) {
              newest = WriterEpoch.decode(record.value());
            }
          }
          return newest;
        });
  }
}
