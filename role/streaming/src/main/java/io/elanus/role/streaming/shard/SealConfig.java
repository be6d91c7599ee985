package io.elanus.role.streaming.shard;

import io.elanus.base.config.Key;
import java.time.Duration;

/// The thresholds at which growing segments are sealed automatically.
///
/// @param sealSizeMb the size at which a segment is sealed, unless the memory budget is small
/// @param maxReplayMb the data inserted into a PChannel after a segment's creation at which it is
///   sealed, which bounds WAL replay
public record SealConfig(
    @Key(
            value = "dataCoord.segment.maxSize",
            defaultValue = "1024",
            unit = "MB",
            doc = "Growing segments are sealed at this size or at 64 MB, whichever is smaller.")
        long maxSizeMb,
    @Key(value = "elanus.streaming.sealSizeMb", defaultValue = "64", doc = Key.INTERNAL)
        long sealSizeMb,
    // Time without inserts after which a sufficiently large growing segment is sealed.
    @Key(
            value = "dataCoord.segment.maxIdleTime",
            defaultValue = "600",
            unit = "s",
            doc = Key.INTERNAL)
        Duration maxIdleTime,
    // Minimum size for a growing segment to be sealed when idle.
    @Key(
            value = "dataCoord.segment.minSizeFromIdleToSealed",
            min = "0",
            defaultValue = "16",
            unit = "MB",
            doc = Key.INTERNAL)
        long minIdleSizeMb,
    // Age at which a growing segment is sealed.
    @Key(
            value = "dataCoord.segment.maxLife",
            defaultValue = "86400",
            unit = "s",
            doc = Key.INTERNAL)
        Duration maxLife,
    // Total size of a shard's growing segments at which the largest one is sealed.
    @Key(
            value = "dataCoord.sealPolicy.channel.growingSegmentsMemSize",
            defaultValue = "4096",
            unit = "MB",
            doc = Key.INTERNAL)
        long shardGrowingMb,
    @Key(value = "elanus.streaming.maxReplayMb", defaultValue = "2048", doc = Key.INTERNAL)
        long maxReplayMb,
    @Key(
            value = "elanus.idle.timeout",
            unit = "s",
            min = "0",
            defaultValue = "5m",
            doc = "A shard without writes for this time is flushed.")
        Duration idleTimeout) {

  public long maxSizeBytes() {
    return Math.min(maxSizeMb, sealSizeMb) << 20;
  }

  public long minIdleSizeBytes() {
    return minIdleSizeMb << 20;
  }

  public long shardGrowingBytes() {
    return shardGrowingMb << 20;
  }

  public long maxReplayBytes() {
    return maxReplayMb << 20;
  }
}
