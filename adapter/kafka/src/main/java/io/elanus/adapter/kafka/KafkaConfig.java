package io.elanus.adapter.kafka;

import io.elanus.base.config.Key;
import java.time.Duration;

/// Connection and topic settings for the Kafka WAL.
///
/// Immutable.
public record KafkaConfig(
    @Key(
            value = "kafka.brokerList",
            defaultValue = "localhost:9092",
            doc = "Comma-separated `host:port` addresses of the Kafka bootstrap brokers.")
        String brokers,
    @Key(
            value = "kafka.securityProtocol",
            defaultValue = "",
            doc =
                "Kafka's security.protocol: PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL. Defaults to PLAINTEXT.")
        String securityProtocol,
    @Key(
            value = "kafka.saslMechanisms",
            defaultValue = "",
            doc =
                "Kafka's sasl.mechanism: PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512. Empty"
                    + " disables SASL.")
        String saslMechanism,
    @Key(
            value = "kafka.saslUsername",
            defaultValue = "",
            doc = "User name for Kafka SASL authentication.")
        String saslUsername,
    @Key(
            value = "kafka.saslPassword",
            defaultValue = "",
            doc = "Password for Kafka SASL authentication.")
        String saslPassword,
    @Key(
            value = "elanus.kafka.replicationFactor",
            min = "-1",
            max = "32767",
            defaultValue = "-1",
            doc =
                "Replication factor of new topics; -1 uses the broker default. Use 3 in"
                    + " production, with min.insync.replicas set to 2 on the brokers.")
        int replicationFactor,
    @Key(
            value = "elanus.kafka.maxRecordMb",
            max = "1024",
            defaultValue = "104",
            unit = "MB",
            doc =
                "Maximum record size, applied as the topics' max.message.bytes. Writes are"
                    + " split to fit it, or the limit of the brokers or the topic if that is lower.")
        int maxRecordMb,
    @Key(
            value = "elanus.kafka.requestTimeout",
            defaultValue = "30s",
            unit = "s",
            doc = "Timeout of a Kafka request, and of an append including its retries.")
        Duration requestTimeout) {

  static final int RECORD_OVERHEAD_BYTES = 4096;

  /// Returns the maximum Kafka message size, which includes headers and framing.
  int maxMessageBytes() {
    return maxRecordMb << 20;
  }

  int maxRecordBytes() {
    return maxMessageBytes() - RECORD_OVERHEAD_BYTES;
  }

  /// Returns a copy with different bootstrap brokers.
  public KafkaConfig withBrokers(String otherBrokers) {
    return new KafkaConfig(
        otherBrokers,
        securityProtocol,
        saslMechanism,
        saslUsername,
        saslPassword,
        replicationFactor,
        maxRecordMb,
        requestTimeout);
  }

  /// Describes the connection without revealing credentials.
  @Override
  public String toString() {
    return "Kafka " + brokers;
  }
}
