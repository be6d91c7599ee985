package io.elanus.adapter.kafka;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Settings;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.base.loop.SystemThreads;
import io.elanus.engine.log.WalLog;
import io.elanus.engine.log.WalOpenOptions;
import io.elanus.engine.log.WalReader;
import io.elanus.engine.log.WalRecord;
import io.elanus.testkit.Certificates;
import io.elanus.testkit.KafkaBroker;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.AlgorithmParameters;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import javax.crypto.Cipher;
import javax.crypto.EncryptedPrivateKeyInfo;
import javax.crypto.SecretKeyFactory;
import javax.crypto.spec.PBEKeySpec;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.Config;
import org.apache.kafka.common.TopicPartitionInfo;
import org.apache.kafka.common.config.ConfigResource;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// Runs the WAL against three real brokers that require mutual TLS.
@Timeout(value = 180, unit = TimeUnit.SECONDS)
@Tag("full")
@Tag("deadline")
class KafkaClusterTest {
  @TempDir static Path directory = Path.of("unset");

  private static final String KEY_PASSWORD = "secret";
  private static final List<KafkaBroker> brokers = new ArrayList<>();
  private static final Map<String, String> settings = new HashMap<>();
  private static final SystemThreads threads = new SystemThreads("stores", (_, _) -> {});

  @BeforeAll
  static void startBrokers() throws Exception {
    Certificates certificates = new Certificates(directory);
    Certificates.Pair pair = certificates.issue("node", "EC");
    Path keyStore = directory.resolve("broker.pem");
    Files.writeString(
        keyStore, Files.readString(pair.key()) + Files.readString(pair.certificate()));
    brokers.addAll(
        KafkaBroker.startCluster(
            directory,
            3,
            List.of(
                "listener.security.protocol.map=CLIENT:SSL,CONTROLLER:PLAINTEXT",
                "ssl.client.auth=required",
                "ssl.keystore.type=PEM",
                "ssl.keystore.location=" + keyStore,
                "ssl.truststore.type=PEM",
                "ssl.truststore.location=" + certificates.authority(),
                "broker.heartbeat.interval.ms=500",
                "broker.session.timeout.ms=5000")));
    settings.put("kafka.brokerList", brokers.getFirst().address());
    settings.put("elanus.kafka.requestTimeout", "60s");
    settings.put("kafka.ssl.enabled", "true");
    settings.put("kafka.ssl.tlsCaCert", certificates.authority().toString());
    settings.put("kafka.ssl.tlsCert", pair.certificate().toString());
    settings.put("kafka.ssl.tlsKey", encrypt(pair.key()).toString());
    settings.put("kafka.ssl.tlsKeyPassword", KEY_PASSWORD);
  }

  /// Encrypts a key as `openssl pkcs8 -topk8` does.
  private static Path encrypt(Path key) throws Exception {
    String algorithm = "PBEWithHmacSHA256AndAES_256";
    Cipher cipher = Cipher.getInstance(algorithm);
    cipher.init(
        Cipher.ENCRYPT_MODE,
        SecretKeyFactory.getInstance(algorithm)
            .generateSecret(new PBEKeySpec(KEY_PASSWORD.toCharArray())));
    AlgorithmParameters parameters = AlgorithmParameters.getInstance("PBES2");
    parameters.init(cipher.getParameters().getEncoded());
    byte[] plain = Base64.getMimeDecoder().decode(Files.readString(key).replaceAll("-.*-", ""));
    byte[] encrypted = new EncryptedPrivateKeyInfo(parameters, cipher.doFinal(plain)).getEncoded();
    return Files.writeString(
        directory.resolve("encrypted.key"),
        "-----BEGIN ENCRYPTED PRIVATE KEY-----\n"
            + Base64.getMimeEncoder().encodeToString(encrypted)
            + "\n-----END ENCRYPTED PRIVATE KEY-----\n");
  }

  @AfterAll
  static void stopBrokers() {
    brokers.forEach(KafkaBroker::close);
    threads.close();
  }

  private static KafkaConfig config(String... without) {
    Map<String, String> selected = new HashMap<>(settings);
    List.of(without).forEach(selected::remove);
    return ConfigBinder.bind(KafkaConfig.class, Settings.of(selected));
  }

  @Test
  void verifiesTheBrokersCertificate() {
    try (KafkaWal wal = new KafkaWal(config("kafka.ssl.tlsCaCert"), threads)) {
      assertThatThrownBy(() -> wal.checkReachable(Duration.ofSeconds(60)).join())
          .hasMessageContaining("SSL handshake failed");
    }
  }

  @Test
  void survivesTheLossOfOneBroker() throws Exception {
    try (KafkaWal wal = new KafkaWal(config(), threads);
        Admin admin = new KafkaClientFactory(config()).admin()) {
      while (admin.describeCluster().nodes().get().size() < brokers.size()) {
        wal.checkReachable(Duration.ofSeconds(60)).join();
      }
      // The first broker is also the controller, so take a log that another one leads.
      int index = 0;
      WalLog log;
      int leader;
      do {
        log = wal.open(PChannel.of("c", index++), 1, WalOpenOptions.DEFAULT).join();
        leader = assertReplicated(admin, log.pchannel()).leader().id();
      } while (leader == 1);
      List<CompletableFuture<?>> appends = new ArrayList<>();

      for (int i = 0; i < 1_000; i++) {
        appends.add(log.appendBytes(List.of(ByteBuffer.allocate(4).putInt(i).array())));
        if (i == 300) {
          appends.getLast().join();
        } else if (i == 600) {
          brokers.get(leader - 1).kill();
        }
      }

      appends.forEach(CompletableFuture::join);
      WalLog reopened = wal.open(log.pchannel(), 2, new WalOpenOptions(log.lastId())).join();
      assertThat(readInts(reopened)).isEqualTo(IntStream.range(0, 1_000).boxed().toList());
      WalLog created = wal.open(PChannel.of("c", index), 1, WalOpenOptions.DEFAULT).join();
      assertReplicated(admin, created.pchannel());
    }
  }

  private static TopicPartitionInfo assertReplicated(Admin admin, PChannel pchannel)
      throws Exception {
    String topic = pchannel.name();
    ConfigResource resource = new ConfigResource(ConfigResource.Type.TOPIC, topic);
    Config stored =
        Objects.requireNonNull(admin.describeConfigs(List.of(resource)).all().get().get(resource));
    TopicPartitionInfo partition =
        Objects.requireNonNull(
                admin.describeTopics(List.of(topic)).allTopicNames().get().get(topic))
            .partitions()
            .getFirst();
    assertThat(partition.replicas()).hasSize(3);
    assertThat(stored.get("min.insync.replicas").value()).isEqualTo("2");
    return partition;
  }

  private static List<Integer> readInts(WalLog log) {
    List<Integer> values = new ArrayList<>();
    try (WalReader reader = log.read(MessageId.NONE)) {
      for (List<WalRecord> batch = reader.readBatch(1 << 20);
          !batch.isEmpty();
          batch = reader.readBatch(1 << 20)) {
        batch.forEach(record -> values.add(ByteBuffer.wrap(record.buffer()).getInt()));
      }
    }
    return values;
  }
}
