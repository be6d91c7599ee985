package io.elanus.role.streaming;

import io.elanus.base.config.Key;
import java.time.Duration;

/// Settings for the recovery checkpoints of a PChannel.
public record RecoveryConfig(
    // Interval at which a PChannel's state is persisted, if it changed, and its WAL is truncated.
    @Key(
            value = "streaming.walRecovery.persistInterval",
            unit = "s",
            defaultValue = "10s",
            doc = Key.INTERNAL)
        Duration persistInterval) {}
