package io.elanus.dist;

import io.elanus.base.config.Key;
import io.elanus.base.config.Settings;
import java.util.Set;

/// Selects the object store and the WAL backend of a cluster.
record ClusterStorageConfig(
    @Key(
            value = "common.storageType",
            defaultValue = "remote",
            doc =
                "Object store of a cluster: `remote` or `minio` for S3, or `local` for a"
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
            doc = "WAL backend of a cluster. `default` means `kafka`, the only supported backend.")
        String walType) {
  private static final Set<String> REMOTE_TYPES = Set.of("remote", "minio");
  private static final Set<String> WAL_TYPES = Set.of("default", "kafka");

  ClusterStorageConfig {
    if (!REMOTE_TYPES.contains(storageType) && !storageType.equals("local")) {
      throw Settings.invalid("common.storageType", "remote, minio or local", storageType);
    }
    if (!WAL_TYPES.contains(walType)) {
      throw Settings.invalid("mq.type", "kafka or default", walType);
    }
  }

  boolean isRemote() {
    return REMOTE_TYPES.contains(storageType);
  }
}
