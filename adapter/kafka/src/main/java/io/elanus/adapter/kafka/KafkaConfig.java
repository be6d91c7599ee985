package io.elanus.adapter.kafka;

import io.elanus.base.config.Key;
import java.time.Duration;

/// Where the log of a cluster is.
///
/// Immutable.
public record KafkaConfig(
    @Key(
            value = "kafka.brokerList",
            defaultValue = "localhost:9092",
            doc = "Addresses of Kafka's brokers, `host:port`, with commas between them.")
        String brokers,
    @Key(
            value = "kafka.securityProtocol",
            defaultValue = "",
            doc =
                "Kafka's security.protocol: PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL; empty: PLAINTEXT.")
        String securityProtocol,
    @Key(
            value = "kafka.saslMechanisms",
            defaultValue = "",
            doc = "Kafka's sasl.mechanism: PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512; empty for none.")
        String saslMechanism,
    @Key(value = "kafka.saslUsername", defaultValue = "", doc = "User name for Kafka.")
        String saslUsername,
    @Key(value = "kafka.saslPassword", defaultValue = "", doc = "Password for Kafka.")
        String saslPassword,
    @Key(
            value = "elanus.kafka.replicationFactor",
            min = "-1",
            max = "32767",
            defaultValue = "-1",
            doc =
                "Copies of each topic that is made; -1 takes the brokers' default. Use 3 in"
                    + " production, with the brokers' min.insync.replicas at 2.")
        int replicationFactor,
    @Key(
            value = "elanus.kafka.maxRecordMb",
            max = "1024",
            defaultValue = "104",
            unit = "MB",
            doc =
                "Largest record, max.message.bytes of the topics; the brokers'"
                    + " socket.request.max.bytes has to be above it.")
        int maxRecordMb,
    @Key(
            value = "elanus.kafka.requestTimeout",
            defaultValue = "30s",
            unit = "s",
            doc = "How long Kafka may take for a request, and for an append with its retries.")
        Duration requestTimeout) {

  private static final int RECORD_OVERHEAD_BYTES = 4096;

  /// Kafka's limit for a message, which is a record with what Kafka and the log put around it.
  int maxMessageBytes() {
    return maxRecordMb << 20;
  }

  int maxRecordBytes() {
    return maxMessageBytes() - RECORD_OVERHEAD_BYTES;
  }

  /// The same with other brokers.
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

  /// Without the password.
  @Override
  public String toString() {
    return "Kafka " + brokers;
  }
}
