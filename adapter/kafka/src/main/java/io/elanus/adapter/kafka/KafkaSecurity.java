package io.elanus.adapter.kafka;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Stream;
import org.apache.kafka.common.config.SslConfigs;

/// Translates Milvus's SASL and TLS settings to those of the Kafka clients.
final class KafkaSecurity {
  private KafkaSecurity() {}

  /// Returns the client settings, with the current contents of the PEM files.
  ///
  /// @throws DbException PARAMETER_INVALID if the settings conflict or a file is unusable
  static Map<String, Object> settings(KafkaConfig config) {
    Map<String, Object> settings = new HashMap<>();
    String protocol = config.securityProtocol();
    if (config.tlsEnabled()) {
      if (protocol.isEmpty()) {
        protocol = config.saslMechanism().isEmpty() ? "SSL" : "SASL_SSL";
      } else if (!protocol.toUpperCase(Locale.ROOT).endsWith("SSL")) {
        throw invalid("kafka.ssl.enabled conflicts with kafka.securityProtocol=" + protocol);
      }
      addTls(config, settings);
    }
    if (!protocol.isEmpty()) {
      settings.put("security.protocol", protocol);
    }
    if (!config.saslMechanism().isEmpty()) {
      addSasl(config, settings);
    }
    return settings;
  }

  private static void addSasl(KafkaConfig config, Map<String, Object> settings) {
    settings.put("sasl.mechanism", config.saslMechanism());
    settings.put(
        "sasl.jaas.config",
        (config.saslMechanism().startsWith("SCRAM")
                ? "org.apache.kafka.common.security.scram.ScramLoginModule"
                : "org.apache.kafka.common.security.plain.PlainLoginModule")
            + " required username=\""
            + escape(config.saslUsername())
            + "\" password=\""
            + escape(config.saslPassword())
            + "\";");
  }

  private static String escape(String text) {
    return text.replace("\\", "\\\\").replace("\"", "\\\"");
  }

  private static void addTls(KafkaConfig config, Map<String, Object> settings) {
    if (!config.tlsCaCert().isEmpty()) {
      settings.put(SslConfigs.SSL_TRUSTSTORE_TYPE_CONFIG, "PEM");
      settings.put(
          SslConfigs.SSL_TRUSTSTORE_CERTIFICATES_CONFIG,
          read("kafka.ssl.tlsCaCert", config.tlsCaCert()));
    }
    if (config.tlsCert().isEmpty() != config.tlsKey().isEmpty()) {
      throw invalid("kafka.ssl.tlsCert and kafka.ssl.tlsKey must be set together");
    }
    if (config.tlsCert().isEmpty()) {
      return;
    }
    String key = read("kafka.ssl.tlsKey", config.tlsKey());
    boolean encrypted = key.contains("BEGIN ENCRYPTED PRIVATE KEY");
    if (!encrypted && !key.contains("BEGIN PRIVATE KEY")) {
      throw invalid("kafka.ssl.tlsKey has no PKCS #8 key; convert it: openssl pkcs8 -topk8");
    }
    if (encrypted) {
      if (config.tlsKeyPassword().isEmpty()) {
        throw invalid("kafka.ssl.tlsKey is encrypted, but kafka.ssl.tlsKeyPassword is not set");
      }
      settings.put(SslConfigs.SSL_KEY_PASSWORD_CONFIG, config.tlsKeyPassword());
    }
    settings.put(SslConfigs.SSL_KEYSTORE_TYPE_CONFIG, "PEM");
    settings.put(SslConfigs.SSL_KEYSTORE_KEY_CONFIG, key);
    settings.put(
        SslConfigs.SSL_KEYSTORE_CERTIFICATE_CHAIN_CONFIG,
        read("kafka.ssl.tlsCert", config.tlsCert()));
  }

  /// Returns the text of a file, or of all files in a directory.
  private static String read(String setting, String location) {
    try {
      Path path = Path.of(location);
      if (!Files.isDirectory(path)) {
        return Files.readString(path, StandardCharsets.ISO_8859_1);
      }
      StringBuilder text = new StringBuilder();
      try (Stream<Path> files = Files.list(path)) {
        for (Path file : files.filter(Files::isRegularFile).sorted().toList()) {
          text.append(Files.readString(file, StandardCharsets.ISO_8859_1)).append('\n');
        }
      }
      return text.toString();
    } catch (IOException | InvalidPathException e) {
      throw invalid(setting + " cannot be read: " + e).causedBy(e);
    }
  }

  private static DbException invalid(String problem) {
    return DbException.withMessageSuffix(ErrorCode.PARAMETER_INVALID, "setting " + problem);
  }
}
