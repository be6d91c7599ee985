package io.elanus.adapter.kafka;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.engine.log.WalErrors;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.regex.Pattern;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.Config;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.TopicDescription;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.config.TopicConfig;
import org.apache.kafka.common.errors.AuthorizationException;
import org.apache.kafka.common.errors.InvalidReplicationFactorException;
import org.apache.kafka.common.errors.TopicExistsException;
import org.apache.kafka.common.errors.UnknownTopicOrPartitionException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Creates the two topics of a PChannel, and checks the settings of existing ones. Methods block.
///
/// Thread-safe.
final class KafkaTopics {
  private static final Logger log = LoggerFactory.getLogger(KafkaTopics.class);

  /// With these values, an acknowledged record is on two brokers and one broker may be down.
  private static final int SAFE_REPLICAS = 3;

  private static final int SAFE_MIN_IN_SYNC = 2;

  private final Admin admin;
  private final KafkaConfig config;
  private final AtomicBoolean warned = new AtomicBoolean();

  KafkaTopics(Admin admin, KafkaConfig config) {
    this.admin = admin;
    this.config = config;
  }

  static TopicPartition logPartition(PChannel pchannel) {
    return new TopicPartition(pchannel.name(), 0);
  }

  static TopicPartition epochsPartition(PChannel pchannel) {
    return new TopicPartition(pchannel.name() + "_epochs", 0);
  }

  /// Creates the topics of a new log. Missing topics are data loss if `highWater` is set.
  void ensure(PChannel pchannel, MessageId highWater)
      throws InterruptedException, ExecutionException, TimeoutException {
    String logTopic = logPartition(pchannel).topic();
    String epochsTopic = epochsPartition(pchannel).topic();
    Future<Map<ConfigResource, Config>> settings =
        admin.describeConfigs(List.of(resource(logTopic))).all();
    TopicDescription existing = describe(List.of(logTopic, epochsTopic)).get(logTopic);
    if (existing != null) {
      check(existing, settings);
      return;
    }
    if (!highWater.isNone()) {
      throw WalErrors.endsBeforeHighWater(pchannel, MessageId.NONE.value(), highWater);
    }
    // Create the log topic last: without its epochs it would appear empty.
    create(epochsTopic, Map.of(TopicConfig.CLEANUP_POLICY_CONFIG, "compact"));
    create(
        logTopic,
        Map.of(
            TopicConfig.CLEANUP_POLICY_CONFIG, "delete",
            TopicConfig.RETENTION_MS_CONFIG, "-1",
            TopicConfig.RETENTION_BYTES_CONFIG, "-1",
            TopicConfig.MAX_MESSAGE_BYTES_CONFIG, Integer.toString(config.maxMessageBytes()),
            TopicConfig.MESSAGE_TIMESTAMP_TYPE_CONFIG, "CreateTime"));
  }

  /// Implements [io.elanus.engine.log.WalBackend#checkRetention]. Topics that an operator has
  /// created have the brokers' default retention of a week, unless that was overridden.
  void checkRetention(String channelPrefix)
      throws InterruptedException, ExecutionException, TimeoutException {
    String logs = Pattern.quote(channelPrefix) + "_[0-9]+";
    String all = Pattern.quote(channelPrefix) + "_([0-9]+(_epochs)?|identity)";
    List<ConfigResource> topics =
        await(admin.listTopics().names()).stream()
            .filter(name -> name.matches(all))
            .map(KafkaTopics::resource)
            .toList();
    Map<String, String> faults = new TreeMap<>();
    for (var each : admin.describeConfigs(topics).values().entrySet()) {
      String topic = each.getKey().name();
      try {
        String expiry = expiry(await(each.getValue()), topic.matches(logs));
        if (expiry != null) {
          faults.put(topic, expiry);
        }
      } catch (ExecutionException e) {
        // A broker may not yet know a topic that another process has just created.
        if (!(e.getCause() instanceof AuthorizationException
            || e.getCause() instanceof UnknownTopicOrPartitionException)) {
          throw e;
        }
        log.atWarn()
            .addKeyValue("topic", topic)
            .log("cannot check the topic's retention: {}", e.getMessage());
      }
    }
    if (!faults.isEmpty()) {
      throw DbException.withExactMessage(
          ErrorCode.OPERATION_UNSUPPORTED,
          "Kafka would delete needed records of the topics %s; set cleanup.policy=delete, retention.ms=-1 and retention.bytes=-1 on the log topics, and cleanup.policy=compact on those that end in _epochs or _identity"
              .formatted(faults));
    }
  }

  /// Returns the setting by which Kafka would delete records that are still needed, or null.
  private static @Nullable String expiry(Config settings, boolean isLog) {
    String policy = value(settings, TopicConfig.CLEANUP_POLICY_CONFIG, "delete");
    if (isLog && policy.contains("compact")) {
      return TopicConfig.CLEANUP_POLICY_CONFIG + " " + policy;
    }
    for (String key :
        List.of(TopicConfig.RETENTION_MS_CONFIG, TopicConfig.RETENTION_BYTES_CONFIG)) {
      long limit = Long.parseLong(value(settings, key, "-1"));
      if (policy.contains("delete") && limit >= 0 && limit < Long.MAX_VALUE) {
        return key + " " + limit;
      }
    }
    return null;
  }

  boolean exists(String topic) throws InterruptedException, ExecutionException, TimeoutException {
    return !describe(List.of(topic)).isEmpty();
  }

