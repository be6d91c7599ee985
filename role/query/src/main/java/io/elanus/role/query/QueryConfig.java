package io.elanus.role.query;

import io.elanus.base.config.Key;
import java.time.Duration;

/// Settings of delegators and QueryNodes.
public record QueryConfig(
    @Key(
            value = "queryNode.maxTimestampLag",
            min = "0",
            defaultValue = "86400",
            unit = "s",
            aliases = {"queryNode.scheduler.maxTimestampLag"},
            doc =
                "Maximum time by which a guarantee timestamp may be ahead of a shard's"
                    + " ServiceTime. Reads beyond it are rejected immediately.")
        Duration maxTimestampLag,
    // Maximum number of reads per shard that wait for their guarantee timestamp.
    @Key(
            value = "queryNode.scheduler.unsolvedQueueSize",
            defaultValue = "10240",
            unit = "reads",
            doc = Key.INTERNAL)
        int waitingReads) {}
