package io.elanus.role.coord.imports;

import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Key;
import io.elanus.role.coord.context.CoordConfig;
import java.time.Duration;

/// Settings of import jobs.
///
/// Immutable.
public record ImportConfig(
    @Key(
            value = "dataCoord.import.maxImportFileNumPerReq",
            defaultValue = "1024",
            doc = "Files of one import at most.")
        int maxFiles,
    @Key(
            value = "dataCoord.import.maxImportJobNum",
            defaultValue = "1024",
            doc = "Import jobs that are not finished at most.")
        int maxJobs,
    @Key(
            value = "dataCoord.import.taskRetention",
            min = "0",
            defaultValue = "10800",
            unit = "s",
            doc =
                "How long finished import jobs are remembered; never less than idempotency keys are"
                    + " (streaming.walBroadcaster.tombstone.maxLifetime) and an hour.")
        Duration retention) {
  public static final ImportConfig DEFAULT = ConfigBinder.defaults(ImportConfig.class);

  private static final Duration MARGIN = Duration.ofHours(1);

  /// How long a finished job is kept, so that it outlives each tombstone that answers a retry with
  /// its id (rule B-25). Both ages start anew with a restart, the tombstones' first.
  Duration effectiveRetention(CoordConfig.Broadcasts broadcasts) {
    Duration tombstones =
        broadcasts.tombstoneMaxLifetime().plus(broadcasts.tombstoneCheckInterval()).plus(MARGIN);
    return retention.compareTo(tombstones) > 0 ? retention : tombstones;
  }
}
