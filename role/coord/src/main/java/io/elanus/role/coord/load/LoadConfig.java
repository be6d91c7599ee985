package io.elanus.role.coord.load;

import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Key;
import java.time.Duration;

/// Settings of collection loading in the coordinator.
public record LoadConfig(
    @Key(
            value = "queryCoord.segmentTaskTimeout",
            unit = "ms",
            defaultValue = "2m",
            doc =
                "Timeout for loading one segment, or each GB of a larger one, after which the load"
                    + " is retried. A move outside a drain waits half as long for the new node to warm"
                    + " its cache.")
        Duration segmentTimeout,
    // Timeout for watching a shard or updating its view, after which the call is retried.
    @Key(
            value = "queryCoord.channelTaskTimeout",
            unit = "ms",
            defaultValue = "60s",
            doc = Key.INTERNAL)
        Duration channelTimeout,
    // Interval between checks of resource groups and of the segment balance.
    @Key(value = "queryCoord.checkInterval", unit = "ms", defaultValue = "1s", doc = Key.INTERNAL)
        Duration checkInterval,
    @Key(
            value = "queryCoord.autoBalance",
            defaultValue = "true",
            doc =
                "Whether segments move between the QueryNodes of a replica to even out their load.")
        boolean autoBalance,
    @Key(
            value = "elanus.idle.timeout",
            unit = "s",
            min = "0",
            defaultValue = "5m",
            doc =
                "Time without reads and writes after which a loaded collection is closed. Its next read"
                    + " reopens it. 0 keeps all collections open.")
        Duration idleTimeout,
    @Key(
            value = "elanus.idle.maxCollectionMb",
            unit = "MB",
            defaultValue = "256",
            doc = "Size of a collection's flushed segments above which it stays open while idle.")
        long maxIdleMb,
    // With more loaded collections than this, a starting coordinator leaves those that may be
    // closed to be opened by their first read.
    @Key(value = "elanus.idle.maxOpenedAtStart", min = "0", defaultValue = "32", doc = Key.INTERNAL)
        int maxOpenedAtStart,
    @Key(
            value = "elanus.queryCoord.smallCollectionMb",
            min = "0",
            defaultValue = "256",
            doc = Key.INTERNAL)
        long smallCollectionMb) {
  public static final LoadConfig DEFAULT = ConfigBinder.defaults(LoadConfig.class);
}
