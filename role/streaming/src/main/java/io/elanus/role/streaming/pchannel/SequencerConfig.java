package io.elanus.role.streaming.pchannel;

import io.elanus.base.config.Key;
import java.time.Duration;

/// Limits and intervals of a [PChannelSequencer].
///
/// @param maxQueuedAppends the number of queued and in-flight appends beyond which further ones are
///   rejected
/// @param sealCheckInterval how often growing segments are checked for age and idle time
public record SequencerConfig(
    // Interval at which time ticks are published to readers that do not request one.
    @Key(value = "proxy.timeTickInterval", defaultValue = "200", unit = "ms", doc = Key.INTERNAL)
        Duration tickInterval,
    @Key(value = "elanus.streaming.maxQueuedAppends", defaultValue = "16384", doc = Key.INTERNAL)
        int maxQueuedAppends,
    @Key(
            value = "elanus.streaming.sealCheckInterval",
            unit = "s",
            defaultValue = "10s",
            doc = Key.INTERNAL)
        Duration sealCheckInterval) {}
