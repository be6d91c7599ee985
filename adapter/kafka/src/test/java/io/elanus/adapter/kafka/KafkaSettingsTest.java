package io.elanus.adapter.kafka;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Settings;
import java.io.IOException;
import java.lang.reflect.Proxy;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.Config;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.CreateTopicsResult;
import org.apache.kafka.common.errors.PolicyViolationException;
import org.apache.kafka.common.internals.KafkaFutureImpl;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Tests the validation of TLS and topic settings.
class KafkaSettingsTest {
  @TempDir Path directory = Path.of("unset");

  private static Map<String, Object> withTls(Map<String, String> others) {
    Map<String, String> settings = new HashMap<>(others);
    settings.put("kafka.ssl.enabled", "true");
    return KafkaSecurity.settings(ConfigBinder.bind(KafkaConfig.class, Settings.of(settings)));
  }

  @Test
  void tlsNeverFallsBackToPlaintext() {
    assertThat(withTls(Map.of())).containsEntry("security.protocol", "SSL");
    assertThat(withTls(Map.of("kafka.saslMechanisms", "PLAIN")))
        .containsEntry("security.protocol", "SASL_SSL");
    assertThatThrownBy(() -> withTls(Map.of("kafka.securityProtocol", "SASL_PLAINTEXT")))
        .hasMessageContaining("kafka.ssl.enabled conflicts");
  }

  @Test
  void readsAuthoritiesFromADirectory() throws IOException {
    Files.writeString(directory.resolve("a.pem"), "first");
    Files.writeString(directory.resolve("b.pem"), "second");

    assertThat(withTls(Map.of("kafka.ssl.tlsCaCert", directory.toString())))
        .containsEntry("ssl.truststore.certificates", "first\nsecond\n");
  }

  @Test
  void namesTheUnusableSetting() throws IOException {
    Path key = directory.resolve("key.pem");
    Map<String, String> identity =
        Map.of("kafka.ssl.tlsCert", "cert.pem", "kafka.ssl.tlsKey", key.toString());

    assertThatThrownBy(() -> withTls(Map.of("kafka.ssl.tlsCert", "cert.pem")))
        .hasMessageContaining("must be set together");
    assertThatThrownBy(() -> withTls(identity))
        .hasMessageContaining("kafka.ssl.tlsKey cannot be read");
    Files.writeString(key, "-----BEGIN RSA PRIVATE KEY-----");
    assertThatThrownBy(() -> withTls(identity)).hasMessageContaining("openssl pkcs8");
    Files.writeString(key, "-----BEGIN ENCRYPTED PRIVATE KEY-----");
    assertThatThrownBy(() -> withTls(identity)).hasMessageContaining("tlsKeyPassword is not set");
  }

  private static Config topic(int minInSync, boolean unclean) {
    return new Config(
        List.of(
            new ConfigEntry("min.insync.replicas", Integer.toString(minInSync)),
            new ConfigEntry("unclean.leader.election.enable", Boolean.toString(unclean))));
  }

  @Test
  void topicWithoutASecondReplicaSyncsEveryRecord() {
    assertThat(KafkaTopics.newTopic("log", 1, Map.of()).configs())
        .containsEntry("flush.messages", "1");
    assertThat(KafkaTopics.newTopic("log", 3, Map.of()).configs())
        .doesNotContainKey("flush.messages");
  }

  @Test
  void recognizesTopicsThatCannotLoseABroker() {
    assertThat(KafkaTopics.weakness(3, topic(2, /* unclean= */ false))).isNull();
    assertThat(KafkaTopics.weakness(3, topic(1, /* unclean= */ false))).isNotNull();
    assertThat(KafkaTopics.weakness(2, topic(2, /* unclean= */ false))).isNotNull();
    assertThat(KafkaTopics.weakness(3, topic(2, /* unclean= */ true))).contains("unclean");
  }

  /// Confluent Cloud refuses a topic whose `max.message.bytes` is above its limit.
  @Test
  void namesTheSettingIfTheServiceRefusesTheRecordSize() {
    Admin admin =
        (Admin)
            Proxy.newProxyInstance(
                Admin.class.getClassLoader(),
                new Class<?>[] {Admin.class},
                (_, _, _) -> refusal("Config property 'max.message.bytes' exceeded max limit"));
    KafkaTopics topics =
        new KafkaTopics(admin, ConfigBinder.bind(KafkaConfig.class, Settings.of(Map.of())));

    assertThatThrownBy(() -> topics.create("dml_0", Map.of("max.message.bytes", "109051904")))
        .hasMessageContainingAll("exceeded max limit", "elanus.kafka.maxRecordMb");
  }

  private static CreateTopicsResult refusal(String reason) {
    var failed = new KafkaFutureImpl<CreateTopicsResult.TopicMetadataAndConfig>();
    failed.completeExceptionally(new PolicyViolationException(reason));
    return new CreateTopicsResult(Map.of("dml_0", failed)) {};
  }
}
