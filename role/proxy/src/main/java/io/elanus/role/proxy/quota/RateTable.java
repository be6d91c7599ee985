package io.elanus.role.proxy.quota;

import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Settings;
import io.elanus.wire.access.RateClass;
import java.util.Collections;
import java.util.EnumMap;
import java.util.Map;
import java.util.Objects;

/// The configured rate limits of each [RateClass].
public record RateTable(Map<RateClass, Rates> rates) {
  /// The allowed cost per second at each level; infinite if there is no limit.
  record Rates(double cluster, double database, double collection, double partition) {}

  public RateTable {
    rates = Collections.unmodifiableMap(new EnumMap<>(rates));
  }

  Rates of(RateClass rateClass) {
    return Objects.requireNonNull(rates.get(rateClass));
  }

  static RateTable bind(Settings settings) {
    var ddl = ConfigBinder.bind(QuotaConfig.DdlRates.class, settings);
    var index = ConfigBinder.bind(QuotaConfig.IndexRates.class, settings);
    var flush = ConfigBinder.bind(QuotaConfig.FlushRates.class, settings);
    var compaction = ConfigBinder.bind(QuotaConfig.CompactionRates.class, settings);
    var database = ConfigBinder.bind(QuotaConfig.DatabaseRates.class, settings);
    var insert = ConfigBinder.bind(QuotaConfig.InsertRates.class, settings);
    var delete = ConfigBinder.bind(QuotaConfig.DeleteRates.class, settings);
    var bulk = ConfigBinder.bind(QuotaConfig.ImportRates.class, settings);
    var search = ConfigBinder.bind(QuotaConfig.SearchRates.class, settings);
    var query = ConfigBinder.bind(QuotaConfig.QueryRates.class, settings);
    boolean dml = insert.enabled();
    boolean dql = search.enabled();
    Builder table = new Builder();
    table.put(
        RateClass.DDL_COLLECTION, ddl.enabled(), ddl.collections(), ddl.collectionsPerDatabase());
    table.put(
        RateClass.DDL_PARTITION, ddl.enabled(), ddl.partitions(), ddl.partitionsPerDatabase());
    table.put(RateClass.DDL_INDEX, index.enabled(), index.cluster(), index.database());
    table.put(
        RateClass.DDL_FLUSH,
        flush.enabled(),
        flush.cluster(),
        flush.database(),
        flush.collection());
    table.put(
        RateClass.DDL_COMPACTION,
        compaction.enabled(),
        compaction.cluster(),
        compaction.database());
    table.put(RateClass.DDL_DATABASE, database.enabled(), database.cluster());
    table.put(
        RateClass.DML_INSERT,
        dml,
        insert.cluster(),
        insert.database(),
        insert.collection(),
        insert.partition());
    table.put(
        RateClass.DML_DELETE,
        dml,
        delete.cluster(),
        delete.database(),
        delete.collection(),
        delete.partition());
    table.put(
        RateClass.DML_IMPORT,
        dml,
        bulk.cluster(),
        bulk.database(),
        bulk.collection(),
        bulk.partition());
    table.put(
        RateClass.DQL_SEARCH,
        dql,
        search.cluster(),
        search.database(),
        search.collection(),
        search.partition());
    table.put(
        RateClass.DQL_QUERY,
        dql,
        query.cluster(),
        query.database(),
        query.collection(),
        query.partition());
    return new RateTable(table.rates);
  }

  private static final class Builder {
    private final EnumMap<RateClass, Rates> rates = new EnumMap<>(RateClass.class);

    /// Sets the rates for the cluster, database, collection and partition, in that order. Omitted
    /// levels are unlimited.
    void put(RateClass rateClass, boolean enabled, double... configured) {
      double[] levels = new double[4];
      for (int i = 0; i < levels.length; i++) {
        levels[i] =
            enabled && i < configured.length
                ? limit(rateClass, configured[i])
                : Double.POSITIVE_INFINITY;
      }
      rates.put(rateClass, new Rates(levels[0], levels[1], levels[2], levels[3]));
    }
  }

  /// Converts a configured rate, such as MB/s, to cost per second, such as bytes. A negative rate
  /// means unlimited.
  static double limit(RateClass rateClass, double configured) {
    return configured < 0 ? Double.POSITIVE_INFINITY : configured * rateClass.unit();
  }
}
