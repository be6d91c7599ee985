package io.elanus.role.streaming.pchannel;

import io.elanus.base.config.Key;
import java.time.Duration;

/// Limits and intervals of a [PChannelSequencer].
public record SequencerConfig(
    @Key(
            value = "proxy.timeTickInterval",
            defaultValue = "200",
            unit = "ms",
            doc = "Interval at which time ticks are published to readers that do not request one.")
        Duration tickInterval,
    @Key(
            value = "elanus.streaming.maxQueuedAppends",
            defaultValue = "16384",
            doc =
                "Maximum number of queued and in-flight appends per PChannel. Further appends"
                    + " are rejected.")
        int maxQueuedAppends,
    @Key(
            value = "elanus.streaming.maxBatchMb",
            max = "1024",
            defaultValue = "16",
            unit = "MB",
            doc = "Size at which a WAL batch is closed. Its last request may exceed the limit.")
        int maxBatchMb,
    @Key(
            value = "elanus.streaming.maxInFlightBatches",
            defaultValue = "8",
            doc = "Maximum number of unacknowledged WAL batches per PChannel.")
        int maxInFlightBatches,
    @Key(
            value = "elanus.streaming.sealCheckInterval",
            unit = "s",
            defaultValue = "10s",
            doc = "Interval at which growing segments are checked for age and idle time.")
        Duration sealCheckInterval,
    @Key(
            value = "elanus.streaming.tsoTimeout",
            unit = "s",
            defaultValue = "5s",
            doc = "Timeout for allocating the timestamps of a WAL batch.")
        Duration tsoTimeout) {

  public long maxBatchBytes() {
    return (long) maxBatchMb << 20;
  }
}
