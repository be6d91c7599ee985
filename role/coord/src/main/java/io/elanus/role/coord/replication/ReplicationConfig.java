package io.elanus.role.coord.replication;

import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Key;
import io.elanus.role.coord.context.ProtectionConfig;

/// Settings of the replication links of a primary, and of restores.
public record ReplicationConfig(
    @Key(
            value = "elanus.replication.maxRetainedSize",
            defaultValue = "16384",
            unit = "MB",
            doc =
                "Maximum size of the WAL that a primary retains for one secondary. A secondary that falls further behind needs a resync.")
        long maxRetainedMb,
    ProtectionConfig protection) {
  public static final ReplicationConfig DEFAULT = ConfigBinder.defaults(ReplicationConfig.class);
}
