package io.elanus.adapter.kafka;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.base.loop.Futures;
import io.elanus.engine.log.WalErrors;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.Config;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.InvalidProducerEpochException;
import org.apache.kafka.common.errors.ProducerFencedException;
import org.apache.kafka.common.errors.TopicExistsException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Takes over a log as its writer. One Kafka transaction writes the marker of a new [WriterEpoch]
/// to the log topic and the updated epoch list to the epochs topic. The transactional id is derived
/// from the PChannel, so the later of two concurrent openers fences the earlier one. All methods
/// block.
///
/// Not thread-safe.
final class KafkaLogOpener {
  private static final Logger log = LoggerFactory.getLogger(KafkaLogOpener.class);
  private static final byte[] EPOCHS_KEY = "epochs".getBytes(StandardCharsets.US_ASCII);

  private static final String MAX_MESSAGE_BYTES_CONFIG = "max.message.bytes";

  /// The number of epochs to retain whose markers precede the log start offset.
  private static final int OLD_EPOCHS = 1;

  private final KafkaClientFactory clients;
  private final Admin admin;
  private final KafkaConfig config;
  private final PChannel pchannel;

  KafkaLogOpener(KafkaClientFactory clients, Admin admin, KafkaConfig config, PChannel pchannel) {
    this.clients = clients;
    this.admin = admin;
    this.config = config;
    this.pchannel = pchannel;
  }

  static TopicPartition partition(PChannel pchannel) {
    return new TopicPartition(pchannel.name(), 0);
  }

  private TopicPartition epochsPartition() {
    return new TopicPartition(pchannel.name() + "_epochs", 0);
  }

