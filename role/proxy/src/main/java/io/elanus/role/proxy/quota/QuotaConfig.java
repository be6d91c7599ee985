package io.elanus.role.proxy.quota;

import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Key;
import io.elanus.base.config.Settings;
import java.time.Duration;
import java.util.List;
import java.util.Map;

/// The settings for quotas and rate limits. Keys follow Milvus's configuration.
public record QuotaConfig(
    Switches switches, Protection protection, DiskQuotas diskQuotas, RateTable rates) {
  /// All records that declare quota settings.
  public static final List<Class<? extends Record>> CONFIG_TYPES =
      List.of(
          Switches.class,
          Protection.class,
          DiskQuotas.class,
          DdlRates.class,
          IndexRates.class,
          FlushRates.class,
          CompactionRates.class,
          DatabaseRates.class,
          InsertRates.class,
          DeleteRates.class,
          ImportRates.class,
          SearchRates.class,
          QueryRates.class);

  /// The default configuration, in which quotas are disabled.
  public static final QuotaConfig DEFAULT = bind(Settings.EMPTY);

  /// Reads and validates the quota settings.
  public static QuotaConfig bind(Settings settings) {
    return new QuotaConfig(
        ConfigBinder.bind(Switches.class, settings),
        ConfigBinder.bind(Protection.class, settings),
        ConfigBinder.bind(DiskQuotas.class, settings),
        RateTable.bind(settings));
  }

  /// Returns a configuration in which no setting limits or denies a request.
  QuotaConfig withoutLimits() {
    QuotaConfig unlimited =
        bind(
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
              defaultValue = "false",
              doc = "Denies all DDL operations that have a rate limit setting.")
          boolean denyDdl,
      @Key(
              value = "quotaAndLimits.limitWriting.forceDeny",
              defaultValue = "false",
              doc = "Denies inserts, upserts, deletes and imports.")
          boolean denyWriting,
      @Key(
              value = "quotaAndLimits.limitReading.forceDeny",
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
              min = "-1",
              defaultValue = "-1",
              unit = "MB",
              doc = "Maximum size of all persisted segments; -1 for no limit.")
          double cluster,
      @Key(
              value = "quotaAndLimits.limitWriting.diskProtection.diskQuotaPerDB",
              min = "-1",
              defaultValue = "-1",
              unit = "MB",
              doc =
                  "Maximum persisted size per database; -1 for no limit. The database property"
                      + " database.diskQuota.mb overrides it.")
          double database,
      @Key(
              value = "quotaAndLimits.limitWriting.diskProtection.diskQuotaPerCollection",
              min = "-1",
              defaultValue = "-1",
              unit = "MB",
              doc =
                  "Maximum persisted size per collection; -1 for no limit. The collection"
                      + " property collection.diskProtection.diskQuota.mb overrides it.")
          double collection,
      @Key(
              value = "quotaAndLimits.limitWriting.diskProtection.diskQuotaPerPartition",
              min = "-1",
              defaultValue = "-1",
              unit = "MB",
              doc = "Maximum persisted size per partition; -1 for no limit.")
          double partition) {}

  /// Rate limits for collection and partition DDL.
  public record DdlRates(
      @Key(
              value = "quotaAndLimits.ddl.enabled",
              defaultValue = "false",
              doc = "Whether the collection and partition DDL rate limits are enforced.")
          boolean enabled,
      @Key(
              value = "quotaAndLimits.ddl.collectionRate",
              min = "-1",
              defaultValue = "-1",
              unit = "per s",
              doc =
                  "Maximum total rate of collection create, drop, load and release requests; -1"
                      + " for no limit.")
          double collections,
      @Key(
              value = "quotaAndLimits.ddl.db.collectionRate",
              min = "-1",
              defaultValue = "-1",
              unit = "per s",
              doc = "Maximum rate of collection DDL requests per database; -1 for no limit.")
          double collectionsPerDatabase,
      @Key(
              value = "quotaAndLimits.ddl.partitionRate",
              min = "-1",
              defaultValue = "-1",
              unit = "per s",
              doc =
                  "Maximum total rate of partition create, drop, load and release requests; -1"
                      + " for no limit.")
          double partitions,
      @Key(
              value = "quotaAndLimits.ddl.db.partitionRate",
              min = "-1",
              defaultValue = "-1",
              unit = "per s",
              doc = "Maximum rate of partition DDL requests per database; -1 for no limit.")
          double partitionsPerDatabase) {}

  /// Rate limits for creating and dropping indexes.
  public record IndexRates(
      @Key(
              value = "quotaAndLimits.indexRate.enabled",
              defaultValue = "false",
              doc = "Whether the index rate limits are enforced.")
          boolean enabled,
      @Key(
              value = "quotaAndLimits.indexRate.max",
              min = "-1",
              defaultValue = "-1",
              unit = "per s",
              doc = "Maximum total rate of index create and drop requests; -1 for no limit.")
          double cluster,
      @Key(
              value = "quotaAndLimits.indexRate.db.max",
              min = "-1",
              defaultValue = "-1",
              unit = "per s",
              doc = "Maximum rate of index create and drop requests per database; -1 for no limit.")
          double database) {}

  /// Rate limits for flushes.
  public record FlushRates(
      @Key(
              value = "quotaAndLimits.flushRate.enabled",
              defaultValue = "true",
              doc = "Whether the flush rate limits are enforced.")
          boolean enabled,
      @Key(
              value = "quotaAndLimits.flushRate.max",
              min = "-1",
              defaultValue = "-1",
              unit = "per s",
              doc = "Maximum total flush rate; -1 for no limit.")
          double cluster,
      @Key(
              value = "quotaAndLimits.flushRate.db.max",
              min = "-1",
              defaultValue = "-1",
              unit = "per s",
              doc = "Maximum flush rate per database; -1 for no limit.")
          double database,
      @Key(
              value = "quotaAndLimits.flushRate.collection.max",
              min = "-1",
              defaultValue = "0.1",
              unit = "per s",
              doc = "Maximum flush rate per collection; -1 for no limit.")
          double collection) {}

  /// Rate limits for manual compactions.
  public record CompactionRates(
      @Key(
              value = "quotaAndLimits.compactionRate.enabled",
              defaultValue = "false",
              doc = "Whether the manual compaction rate limits are enforced.")
          boolean enabled,
      @Key(
              value = "quotaAndLimits.compactionRate.max",
              min = "-1",
              defaultValue = "-1",
              unit = "per s",
              doc = "Maximum total rate of manual compactions; -1 for no limit.")
          double cluster,
      @Key(
              value = "quotaAndLimits.compactionRate.db.max",
              min = "-1",
              defaultValue = "-1",
              unit = "per s",
              doc = "Maximum rate of manual compactions per database; -1 for no limit.")
          double database) {}

  /// The rate limit for database DDL.
  public record DatabaseRates(
      @Key(
              value = "quotaAndLimits.dbRate.enabled",
              defaultValue = "false",
              doc = "Whether the database DDL rate limit is enforced.")
          boolean enabled,
      @Key(
              value = "quotaAndLimits.dbRate.max",
              min = "-1",
              defaultValue = "-1",
              unit = "per s",
              doc = "Maximum rate of database create, alter and drop requests; -1 for no limit.")
          double cluster) {}

  /// Rate limits for inserts and upserts, and the switch for all DML limits.
  public record InsertRates(
      @Key(
              value = "quotaAndLimits.dml.enabled",
              defaultValue = "false",
              doc = "Whether the insert, delete and import rate limits are enforced.")
          boolean enabled,
      @Key(
              value = "quotaAndLimits.dml.insertRate.max",
              min = "-1",
              defaultValue = "-1",
              unit = "MB/s",
              doc = "Maximum total insert and upsert throughput; -1 for no limit.")
          double cluster,
      @Key(
              value = "quotaAndLimits.dml.insertRate.db.max",
              min = "-1",
              defaultValue = "-1",
              unit = "MB/s",
              doc = "Maximum insert and upsert throughput per database; -1 for no limit.")
          double database,
      @Key(
              value = "quotaAndLimits.dml.insertRate.collection.max",
              min = "-1",
              defaultValue = "-1",
              unit = "MB/s",
              doc = "Maximum insert and upsert throughput per collection; -1 for no limit.")
          double collection,
      @Key(
              value = "quotaAndLimits.dml.insertRate.partition.max",
              min = "-1",
              defaultValue = "-1",
              unit = "MB/s",
              doc = "Maximum insert and upsert throughput per partition; -1 for no limit.")
          double partition) {}

  /// Rate limits for deletes, measured by the length of the filter.
  public record DeleteRates(
      @Key(
              value = "quotaAndLimits.dml.deleteRate.max",
              min = "-1",
              defaultValue = "-1",
              unit = "MB/s",
              doc = "Maximum total delete request throughput; -1 for no limit.")
          double cluster,
      @Key(
              value = "quotaAndLimits.dml.deleteRate.db.max",
              min = "-1",
              defaultValue = "-1",
              unit = "MB/s",
              doc = "Maximum delete request throughput per database; -1 for no limit.")
          double database,
      @Key(
              value = "quotaAndLimits.dml.deleteRate.collection.max",
              min = "-1",
              defaultValue = "-1",
              unit = "MB/s",
              doc = "Maximum delete request throughput per collection; -1 for no limit.")
          double collection,
      @Key(
              value = "quotaAndLimits.dml.deleteRate.partition.max",
              min = "-1",
              defaultValue = "-1",
              unit = "MB/s",
              doc = "Maximum delete request throughput per partition; -1 for no limit.")
          double partition) {}

  /// Rate limits for imports, measured by the length of the file paths.
  public record ImportRates(
      @Key(
              value = "quotaAndLimits.dml.bulkLoadRate.max",
              min = "-1",
              defaultValue = "-1",
              unit = "MB/s",
              doc =
                  "Maximum total import request rate; -1 for no limit. File contents are not counted.")
          double cluster,
      @Key(
              value = "quotaAndLimits.dml.bulkLoadRate.db.max",
              min = "-1",
              defaultValue = "-1",
              unit = "MB/s",
              doc =
                  "Maximum import request rate per database; -1 for no limit. File contents are"
                      + " not counted.")
          double database,
      @Key(
              value = "quotaAndLimits.dml.bulkLoadRate.collection.max",
              min = "-1",
              defaultValue = "-1",
              unit = "MB/s",
              doc =
                  "Maximum import request rate per collection; -1 for no limit. File contents"
                      + " are not counted.")
          double collection,
      @Key(
              value = "quotaAndLimits.dml.bulkLoadRate.partition.max",
              min = "-1",
              defaultValue = "-1",
              unit = "MB/s",
              doc =
                  "Maximum import request rate per partition; -1 for no limit. File contents"
                      + " are not counted.")
          double partition) {}

  /// Rate limits for searches, and the switch for all DQL limits.
  public record SearchRates(
      @Key(
              value = "quotaAndLimits.dql.enabled",
              defaultValue = "false",
              doc = "Whether the search and query rate limits are enforced.")
          boolean enabled,
      @Key(
              value = "quotaAndLimits.dql.searchRate.max",
              min = "-1",
              defaultValue = "-1",
              unit = "per s",
              doc = "Maximum total search rate, in query vectors; -1 for no limit.")
          double cluster,
      @Key(
              value = "quotaAndLimits.dql.searchRate.db.max",
              min = "-1",
              defaultValue = "-1",
              unit = "per s",
              doc = "Maximum search rate per database, in query vectors; -1 for no limit.")
          double database,
      @Key(
              value = "quotaAndLimits.dql.searchRate.collection.max",
              min = "-1",
              defaultValue = "-1",
              unit = "per s",
              doc = "Maximum search rate per collection, in query vectors; -1 for no limit.")
          double collection,
      @Key(
              value = "quotaAndLimits.dql.searchRate.partition.max",
              min = "-1",
              defaultValue = "-1",
              unit = "per s",
              doc = "Maximum search rate per partition, in query vectors; -1 for no limit.")
          double partition) {}

  /// Rate limits for queries.
  public record QueryRates(
      @Key(
              value = "quotaAndLimits.dql.queryRate.max",
              min = "-1",
              defaultValue = "-1",
              unit = "per s",
              doc = "Maximum total query rate; -1 for no limit.")
          double cluster,
      @Key(
              value = "quotaAndLimits.dql.queryRate.db.max",
              min = "-1",
              defaultValue = "-1",
              unit = "per s",
              doc = "Maximum query rate per database; -1 for no limit.")
          double database,
      @Key(
              value = "quotaAndLimits.dql.queryRate.collection.max",
              min = "-1",
              defaultValue = "-1",
              unit = "per s",
              doc = "Maximum query rate per collection; -1 for no limit.")
          double collection,
      @Key(
              value = "quotaAndLimits.dql.queryRate.partition.max",
              min = "-1",
              defaultValue = "-1",
              unit = "per s",
              doc = "Maximum query rate per partition; -1 for no limit.")
          double partition) {}
}
