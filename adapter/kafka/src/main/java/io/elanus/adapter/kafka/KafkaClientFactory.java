package io.elanus.adapter.kafka;

import io.elanus.base.id.PChannel;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.Producer;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/// Creates Kafka clients with the settings that the WAL's guarantees depend on.
///
/// Immutable. Tests extend it to inject faults.
class KafkaClientFactory {
  /// Bounds how long a writer that crashed while opening a log can block committed reads.
  private static final int TRANSACTION_TIMEOUT_MS = 10_000;

  /// Producer buffer size for all logs, in addition to space for two records of maximum size.
  private static final long BUFFER_BYTES = 64L << 20;

  private final KafkaConfig config;
  private final Map<String, Object> security;

  /// Reads the TLS files, if any. Throws PARAMETER_INVALID if the security settings are unusable.
  KafkaClientFactory(KafkaConfig config) {
    this.config = config;
    this.security = Map.copyOf(KafkaSecurity.settings(config));
  }

  private Map<String, Object> commonSettings() {
    Map<String, Object> settings = new HashMap<>(security);
    int timeoutMs = Math.toIntExact(config.requestTimeout().toMillis());
    settings.put("bootstrap.servers", config.brokers());
    settings.put("request.timeout.ms", Math.min(timeoutMs, 10_000));
    settings.put("default.api.timeout.ms", timeoutMs);
    // Every metadata update waits for the initial backoff, and a broker's return for the maximum.
    settings.put("retry.backoff.ms", 10);
    settings.put("retry.backoff.max.ms", 250);
    settings.put("reconnect.backoff.max.ms", 500);
    settings.put("socket.connection.setup.timeout.ms", 3_000);
    settings.put("socket.connection.setup.timeout.max.ms", 10_000);
    // Nothing reads the clients' metrics, and registering them with JMX slows down their creation.
    settings.put("enable.metrics.push", false);
    settings.put("metric.reporters", "");
    return settings;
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
  Producer<byte[], byte[]> transactionalProducer(PChannel pchannel) {
    Map<String, Object> settings = producerSettings();
    settings.put("transactional.id", "elanus-" + pchannel.name());
    settings.put("batch.size", 1 << 10);
    settings.put("transaction.timeout.ms", TRANSACTION_TIMEOUT_MS);
    return new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer());
  }

  /// Creates a `read_committed` consumer whose fetches wait up to `fetchWait` for new records.
  KafkaConsumer<byte[], byte[]> consumer(Duration fetchWait) {
    Map<String, Object> settings = commonSettings();
    settings.put("isolation.level", "read_committed");
    settings.put("enable.auto.commit", false);
    settings.put("auto.offset.reset", "none");
    settings.put("allow.auto.create.topics", false);
    settings.put("fetch.min.bytes", 1);
    settings.put("receive.buffer.bytes", -1);
    settings.put("fetch.max.wait.ms", Math.toIntExact(fetchWait.toMillis()));
    return new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer());
  }

  Admin admin() {
    return Admin.create(commonSettings());
  }
}
