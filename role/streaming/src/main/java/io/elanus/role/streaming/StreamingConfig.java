package io.elanus.role.streaming;

import io.elanus.role.streaming.flush.FlushConfig;
import io.elanus.role.streaming.pchannel.SequencerConfig;
import io.elanus.role.streaming.recovery.IdempotencyWindow;
import io.elanus.role.streaming.shard.SealConfig;
import io.elanus.role.streaming.tail.TailConfig;

/// The settings of a [StreamingNode], grouped by component.
public record StreamingConfig(
    SequencerConfig sequencer,
    SealConfig seal,
    TailConfig tail,
    FlushConfig flush,
    RecoveryConfig recovery,
    IdempotencyWindow.Config idempotency) {}
