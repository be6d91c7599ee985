package io.elanus.role.streaming.flush;

import io.elanus.base.config.Key;
import java.time.Duration;

/// Thresholds, intervals and timeouts of the [Flusher].
///
/// @param sealSizeMb the size of a full segment, from which the bounds of a replay are derived
public record FlushConfig(
    // Number of buffered deletes at which a shard flushes them to a delta log.
    @Key(
            value = "streaming.flush.l0.maxRowNum",
            defaultValue = "500000",
            unit = "rows",
            doc = Key.INTERNAL)
        int deltaMaxRows,
    // Size of buffered deletes at which a shard flushes them to a delta log.
    @Key(
            value = "dataNode.segment.deleteBufBytes",
            defaultValue = "16777216",
            unit = "bytes",
            doc = Key.INTERNAL)
        long deltaMaxBytes,
    // Age of the oldest buffered delete at which a shard flushes its deletes to a delta log.
    @Key(
            value = "streaming.flush.l0.maxLifetime",
            unit = "s",
            defaultValue = "10m",
            doc = Key.INTERNAL)
        Duration deltaMaxAge,
    // Interval at which shard checkpoints are reported if they advanced without a flush.
    @Key(
            value = "dataNode.channel.updateChannelCheckpointInterval",
            defaultValue = "60",
            unit = "s",
            doc = Key.INTERNAL)
        Duration checkpointInterval,
    @Key(
            value = "elanus.idle.timeout",
            unit = "s",
            min = "0",
            defaultValue = "5m",
            doc = "A shard without writes for this time is flushed.")
        Duration idleTimeout,
    @Key(value = "elanus.streaming.sealSizeMb", defaultValue = "64", doc = Key.INTERNAL)
        long sealSizeMb) {}
