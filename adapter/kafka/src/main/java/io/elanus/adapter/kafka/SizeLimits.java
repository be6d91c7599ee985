package io.elanus.adapter.kafka;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.Config;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.DescribeClusterOptions;
import org.apache.kafka.clients.admin.DescribeConfigsOptions;
import org.apache.kafka.common.KafkaFuture;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.config.TopicConfig;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Finds out how large the requests and records are that Kafka accepts. Exceeding either limit
/// closes the log, and a broker drops an oversized request without a response, so the producer
/// retries it until it times out.
///
/// Thread-safe. The lookups block.
final class SizeLimits {
  private static final Logger log = LoggerFactory.getLogger(SizeLimits.class);
  private static final int TIMEOUT_MS = 5_000;

  /// Room for the headers of a produce request, which the producer does not count.
  private static final int REQUEST_OVERHEAD_BYTES = 64 << 10;

  private final KafkaConfig config;

  /// By topic, the record limit that follows from the records that it has refused.
  private final Map<String, Integer> learned = new ConcurrentHashMap<>();

  /// 0 until the brokers have been asked.
  @GuardedBy("this")
  private int requestBytes;

  SizeLimits(KafkaConfig config) {
    this.config = config;
  }

  /// Returns the producer's `max.request.size`. A request combines the records of several logs.
  synchronized int maxRequestBytes(Admin admin) {
    if (requestBytes == 0) {
      OptionalInt limit = lowest(admin, brokers(admin), List.of("socket.request.max.bytes"));
      if (limit.isEmpty()) {
        log.atWarn()
            .log(
                "cannot read the brokers' socket.request.max.bytes, which must exceed"
                    + " elanus.kafka.maxRecordMb");
      }
      int bytes = limit.orElse(Integer.MAX_VALUE);
      requestBytes =
          Math.min(config.maxMessageBytes(), Math.max(bytes / 2, bytes - REQUEST_OVERHEAD_BYTES));
    }
    return requestBytes;
  }

  /// Returns the size of the largest record value that can be sent to `topic`.
  int maxRecordBytes(Admin admin, String topic) {
    OptionalInt limit =
        lowest(
            admin,
            List.of(new ConfigResource(ConfigResource.Type.TOPIC, topic)),
            List.of(TopicConfig.MAX_MESSAGE_BYTES_CONFIG, TopicConfig.SEGMENT_BYTES_CONFIG));
    int topicBytes = limit.orElse(learned.getOrDefault(topic, Integer.MAX_VALUE));
    return Math.min(maxRequestBytes(admin), topicBytes) - KafkaConfig.RECORD_OVERHEAD_BYTES;
  }

  /// Records that `topic` has refused a record of `bytes`. If its settings cannot be read, the
  /// limit is half of that when the log is next opened.
  void onRefused(String topic, int bytes) {
    learned.merge(topic, bytes / 2 + KafkaConfig.RECORD_OVERHEAD_BYTES, Math::min);
  }

  private static List<ConfigResource> brokers(Admin admin) {
    var options = new DescribeClusterOptions().timeoutMs(TIMEOUT_MS);
    var nodes = getOrNull(admin.describeCluster(options).nodes());
    return nodes == null
        ? List.of()
        : nodes.stream()
            .map(node -> new ConfigResource(ConfigResource.Type.BROKER, node.idString()))
            .toList();
  }

  /// Returns the lowest value of `keys` among the resources that can be described.
  private static OptionalInt lowest(
      Admin admin, List<ConfigResource> resources, List<String> keys) {
    var options = new DescribeConfigsOptions().timeoutMs(TIMEOUT_MS);
    return admin.describeConfigs(resources, options).values().values().stream()
        .mapMultiToInt((response, values) -> {
          Config settings = getOrNull(response);
          for (String key : keys) {
            ConfigEntry entry = settings == null ? null : settings.get(key);
            if (entry != null && entry.value() != null) {
              values.accept(Integer.parseInt(entry.value()));
            }
          }
        })
        .min();
  }

  /// Returns null if the request fails, for example for lack of a permission.
  private static <T> @Nullable T getOrNull(KafkaFuture<T> response) {
    return response.toCompletionStage().toCompletableFuture().exceptionally(_ -> null).join();
  }
}
