package io.elanus.role.coord.replication;

import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Key;
import java.time.Duration;

/// Settings of the replication links of a primary.
public record ReplicationConfig(
    @Key(
            value = "elanus.replication.maxRetainedSize",
            defaultValue = "16384",
            unit = "MB",
            doc =
                "Maximum size of the WAL that a primary retains for one secondary. A secondary that falls further behind needs a resync.")
        long maxRetainedMb,
    @Key(
            value = "elanus.replication.linger",
            defaultValue = "100",
            min = "1",
            max = "10000",
            unit = "ms",
            doc =
                "Time for which a link collects the writes of a busy channel into one batch. A write to an idle channel is sent at once. Lower values reduce the lag and use more CPU.")
        Duration linger) {
  public static final ReplicationConfig DEFAULT = ConfigBinder.defaults(ReplicationConfig.class);
}
