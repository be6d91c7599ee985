package io.elanus.role.proxy.quota;

import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Key;
import io.elanus.base.config.Settings;
import java.time.Duration;
import java.util.Map;

/// The settings for quotas and rate limits. Keys follow Milvus's configuration.
public record QuotaConfig(
    Switches switches, Protection protection, DiskQuotas diskQuotas, RateTable rates) {
  /// Returns a configuration in which no setting limits or denies a request.
  QuotaConfig withoutLimits() {
    QuotaConfig unlimited =
        ConfigBinder.bind(
            QuotaConfig.class,
            Settings.of(
                Map.of(
                    "quotaAndLimits.flushRate.enabled", "false",
                    "quotaAndLimits.limitWriting.memProtection.enabled", "false")));
    return new QuotaConfig(
        new Switches(
            /* enabled= */ false,
            switches.interval,
            /* denyDdl= */ false,
            /* denyWriting= */ false,
            /* denyReading= */ false),
        unlimited.protection,
        unlimited.diskQuotas,
        unlimited.rates);
  }

  /// The master switch and the force-deny switches.
  public record Switches(
      @Key(
              value = "quotaAndLimits.enabled",
              empty = Key.Empty.REJECTED,
              defaultValue = "false",
              doc =
                  "Whether the settings for rate limits, force-deny switches and memory and disk"
                      + " protection are enforced. Database and collection properties always are.")
          boolean enabled,
      @Key(
              value = "quotaAndLimits.quotaCenterCollectInterval",
              defaultValue = "3",
              unit = "s",
              doc = "Interval at which storage and memory usage are sampled.")
          Duration interval,
      @Key(
              value = "quotaAndLimits.forceDenyAllDDL",
              empty = Key.Empty.REJECTED,
              defaultValue = "false",
              doc = "Denies all DDL operations that have a rate limit setting.")
          boolean denyDdl,
      @Key(
              value = "quotaAndLimits.limitWriting.forceDeny",
              empty = Key.Empty.REJECTED,
              defaultValue = "false",
              doc = "Denies inserts, upserts, deletes and imports.")
          boolean denyWriting,
      @Key(
              value = "quotaAndLimits.limitReading.forceDeny",
              empty = Key.Empty.REJECTED,
              defaultValue = "false",
              doc = "Denies searches and queries.")
          boolean denyReading) {}

  /// Memory and disk protection for writes.
  public record Protection(
      @Key(
              value = "quotaAndLimits.limitWriting.memProtection.enabled",
              defaultValue = "true",
              doc = "Whether writes are throttled and then denied as memory usage rises.")
          boolean memory,
      @Key(
              value = "quotaAndLimits.limitWriting.memProtection.queryNodeMemoryLowWaterLevel",
              max = "1",
              defaultValue = "0.85",
              doc = "Memory usage ratio above which per-collection write rates are reduced.")
          double memoryLow,
      @Key(
              value = "quotaAndLimits.limitWriting.memProtection.queryNodeMemoryHighWaterLevel",
              max = "1",
              defaultValue = "0.95",
              doc = "Memory usage ratio at which writes are denied.")
          double memoryHigh,
      @Key(
              value = "quotaAndLimits.limitWriting.diskProtection.enabled",
              defaultValue = "true",
              doc =
                  "Whether inserts and imports are denied once persisted segments reach a disk quota.")
          boolean disk) {}

  /// Limits on the size of persisted segments.
  public record DiskQuotas(
      @Key(
              value = "quotaAndLimits.limitWriting.diskProtection.diskQuota",
              empty = Key.Empty.REJECTED,
              min = "-1",
              defaultValue = "-1",
              unit = "MB",
              doc = "Maximum size of all persisted segments; -1 for no limit.")
          double cluster,
      @Key(
              value = "quotaAndLimits.limitWriting.diskProtection.diskQuotaPerDB",
              empty = Key.Empty.REJECTED,
              min = "-1",
              defaultValue = "-1",
              unit = "MB",
              doc =
                  "Maximum persisted size per database; -1 for no limit. The database property"
                      + " database.diskQuota.mb overrides it.")
          double database,
      @Key(
              value = "quotaAndLimits.limitWriting.diskProtection.diskQuotaPerCollection",
              empty = Key.Empty.REJECTED,
              min = "-1",
              defaultValue = "-1",
              unit = "MB",
              doc =
                  "Maximum persisted size per collection; -1 for no limit. The collection"
                      + " property collection.diskProtection.diskQuota.mb overrides it.")
          double collection,
      @Key(
              value = "quotaAndLimits.limitWriting.diskProtection.diskQuotaPerPartition",
              empty = Key.Empty.REJECTED,
              min = "-1",
              defaultValue = "-1",
              unit = "MB",
              doc = "Maximum persisted size per partition; -1 for no limit.")
          double partition) {}
}
