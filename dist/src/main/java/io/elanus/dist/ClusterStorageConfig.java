package io.elanus.dist;

import io.elanus.base.config.Key;
import io.elanus.base.config.Settings;
import java.util.Map;
import java.util.Objects;
import java.util.Set;

/// Selects the object store and the WAL backend of a cluster.
record ClusterStorageConfig(
    @Key(
            value = "common.storageType",
            defaultValue = "remote",
            doc =
                "Object store of a cluster: `remote` or `minio` for a bucket, or `local` for a"
                    + " directory shared by all processes.")
        String storageType,
    @Key(
            value = "localStorage.path",
            defaultValue = "./elanus-files",
            doc =
                "Local directory of a cluster process, for temporary files, the block cache and the"
                    + " `local` object store.")
        String localPath,
    @Key(
            value = "mq.type",
            defaultValue = "default",
            doc =
                "WAL backend of a cluster: `kafka`, or `object` or `woodpecker` for the object store."
                    + " `default` means `object` for `elanus node` without `kafka.brokerList`, and otherwise `kafka`.")
        String walType) {
  private static final Set<String> REMOTE_TYPES = Set.of("remote", "minio");
  private static final Set<String> KAFKA_TYPES = Set.of("default", "kafka");
  private static final Set<String> OBJECT_TYPES = Set.of("object", "woodpecker");

  ClusterStorageConfig {
    if (!REMOTE_TYPES.contains(storageType) && !storageType.equals("local")) {
      throw Settings.invalid("common.storageType", "remote, minio or local", storageType);
    }
    if (!KAFKA_TYPES.contains(walType) && !OBJECT_TYPES.contains(walType)) {
      throw Settings.invalid("mq.type", "kafka, object, woodpecker or default", walType);
    }
  }

  /// Returns `settings` with the WAL that `elanus node` has by default.
  static Settings withNodeDefaults(Settings settings) {
    boolean isChosen =
        settings.get("kafka.brokerList") != null
            || !Objects.requireNonNullElse(settings.get("mq.type"), "default").equals("default");
    return isChosen ? settings : settings.with(Map.of("mq.type", "object"));
  }

  boolean usesKafka() {
    return KAFKA_TYPES.contains(walType);
  }

  boolean isRemote() {
    return REMOTE_TYPES.contains(storageType);
  }
}
