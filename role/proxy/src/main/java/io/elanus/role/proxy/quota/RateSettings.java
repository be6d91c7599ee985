package io.elanus.role.proxy.quota;

import io.elanus.base.config.ConfigBinder.Setting;
import io.elanus.wire.access.RateClass;
import java.util.ArrayList;
import java.util.List;

/// The settings that limit one [RateClass]. Keys follow Milvus's configuration.
///
/// @param enabled the switch, which several classes may share
/// @param limits the rates of the cluster, a database, a collection and a partition, in that order;
///   omitted levels have no setting
record RateSettings(Setting enabled, List<Setting> limits) {
  private static final String PREFIX = "quotaAndLimits.";

  private enum Level {
    CLUSTER("", "in total"),
    DATABASE("db.", "per database"),
    COLLECTION("collection.", "per collection"),
    PARTITION("partition.", "per partition");

    final String infix;
    final String phrase;

    Level(String infix, String phrase) {
      this.infix = infix;
      this.phrase = phrase;
    }
  }

  /// @param key the name of the limits, with `*` in place of the level
  /// @param narrowest the last level that has a setting
  /// @param subject what is limited, for the settings reference
  private record Row(String key, Level narrowest, String subject) {}

  static RateSettings of(RateClass rateClass) {
    Row row = row(rateClass);
    List<Setting> limits = new ArrayList<>();
    for (Level level : Level.values()) {
      if (level.compareTo(row.narrowest) <= 0) {
        limits.add(limit(rateClass, row, level));
      }
    }
    return new RateSettings(enabled(rateClass, row), List.copyOf(limits));
  }

  private static Row row(RateClass rateClass) {
    return switch (rateClass) {
      case DDL_COLLECTION ->
          new Row(
              "ddl.*collectionRate",
              Level.DATABASE,
              "rate of collection create, drop, load and release requests");
      case DDL_PARTITION ->
          new Row(
              "ddl.*partitionRate",
              Level.DATABASE,
              "rate of partition create, drop, load and release requests");
      case DDL_INDEX ->
          new Row("indexRate.*max", Level.DATABASE, "rate of index create and drop requests");
      case DDL_FLUSH -> new Row("flushRate.*max", Level.COLLECTION, "flush rate");
      case DDL_COMPACTION ->
          new Row("compactionRate.*max", Level.DATABASE, "rate of manual compactions");
      case DDL_DATABASE ->
          new Row("dbRate.*max", Level.CLUSTER, "rate of database create, alter and drop requests");
      case DML_INSERT ->
          new Row("dml.insertRate.*max", Level.PARTITION, "insert and upsert throughput");
      case DML_DELETE ->
          new Row("dml.deleteRate.*max", Level.PARTITION, "delete request throughput");
      case DML_IMPORT ->
          new Row(
              "dml.bulkLoadRate.*max",
              Level.PARTITION,
              "import request throughput (without file contents)");
      case DQL_SEARCH ->
          new Row("dql.searchRate.*max", Level.PARTITION, "search rate (in query vectors)");
      case DQL_QUERY -> new Row("dql.queryRate.*max", Level.PARTITION, "query rate");
    };
  }

  /// Returns the switch of the section that the key of `row` starts with.
  private static Setting enabled(RateClass rateClass, Row row) {
    String section = PREFIX + row.key.substring(0, row.key.indexOf('.'));
    return Setting.ofSwitch(
        section + ".enabled",
        /* defaultValue= */ rateClass == RateClass.DDL_FLUSH,
        "Whether the rate limits under `" + section + "` are enforced.");
  }

  private static Setting limit(RateClass rateClass, Row row, Level level) {
    return Setting.ofLimit(
        PREFIX + row.key.replace("*", level.infix),
        rateClass == RateClass.DDL_FLUSH && level == Level.COLLECTION ? "0.1" : "-1",
        rateClass.kind() == RateClass.Kind.WRITE ? "MB/s" : "per s",
        "Maximum " + row.subject + " " + level.phrase + "; -1 for no limit.");
  }
}