  /// Returns an empty map if any of the topics is missing.
  private Map<String, TopicDescription> describe(List<String> names)
      throws InterruptedException, ExecutionException, TimeoutException {
    try {
      return await(admin.describeTopics(names).allTopicNames());
    } catch (ExecutionException e) {
      if (e.getCause() instanceof UnknownTopicOrPartitionException) {
        return Map.of();
      }
      throw e;
    }
  }

  /// Creates a topic unless it exists. The replication factor is found by trial, because a count of
  /// the brokers would omit those that are down, on which Kafka does place replicas.
  void create(String topic, Map<String, String> settings)
      throws InterruptedException, ExecutionException, TimeoutException {
    boolean automatic = config.replicationFactor() == 0;
    for (int replicas = automatic ? SAFE_REPLICAS : config.replicationFactor(); ; replicas--) {
      try {
        var created = admin.createTopics(List.of(newTopic(topic, replicas, settings)));
        await(created.all());
        // The response has no settings if this client may not describe them.
        if (!created.config(topic).isCompletedExceptionally()) {
          warnIfWeak(topic, await(created.replicationFactor(topic)), await(created.config(topic)));
        }
        return;
      } catch (ExecutionException e) {
        if (e.getCause() instanceof TopicExistsException) {
          return;
        }
        String reason = String.valueOf(e.getMessage());
        if (reason.contains(TopicConfig.MAX_MESSAGE_BYTES_CONFIG)) {
          throw new KafkaException(
              reason + "; lower elanus.kafka.maxRecordMb to the service's limit", e);
        }
        boolean tooFewBrokers = e.getCause() instanceof InvalidReplicationFactorException;
        if (!automatic || !tooFewBrokers || replicas == 1) {
          throw e;
        }
      }
    }
  }

  /// Describes a topic with `replicas`, or with the brokers' defaults if that is negative.
  static NewTopic newTopic(String topic, int replicas, Map<String, String> settings) {
    if (replicas < 0) {
      return new NewTopic(topic, Optional.of(1), Optional.empty()).configs(settings);
    }
    Map<String, String> all = new HashMap<>(settings);
    int minInSync = replicas < SAFE_REPLICAS ? 1 : SAFE_MIN_IN_SYNC;
    all.put(TopicConfig.MIN_IN_SYNC_REPLICAS_CONFIG, Integer.toString(minInSync));
    if (replicas == 1) {
      // No other copy would survive a power failure.
      all.put(TopicConfig.FLUSH_MESSAGES_INTERVAL_CONFIG, "1");
    }
    return new NewTopic(topic, /* numPartitions= */ 1, (short) replicas).configs(all);
  }

  /// Warns about weak durability, and raises the log topic's `max.message.bytes` to the configured
  /// value, because a record that Kafka rejects closes the log. A failure, such as a missing
  /// permission, is only logged.
  private void check(TopicDescription topic, Future<Map<ConfigResource, Config>> response)
      throws InterruptedException, TimeoutException {
    try {
      Config settings = await(response).values().iterator().next();
      warnIfWeak(topic.name(), topic.partitions().getFirst().replicas().size(), settings);
      raiseMaxMessageBytes(resource(topic.name()), settings);
    } catch (ExecutionException e) {
      log.atWarn()
          .addKeyValue("topic", topic.name())
          .setCause(e.getCause())
          .log("failed to check the topic's settings or to raise its message size limit");
    }
  }

  private void raiseMaxMessageBytes(ConfigResource topic, Config settings)
      throws InterruptedException, ExecutionException, TimeoutException {
    String key = TopicConfig.MAX_MESSAGE_BYTES_CONFIG;
    if (Integer.parseInt(value(settings, key, "0")) < config.maxMessageBytes()) {
      ConfigEntry required = new ConfigEntry(key, Integer.toString(config.maxMessageBytes()));
      AlterConfigOp raise = new AlterConfigOp(required, AlterConfigOp.OpType.SET);
      await(admin.incrementalAlterConfigs(Map.of(topic, List.of(raise))).all());
    }
  }

  /// Warns once per process, since all topics usually have the same settings.
  private void warnIfWeak(String topic, int replicas, Config settings) {
    String weakness = weakness(replicas, settings);
    if (weakness != null && warned.compareAndSet(false, true)) {
      log.atWarn()
          .addKeyValue("topic", topic)
          .log(
              "the loss of one Kafka broker can lose acknowledged writes or stop writes: {}; in"
                  + " production, give all WAL topics 3 replicas, min.insync.replicas=2 and no"
                  + " unclean leader election",
              weakness);
    }
  }

  /// Returns why a topic does not tolerate the loss of a broker, or null if it does.
  static @Nullable String weakness(int replicas, Config settings) {
    int minInSync = Integer.parseInt(value(settings, TopicConfig.MIN_IN_SYNC_REPLICAS_CONFIG, "1"));
    if (minInSync < SAFE_MIN_IN_SYNC || replicas <= minInSync) {
      return "the replication factor is " + replicas + " and min.insync.replicas is " + minInSync;
    }
    String unclean = value(settings, TopicConfig.UNCLEAN_LEADER_ELECTION_ENABLE_CONFIG, "false");
    return Boolean.parseBoolean(unclean) ? "unclean leader election is enabled" : null;
  }

  private static String value(Config settings, String key, String fallback) {
    ConfigEntry entry = settings.get(key);
    return entry == null || entry.value() == null ? fallback : entry.value();
  }

  private static ConfigResource resource(String topic) {
    return new ConfigResource(ConfigResource.Type.TOPIC, topic);
  }

  private <T> T await(Future<T> response)
      throws InterruptedException, ExecutionException, TimeoutException {
    return response.get(config.requestTimeout().toMillis(), TimeUnit.MILLISECONDS);
  }
}
