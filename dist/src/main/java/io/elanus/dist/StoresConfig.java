package io.elanus.dist;

import io.elanus.base.config.Key;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import java.util.Set;

/// Which services a cluster's processes store in.
///
/// Immutable.
record StoresConfig(
    @Key(
            value = "common.storageType",
            defaultValue = "remote",
            doc =
                "Where a cluster's objects are: `remote` (S3, also spelled `minio`), or `local`, a"
                    + " folder that all its processes share.")
        String storageType,
    @Key(
            value = "localStorage.path",
            defaultValue = "./elanus-files",
            doc =
                "Folder of a cluster's process: its objects when `common.storageType` is `local`, else"
                    + " temporary files.")
        String localPath,
    @Key(
            value = "mq.type",
            defaultValue = "default",
            doc = "Log of a cluster: `kafka`, which is the default.")
        String logType) {
  private static final Set<String> REMOTE = Set.of("remote", "minio");
  private static final Set<String> LOGS = Set.of("default", "kafka");

  StoresConfig {
    if (!REMOTE.contains(storageType) && !storageType.equals("local")) {
      throw invalidSetting("common.storageType", "remote, minio or local", storageType);
    }
    if (!LOGS.contains(logType)) {
      throw invalidSetting("mq.type", "kafka or default", logType);
    }
  }

  private static DbException invalidSetting(String key, String expected, String actual) {
    return DbException.described(
        ErrorCode.PARAMETER_INVALID,
        "setting " + key + ": expected " + expected + ", got '" + actual + "'");
  }

  boolean isRemote() {
    return REMOTE.contains(storageType);
  }
}
