package io.elanus.adapter.kafka;

import io.elanus.base.id.PChannel;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/// Creates Kafka clients with the settings that the WAL's guarantees depend on.
///
/// Immutable.
final class KafkaClientFactory {
  /// Bounds how long a writer that crashed while opening a log can block committed reads.
  private static final int TRANSACTION_TIMEOUT_MS = 10_000;

  /// Producer buffer size for all logs, in addition to space for two records of maximum size.
  private static final long BUFFER_BYTES = 64L << 20;

  private final KafkaConfig config;

  KafkaClientFactory(KafkaConfig config) {
    this.config = config;
  }

  private Map<String, Object> commonSettings() {
    Map<String, Object> settings = new HashMap<>();
    int timeoutMs = Math.toIntExact(config.requestTimeout().toMillis());
    settings.put("bootstrap.servers", config.brokers());
    settings.put("request.timeout.ms", Math.min(timeoutMs, 10_000));
    settings.put("default.api.timeout.ms", timeoutMs);
    settings.put("reconnect.backoff.max.ms", 500);
    settings.put("retry.backoff.ms", 20);
    settings.put("enable.metrics.push", false);
    if (!config.securityProtocol().isEmpty()) {
      settings.put("security.protocol", config.securityProtocol());
    }
    if (!config.saslMechanism().isEmpty()) {
      boolean scram = config.saslMechanism().startsWith("SCRAM");
      settings.put("sasl.mechanism", config.saslMechanism());
      settings.put(
          "sasl.jaas.config",
          (scram
                  ? "org.apache.kafka.common.security.scram.ScramLoginModule"
                  : "org.apache.kafka.common.security.plain.PlainLoginModule")
              + " required username=\""
              + escape(config.saslUsername())
              + "\" password=\""
              + escape(config.saslPassword())
              + "\";");
    }
    return settings;
  }

  private static String escape(String text) {
    return text.replace("\\", "\\\\").replace("\"", "\\\"");
  }

  private Map<String, Object> producerSettings() {
    Map<String, Object> settings = commonSettings();
    settings.remove("default.api.timeout.ms");
    settings.put("acks", "all");
    settings.put("enable.idempotence", true);
    settings.put("linger.ms", 0);
    settings.put("batch.size", 1 << 20);
    settings.put("max.request.size", config.maxMessageBytes());
    settings.put("buffer.memory", 2L * config.maxRecordBytes() + BUFFER_BYTES);
    settings.put("max.block.ms", config.requestTimeout().toMillis());
    // Kafka rejects a value below request.timeout.ms, which is at most 10,000 here.
    settings.put(
        "delivery.timeout.ms",
        Math.toIntExact(Math.max(config.requestTimeout().toMillis(), 10_001)));
    return settings;
  }

  /// Creates the idempotent, non-transactional producer for records.
  KafkaProducer<byte[], byte[]> producer(int maxRequestBytes) {
    Map<String, Object> settings = producerSettings();
    settings.put("max.request.size", maxRequestBytes);
    settings.put("batch.size", Math.min(1 << 20, maxRequestBytes));
    // Let the operating system size the buffer. The JDK copies all unsent bytes of a record on
    // each partial write.
    settings.put("send.buffer.bytes", -1);
    return new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer());
  }

  /// Creates the producer that opens a log. Initializing it fences the previous such producer of
  /// `pchannel`.
  KafkaProducer<byte[], byte[]> transactionalProducer(PChannel pchannel) {
    Map<String, Object> settings = producerSettings();
    settings.put("transactional.id", "elanus-" + pchannel.name());
    settings.put("transaction.timeout.ms", TRANSACTION_TIMEOUT_MS);
    return new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer());
  }

  /// Creates a consumer for records that are known to exist. Its fetch wait is short, because
  /// closing or seeking must wait for the prefetch past the end of the log.
  ///
  /// @param readCommitted whether to use the `read_committed` isolation level
  KafkaConsumer<byte[], byte[]> consumer(boolean readCommitted) {
    return consumer(readCommitted, Duration.ofMillis(10));
  }

  /// Creates a consumer whose fetches wait up to `fetchWait` for new records.
  KafkaConsumer<byte[], byte[]> consumer(boolean readCommitted, Duration fetchWait) {
    Map<String, Object> settings = commonSettings();
    settings.put("isolation.level", readCommitted ? "read_committed" : "read_uncommitted");
    settings.put("enable.auto.commit", false);
    settings.put("auto.offset.reset", "none");
    settings.put("allow.auto.create.topics", false);
    settings.put("fetch.min.bytes", 1);
    settings.put("receive.buffer.bytes", -1);
    settings.put("fetch.max.wait.ms", Math.toIntExact(fetchWait.toMillis()));
    return new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer());
  }

  /// Polls `partition`, which must be the consumer's only assignment. The result is empty if only
  /// control records were read. Throws if the position does not advance within the request timeout.
  ConsumerRecords<byte[], byte[]> pollOrTimeOut(
      KafkaConsumer<byte[], byte[]> consumer, TopicPartition partition) {
    long from = consumer.position(partition);
    ConsumerRecords<byte[], byte[]> records = consumer.poll(config.requestTimeout());
    if (consumer.position(partition) == from) {
      throw new TimeoutException("timed out fetching " + partition + " at " + from);
    }
    return records;
  }

  Admin admin() {
    return Admin.create(commonSettings());
  }
}
