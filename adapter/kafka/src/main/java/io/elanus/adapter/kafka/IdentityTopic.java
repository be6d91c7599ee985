package io.elanus.adapter.kafka;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.PChannel;
import io.elanus.base.id.StoreIdentity;
import io.elanus.base.loop.Futures;
import io.elanus.engine.log.WalIdentity;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeoutException;
import java.util.function.Supplier;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.TopicConfig;

/// Keeps the identity in the compacted topic `<channel prefix>_identity`. Of its last records, the
/// one with the highest generation counts, because a deposed coordinator's write may arrive late.
///
/// Thread-safe.
final class IdentityTopic implements WalIdentity {
  private static final byte[] KEY = "identity".getBytes(StandardCharsets.US_ASCII);

  private static final int RECORDS_TO_READ = 8;

  /// Records are synced, or a broker that loses power could appear to have lost the WAL.
  private static final Map<String, String> SETTINGS =
      Map.of(
          TopicConfig.CLEANUP_POLICY_CONFIG, "compact",
          TopicConfig.FLUSH_MESSAGES_INTERVAL_CONFIG, "1",
          TopicConfig.SEGMENT_MS_CONFIG, Long.toString(Duration.ofDays(1).toMillis()));

  private final String channelPrefix;
  private final TopicPartition partition;
  private final Supplier<KafkaTopics> topics;
  private final Supplier<KafkaProducer<byte[], byte[]>> producer;
  private final ConsumerPool consumers;

  IdentityTopic(
      String channelPrefix,
      Supplier<KafkaTopics> topics,
      Supplier<KafkaProducer<byte[], byte[]>> producer,
      ConsumerPool consumers) {
    this.channelPrefix = channelPrefix;
    this.partition = new TopicPartition(channelPrefix + "_identity", 0);
    this.topics = topics;
    this.producer = producer;
    this.consumers = consumers;
  }

  @Override
  public Optional<StoreIdentity> read() {
    return call(() ->
        topics.get().exists(partition.topic())
            ? consumers.with(partition, this::readLast)
            : Optional.empty());
  }

  private Optional<StoreIdentity> readLast(KafkaConsumer<byte[], byte[]> consumer) {
    long end = consumer.endOffsets(List.of(partition)).getOrDefault(partition, 0L);
    long begin = consumer.beginningOffsets(List.of(partition)).getOrDefault(partition, 0L);
    List<StoreIdentity> last = new ArrayList<>();
    consumer.seek(partition, Math.max(begin, end - RECORDS_TO_READ));
    while (consumer.position(partition) < end) {
      for (ConsumerRecord<byte[], byte[]> record : consumers.pollOrTimeOut(consumer, partition)) {
        last.add(StoreIdentity.parse(new String(record.value(), StandardCharsets.US_ASCII)));
      }
    }
    return last.stream().max(Comparator.comparingLong(StoreIdentity::generation));
  }

  @Override
  public void write(StoreIdentity identity) {
    byte[] value = identity.toString().getBytes(StandardCharsets.US_ASCII);
    call(() -> {
      if (!topics.get().exists(partition.topic())) {
        topics.get().create(partition.topic(), SETTINGS);
      }
      // The producer's delivery timeout bounds the wait.
      return producer.get().send(new ProducerRecord<>(partition.topic(), 0, KEY, value)).get();
    });
  }

  @Override
  public boolean hasLogs() {
    return call(() -> topics.get().exists(PChannel.of(channelPrefix, 0).name()));
  }

  private interface KafkaCall<T> {
    T run() throws InterruptedException, ExecutionException, TimeoutException;
  }

  private <T> T call(KafkaCall<T> call) {
    try {
      return call.run();
    } catch (KafkaException | ExecutionException | TimeoutException e) {
      throw failed(e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw failed(e);
    }
  }

  private DbException failed(Exception cause) {
    return DbException.withMessageSuffix(
            ErrorCode.IO_FAILED, "Kafka topic " + partition.topic() + ": " + Futures.unwrap(cause))
        .causedBy(cause)
        .asRetriable();
  }
}
