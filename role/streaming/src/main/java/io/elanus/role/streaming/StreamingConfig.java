package io.elanus.role.streaming;

import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Settings;
import io.elanus.role.streaming.flush.FlushConfig;
import io.elanus.role.streaming.pchannel.SequencerConfig;
import io.elanus.role.streaming.recovery.IdempotencyWindow;
import io.elanus.role.streaming.shard.SealConfig;
import io.elanus.role.streaming.tail.TailConfig;
import java.util.List;

/// The settings of a [StreamingNode], grouped by component.
public record StreamingConfig(
    SequencerConfig sequencer,
    SealConfig seal,
    TailConfig tail,
    FlushConfig flush,
    RecoveryConfig recovery,
    IdempotencyWindow.Config idempotency) {
  /// The setting records, used to generate the reference page and to detect unknown keys.
  public static final List<Class<? extends Record>> CONFIG_TYPES =
      List.of(
          SequencerConfig.class,
          SealConfig.class,
          TailConfig.class,
          FlushConfig.class,
          RecoveryConfig.class,
          IdempotencyWindow.Config.class);

  /// Parses the streaming settings. Throws PARAMETER_INVALID for an invalid value.
  public static StreamingConfig bind(Settings settings) {
    return new StreamingConfig(
        ConfigBinder.bind(SequencerConfig.class, settings),
        ConfigBinder.bind(SealConfig.class, settings),
        ConfigBinder.bind(TailConfig.class, settings),
        ConfigBinder.bind(FlushConfig.class, settings),
        ConfigBinder.bind(RecoveryConfig.class, settings),
        ConfigBinder.bind(IdempotencyWindow.Config.class, settings));
  }
}