  /// Commits a new epoch for `term` and returns all epochs, ending with the new one.
  List<WriterEpoch> open(long term, MessageId highWater) {
    try {
      ensureTopics(highWater);
      rejectStaleTerm(readEpochs(), term);
      try (KafkaProducer<byte[], byte[]> producer = clients.transactionalProducer(pchannel)) {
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
  private List<WriterEpoch> commitEpoch(KafkaProducer<byte[], byte[]> producer, long term)
      throws InterruptedException, ExecutionException, TimeoutException {
    List<WriterEpoch> epochs = new ArrayList<>(readEpochs());
    rejectStaleTerm(epochs, term);
    long number = epochs.isEmpty() ? 1 : epochs.getLast().number() + 1;
    producer.beginTransaction();
    ProducerRecord<byte[], byte[]> marker =
        new ProducerRecord<>(partition(pchannel).topic(), 0, EPOCHS_KEY, new byte[0]);
    WriterEpoch.addMarkerHeader(marker.headers(), number);
    RecordMetadata markerMetadata =
        producer.send(marker).get(config.requestTimeout().toMillis(), TimeUnit.MILLISECONDS);
    if (!epochs.isEmpty()) {
      // If a send of the previous writer failed, invalidate the records that followed it.
      long gap = new OffsetFinder(clients, pchannel, epochs).findGap(markerMetadata.offset());
      if (gap >= 0) {
        epochs.add(epochs.getLast().truncatedAt(gap));
      }
    }
    epochs.add(new WriterEpoch(number, term, markerMetadata.offset()));
    producer.send(
        new ProducerRecord<>(
            epochsPartition().topic(), 0, EPOCHS_KEY, WriterEpoch.encode(trimmed(epochs))));
    producer.commitTransaction();
    return epochs;
  }

  /// Drops the epochs whose records have all been truncated.
  private List<WriterEpoch> trimmed(List<WriterEpoch> epochs) {
    long begin = new OffsetFinder(clients, pchannel, epochs).logStartOffset();
    int before = (int) epochs.stream().filter(epoch -> epoch.offset() < begin).count();
    return epochs.subList(Math.max(0, before - OLD_EPOCHS), epochs.size());
  }

  private void rejectStaleTerm(List<WriterEpoch> epochs, long term) {
    if (!epochs.isEmpty() && epochs.getLast().term() > term) {
      throw WalErrors.fenced(pchannel, term);
    }
  }

  /// Creates the topics of a new log. Missing topics are data loss if `highWater` is set.
  private void ensureTopics(MessageId highWater)
      throws InterruptedException, ExecutionException, TimeoutException {
    long timeoutMs = config.requestTimeout().toMillis();
    Set<String> present = admin.listTopics().names().get(timeoutMs, TimeUnit.MILLISECONDS);
    String topic = partition(pchannel).topic();
    boolean bothExist = present.contains(topic) && present.contains(epochsPartition().topic());
    if (bothExist) {
      ensureMaxMessageBytes();
      return;
    }
    if (!highWater.isNone()) {
      throw WalErrors.endsBeforeHighWater(pchannel, MessageId.NONE.value(), highWater);
    }
    // Create the log topic last: without its epochs it would appear empty.
    create(
        new NewTopic(epochsPartition().topic(), Optional.of(1), replicas())
            .configs(Map.of("cleanup.policy", "compact")));
    create(
        new NewTopic(topic, Optional.of(1), replicas())
            .configs(
                Map.of(
                    "cleanup.policy",
                    "delete",
                    "retention.ms",
                    "-1",
                    "retention.bytes",
                    "-1",
                    MAX_MESSAGE_BYTES_CONFIG,
                    Integer.toString(config.maxMessageBytes()),
                    "message.timestamp.type",
                    "CreateTime")));
  }

  /// Raises the topic's `max.message.bytes` to the configured value, because a record that Kafka
  /// rejects closes the log. A failure, such as a missing permission, is only logged.
  private void ensureMaxMessageBytes() throws InterruptedException, TimeoutException {
    long timeoutMs = config.requestTimeout().toMillis();
    ConfigResource topic =
        new ConfigResource(ConfigResource.Type.TOPIC, partition(pchannel).topic());
    ConfigEntry required =
        new ConfigEntry(MAX_MESSAGE_BYTES_CONFIG, Integer.toString(config.maxMessageBytes()));
    try {
      Collection<Config> present =
          admin
              .describeConfigs(List.of(topic))
              .all()
              .get(timeoutMs, TimeUnit.MILLISECONDS)
              .values();
      if (Integer.parseInt(present.iterator().next().get(MAX_MESSAGE_BYTES_CONFIG).value())
          < config.maxMessageBytes()) {
        admin
            .incrementalAlterConfigs(
                Map.of(topic, List.of(new AlterConfigOp(required, AlterConfigOp.OpType.SET))))
            .all()
            .get(timeoutMs, TimeUnit.MILLISECONDS);
      }
    } catch (ExecutionException e) {
      log.atWarn()
          .addKeyValue("topic", topic.name())
          .addKeyValue(MAX_MESSAGE_BYTES_CONFIG, required.value())
          .setCause(e.getCause())
          .log("failed to raise the topic's message size limit");
    }
  }

  private Optional<Short> replicas() {
    return config.replicationFactor() < 0
        ? Optional.empty()
        : Optional.of((short) config.replicationFactor());
  }

  private void create(NewTopic topic)
      throws InterruptedException, ExecutionException, TimeoutException {
    try {
      admin
          .createTopics(List.of(topic))
          .all()
          .get(config.requestTimeout().toMillis(), TimeUnit.MILLISECONDS);
    } catch (ExecutionException e) {
      if (!(e.getCause() instanceof TopicExistsException)) {
        throw e;
      }
    }
  }

  /// Returns the most recently committed epoch list.
  private List<WriterEpoch> readEpochs() {
    TopicPartition partition = epochsPartition();
    List<WriterEpoch> newest = List.of();
    try (KafkaConsumer<byte[], byte[]> consumer = clients.consumer(/* readCommitted= */ true)) {
      consumer.assign(List.of(partition));
      consumer.seekToBeginning(List.of(partition));
      long end = consumer.endOffsets(List.of(partition)).getOrDefault(partition, 0L);
      while (consumer.position(partition) < end) {
        for (ConsumerRecord<byte[], byte[]> record : clients.pollOrTimeOut(consumer, partition)) {
          newest = WriterEpoch.decode(record.value());
        }
      }
    }
    return newest;
  }
}
