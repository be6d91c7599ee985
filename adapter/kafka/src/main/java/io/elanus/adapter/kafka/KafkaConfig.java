package io.elanus.adapter.kafka;

import io.elanus.base.config.Key;
import io.elanus.base.config.Settings;
import java.time.Duration;

/// Connection and topic settings for the Kafka WAL.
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
                "Kafka's security.protocol: PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL. Defaults to PLAINTEXT, or to SSL or SASL_SSL if kafka.ssl.enabled is set.")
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
            value = "kafka.ssl.enabled",
            empty = Key.Empty.REJECTED,
            defaultValue = "false",
            doc = "Whether to connect to Kafka over TLS with the other kafka.ssl settings.")
        boolean tlsEnabled,
    @Key(
            value = "kafka.ssl.tlsCaCert",
            defaultValue = "",
            doc =
                "PEM file, or directory of PEM files, with the certificate authorities of the"
                    + " brokers. Empty uses the JVM's trust store.")
        String tlsCaCert,
    @Key(
            value = "kafka.ssl.tlsCert",
            defaultValue = "",
            doc = "PEM file with the client's certificate chain, for mutual TLS with Kafka.")
        String tlsCert,
    @Key(
            value = "kafka.ssl.tlsKey",
            defaultValue = "",
            doc = "PEM file with the RSA or EC key of kafka.ssl.tlsCert, in PKCS #8 format.")
        String tlsKey,
    @Key(
            value = "kafka.ssl.tlsKeyPassword",
            defaultValue = "",
            doc = "Password of kafka.ssl.tlsKey, if it is encrypted.")
        String tlsKeyPassword,
    @Key(
            value = "elanus.kafka.replicationFactor",
            min = "-1",
            max = "32767",
            defaultValue = "0",
            doc =
                "Replication factor of new topics. 0 uses 3, or the number of brokers if that is"
                    + " lower. With 3 or more, min.insync.replicas is 2. -1 leaves both to the"
                    + " brokers' defaults.")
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

  public KafkaConfig {
    // Milvus's template leaves all of these empty. If only some are, the client would connect
    // without authenticating, or without the TLS that the protocol was meant to select.
    if (!saslUsername.isEmpty() || (!saslPassword.isEmpty() && !saslMechanism.isEmpty())) {
      requireValue("kafka.saslUsername", saslUsername);
      requireValue("kafka.saslPassword", saslPassword);
      requireValue("kafka.saslMechanisms", saslMechanism);
      if (!tlsEnabled) {
        requireValue("kafka.securityProtocol", securityProtocol);
      }
    }
  }

  private static void requireValue(String key, String value) {
    if (value.isEmpty()) {
      throw Settings.empty(key);
    }
  }

  /// Returns the maximum Kafka message size, which includes headers and framing.
  int maxMessageBytes() {
    return maxRecordMb << 20;
  }

  int maxRecordBytes() {
    return maxMessageBytes() - RECORD_OVERHEAD_BYTES;
  }

  /// Describes the connection without revealing credentials.
  @Override
  public String toString() {
    return "Kafka " + brokers;
  }
}
