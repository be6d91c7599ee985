package io.elanus.role.coord.imports;

import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Key;
import io.elanus.role.coord.context.CoordConfig;
import java.time.Duration;

/// Settings of import jobs.
public record ImportConfig(
    @Key(
            value = "dataCoord.import.maxImportFileNumPerReq",
            defaultValue = "1024",
            doc = "Maximum number of files in one import request.")
        int maxFiles,
    @Key(
            value = "dataCoord.import.maxImportJobNum",
            defaultValue = "1024",
            doc = "Maximum number of unfinished import jobs.")
        int maxJobs,
    @Key(
            value = "dataCoord.import.taskRetention",
            min = "0",
            defaultValue = "10800",
            unit = "s",
            doc =
                "Retention time of finished import jobs. Jobs are always kept at least one"
                    + " hour longer than idempotency keys"
                    + " (streaming.walBroadcaster.tombstone.maxLifetime).")
        Duration retention) {
  public static final ImportConfig DEFAULT = ConfigBinder.defaults(ImportConfig.class);

  private static final Duration MARGIN = Duration.ofHours(1);

  /// Returns the retention time, extended if necessary so that a finished job outlives every
  /// tombstone that can return its id to a retry (rule B-25). This holds across a restart, which
  /// resets the tombstone's age before the job's.
  Duration effectiveRetention(CoordConfig.Broadcasts broadcasts) {
    Duration tombstones =
        broadcasts.tombstoneMaxLifetime().plus(broadcasts.tombstoneCheckInterval()).plus(MARGIN);
    return retention.compareTo(tombstones) > 0 ? retention : tombstones;
  }
}
