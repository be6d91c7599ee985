package io.elanus.role.proxy.quota;

import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Key;
import io.elanus.base.config.Settings;
import java.time.Duration;
import java.util.List;

/// Settings of quotas, under Milvus' documented names.
///
/// Immutable.
public record QuotaConfig(
    Switches switches, Protection protection, DiskQuotas diskQuotas, RateTable rates) {
  public static final List<Class<? extends Record>> RECORDS =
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

  public static final QuotaConfig DEFAULT = bind(Settings.EMPTY);

  public static QuotaConfig bind(Settings settings) {
    return new QuotaConfig(
        ConfigBinder.bind(Switches.class, settings),
        ConfigBinder.bind(Protection.class, settings),
        ConfigBinder.bind(DiskQuotas.class, settings),
        RateTable.bind(settings));
  }

  /// Whether quotas are in force, and what they deny altogether.
  public record Switches(
      @Key(
              value = "quotaAndLimits.enabled",
              defaultValue = "false",
              doc = "Whether requests are held to the quotas below.")
          boolean enabled,
      @Key(
              value = "quotaAndLimits.quotaCenterCollectInterval",
              defaultValue = "3",
              unit = "s",
              doc = "How often sizes, memory and properties of databases are looked at.")
          Duration interval,
      @Key(
              value = "quotaAndLimits.forceDenyAllDDL",
              defaultValue = "false",
              doc = "Denies every DDL that has a quota.")
          boolean denyDdl,
      @Key(
              value = "quotaAndLimits.limitWriting.forceDeny",
              defaultValue = "false",
              doc = "Denies inserts, deletes and imports.")
          boolean denyWriting,
      @Key(
              value = "quotaAndLimits.limitReading.forceDeny",
              defaultValue = "false",
              doc = "Denies searches and queries.")
          boolean denyReading) {}

  /// Memory and disk from which on writes are denied.
  public record Protection(
      @Key(
              value = "quotaAndLimits.limitWriting.memProtection.enabled",
              defaultValue = "true",
              doc = "Whether writes are slowed down and denied when memory is short.")
          boolean memory,
      @Key(
              value = "quotaAndLimits.limitWriting.memProtection.queryNodeMemoryLowWaterLevel",
              max = "1",
              defaultValue = "0.85",
              doc = "Share of the memory from which on writes are slowed down.")
          double memoryLow,
      @Key(
              value = "quotaAndLimits.limitWriting.memProtection.queryNodeMemoryHighWaterLevel",
              max = "1",
              defaultValue = "0.95",
              doc = "Share of the memory from which on writes are denied.")
          double memoryHigh,
      @Key(
              value = "quotaAndLimits.limitWriting.diskProtection.enabled",
              defaultValue = "true",
              doc =
                  "Whether inserts and imports are denied when stored segments are larger than the quotas.")
          boolean disk) {}

  /// Bytes of stored segments at most.
  public record DiskQuotas(
      @Key(
              value = "quotaAndLimits.limitWriting.diskProtection.diskQuota",
              min = "-1",
              defaultValue = "-1",
              unit = "MB",
              doc = "Stored in the cluster at most; -1 for no limit.")
          double cluster,
      @Key(
              value = "quotaAndLimits.limitWriting.diskProtection.diskQuotaPerDB",
              min = "-1",
              defaultValue = "-1",
              unit = "MB",
              doc =
                  "Stored in one database at most, where its property database.diskQuota.mb says nothing; -1 for no limit.")
          double database,
      @Key(
              value = "quotaAndLimits.limitWriting.diskProtection.diskQuotaPerCollection",
              min = "-1",
              defaultValue = "-1",
              unit = "MB",
              doc =
                  "Stored in one collection at most, where its property collection.diskProtection.diskQuota.mb says nothing; -1 for no limit.")
          double collection,
      @Key(
              value = "quotaAndLimits.limitWriting.diskProtection.diskQuotaPerPartition",
              min = "-1",
              defaultValue = "-1",
              unit = "MB",
              doc = "Stored in one partition at most; -1 for no limit.")
          double partition) {}

  /// DDL of collections and partitions.
  public record DdlRates(
      @Key(
              value = "quotaAndLimits.ddl.enabled",
              defaultValue = "false",
              doc = "Whether the rates of ddl are in force.")
          boolean enabled,
      @Key(
              value = "quotaAndLimits.ddl.collectionRate",
              min = "-1",
              defaultValue = "-1",
              unit = "per s",
              doc =
                  "Collections created, dropped, loaded and released at most, in all; -1 for no limit.")
          double collections,
      @Key(
              value = "quotaAndLimits.ddl.db.collectionRate",
              min = "-1",
              defaultValue = "-1",
              unit = "per s",
              doc = "The same in one database; -1 for no limit.")
          double collectionsPerDatabase,
      @Key(
              value = "quotaAndLimits.ddl.partitionRate",
              min = "-1",
              defaultValue = "-1",
              unit = "per s",
              doc =
                  "Partitions created, dropped, loaded and released at most, in all; -1 for no limit.")
          double partitions,
      @Key(
              value = "quotaAndLimits.ddl.db.partitionRate",
              min = "-1",
              defaultValue = "-1",
              unit = "per s",
              doc = "The same in one database; -1 for no limit.")
          double partitionsPerDatabase) {}

  /// Indexes created and dropped.
  public record IndexRates(
      @Key(
              value = "quotaAndLimits.indexRate.enabled",
              defaultValue = "false",
              doc = "Whether the rates of indexRate are in force.")
          boolean enabled,
      @Key(
              value = "quotaAndLimits.indexRate.max",
              min = "-1",
              defaultValue = "-1",
              unit = "per s",
              doc = "Indexes created and dropped at most, in all; -1 for no limit.")
          double cluster,
      @Key(
              value = "quotaAndLimits.indexRate.db.max",
              min = "-1",
              defaultValue = "-1",
              unit = "per s",
              doc = "Indexes created and dropped at most, in one database; -1 for no limit.")
          double database) {}

  /// Flushes.
  public record FlushRates(
      @Key(
              value = "quotaAndLimits.flushRate.enabled",
              defaultValue = "true",
              doc = "Whether the rates of flushRate are in force.")
          boolean enabled,
      @Key(
              value = "quotaAndLimits.flushRate.max",
              min = "-1",
              defaultValue = "-1",
              unit = "per s",
              doc = "Flushes at most, in all; -1 for no limit.")
          double cluster,
      @Key(
              value = "quotaAndLimits.flushRate.db.max",
              min = "-1",
              defaultValue = "-1",
              unit = "per s",
              doc = "Flushes at most, in one database; -1 for no limit.")
          double database,
      @Key(
              value = "quotaAndLimits.flushRate.collection.max",
              min = "-1",
              defaultValue = "0.1",
              unit = "per s",
              doc = "Flushes at most, of one collection; -1 for no limit.")
          double collection) {}

  /// Compactions that clients ask for.
  public record CompactionRates(
      @Key(
              value = "quotaAndLimits.compactionRate.enabled",
              defaultValue = "false",
              doc = "Whether the rates of compactionRate are in force.")
          boolean enabled,
      @Key(
              value = "quotaAndLimits.compactionRate.max",
              min = "-1",
              defaultValue = "-1",
              unit = "per s",
              doc = "Compactions asked for at most, in all; -1 for no limit.")
          double cluster,
      @Key(
              value = "quotaAndLimits.compactionRate.db.max",
              min = "-1",
              defaultValue = "-1",
              unit = "per s",
              doc = "Compactions asked for at most, in one database; -1 for no limit.")
          double database) {}

  /// Changes of databases.
  public record DatabaseRates(
      @Key(
              value = "quotaAndLimits.dbRate.enabled",
              defaultValue = "false",
              doc = "Whether the rate of dbRate is in force.")
          boolean enabled,
      @Key(
              value = "quotaAndLimits.dbRate.max",
              min = "-1",
              defaultValue = "-1",
              unit = "per s",
              doc = "Databases created, altered and dropped at most, in all; -1 for no limit.")
          double cluster) {}

  /// Inserted rows, with those of upserts.
  public record InsertRates(
      @Key(
              value = "quotaAndLimits.dml.enabled",
              defaultValue = "false",
              doc = "Whether the rates of dml are in force.")
          boolean enabled,
      @Key(
              value = "quotaAndLimits.dml.insertRate.max",
              min = "-1",
              defaultValue = "-1",
              unit = "MB/s",
              doc = "Rows inserted and upserted at most, in all; -1 for no limit.")
          double cluster,
      @Key(
              value = "quotaAndLimits.dml.insertRate.db.max",
              min = "-1",
              defaultValue = "-1",
              unit = "MB/s",
              doc = "Rows inserted and upserted at most, in one database; -1 for no limit.")
          double database,
      @Key(
              value = "quotaAndLimits.dml.insertRate.collection.max",
              min = "-1",
              defaultValue = "-1",
              unit = "MB/s",
              doc = "Rows inserted and upserted at most, in one collection; -1 for no limit.")
          double collection,
      @Key(
              value = "quotaAndLimits.dml.insertRate.partition.max",
              min = "-1",
              defaultValue = "-1",
              unit = "MB/s",
              doc = "Rows inserted and upserted at most, in one partition; -1 for no limit.")
          double partition) {}

  /// Requests to delete.
  public record DeleteRates(
      @Key(
              value = "quotaAndLimits.dml.deleteRate.max",
              min = "-1",
              defaultValue = "-1",
              unit = "MB/s",
              doc = "Requests to delete at most, in all; -1 for no limit.")
          double cluster,
      @Key(
              value = "quotaAndLimits.dml.deleteRate.db.max",
              min = "-1",
              defaultValue = "-1",
              unit = "MB/s",
              doc = "Requests to delete at most, in one database; -1 for no limit.")
          double database,
      @Key(
              value = "quotaAndLimits.dml.deleteRate.collection.max",
              min = "-1",
              defaultValue = "-1",
              unit = "MB/s",
              doc = "Requests to delete at most, in one collection; -1 for no limit.")
          double collection,
      @Key(
              value = "quotaAndLimits.dml.deleteRate.partition.max",
              min = "-1",
              defaultValue = "-1",
              unit = "MB/s",
              doc = "Requests to delete at most, in one partition; -1 for no limit.")
          double partition) {}

  /// Requests to import.
  public record ImportRates(
      @Key(
              value = "quotaAndLimits.dml.bulkLoadRate.max",
              min = "-1",
              defaultValue = "-1",
              unit = "MB/s",
              doc = "Requests to import, not their files, at most, in all; -1 for no limit.")
          double cluster,
      @Key(
              value = "quotaAndLimits.dml.bulkLoadRate.db.max",
              min = "-1",
              defaultValue = "-1",
              unit = "MB/s",
              doc =
                  "Requests to import, not their files, at most, in one database; -1 for no limit.")
          double database,
      @Key(
              value = "quotaAndLimits.dml.bulkLoadRate.collection.max",
              min = "-1",
              defaultValue = "-1",
              unit = "MB/s",
              doc =
                  "Requests to import, not their files, at most, in one collection; -1 for no limit.")
          double collection,
      @Key(
              value = "quotaAndLimits.dml.bulkLoadRate.partition.max",
              min = "-1",
              defaultValue = "-1",
              unit = "MB/s",
              doc =
                  "Requests to import, not their files, at most, in one partition; -1 for no limit.")
          double partition) {}

  /// Vectors that searches bring.
  public record SearchRates(
      @Key(
              value = "quotaAndLimits.dql.enabled",
              defaultValue = "false",
              doc = "Whether the rates of dql are in force.")
          boolean enabled,
      @Key(
              value = "quotaAndLimits.dql.searchRate.max",
              min = "-1",
              defaultValue = "-1",
              unit = "per s",
              doc = "Query vectors searched for at most, in all; -1 for no limit.")
          double cluster,
      @Key(
              value = "quotaAndLimits.dql.searchRate.db.max",
              min = "-1",
              defaultValue = "-1",
              unit = "per s",
              doc = "Query vectors searched for at most, in one database; -1 for no limit.")
          double database,
      @Key(
              value = "quotaAndLimits.dql.searchRate.collection.max",
              min = "-1",
              defaultValue = "-1",
              unit = "per s",
              doc = "Query vectors searched for at most, in one collection; -1 for no limit.")
          double collection,
      @Key(
              value = "quotaAndLimits.dql.searchRate.partition.max",
              min = "-1",
              defaultValue = "-1",
              unit = "per s",
              doc = "Query vectors searched for at most, in one partition; -1 for no limit.")
          double partition) {}

  /// Queries.
  public record QueryRates(
      @Key(
              value = "quotaAndLimits.dql.queryRate.max",
              min = "-1",
              defaultValue = "-1",
              unit = "per s",
              doc = "Queries at most, in all; -1 for no limit.")
          double cluster,
      @Key(
              value = "quotaAndLimits.dql.queryRate.db.max",
              min = "-1",
              defaultValue = "-1",
              unit = "per s",
              doc = "Queries at most, in one database; -1 for no limit.")
          double database,
      @Key(
              value = "quotaAndLimits.dql.queryRate.collection.max",
              min = "-1",
              defaultValue = "-1",
              unit = "per s",
              doc = "Queries at most, in one collection; -1 for no limit.")
          double collection,
      @Key(
              value = "quotaAndLimits.dql.queryRate.partition.max",
              min = "-1",
              defaultValue = "-1",
              unit = "per s",
              doc = "Queries at most, in one partition; -1 for no limit.")
          double partition) {}
}
