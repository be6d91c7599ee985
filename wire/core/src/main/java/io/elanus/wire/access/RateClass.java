package io.elanus.wire.access;

import io.elanus.wire.meta.RowSecurity;

/// A class of operations that share a rate limit, corresponding to Milvus's `RateType`.
public enum RateClass {
  DDL_COLLECTION("DDLCollection", Kind.DDL, "database.force.deny.collectionDDL", ""),
  DDL_PARTITION("DDLPartition", Kind.DDL, "database.force.deny.partitionDDL", ""),
  DDL_INDEX("DDLIndex", Kind.DDL, "database.force.deny.index", ""),
  DDL_FLUSH("DDLFlush", Kind.DDL, "database.force.deny.flush", ""),
  DDL_COMPACTION("DDLCompaction", Kind.DDL, "database.force.deny.compaction", ""),
  DDL_DATABASE("DDLDB", Kind.DATABASE, "", ""),
  DML_INSERT(
      "DMLInsert", Kind.WRITE, "database.force.deny.writing", "collection.insertRate.max.mb"),
  DML_DELETE(
      "DMLDelete", Kind.WRITE, "database.force.deny.writing", "collection.deleteRate.max.mb"),
  DML_IMPORT(
      "DMLBulkLoad", Kind.WRITE, "database.force.deny.writing", "collection.bulkLoadRate.max.mb"),
  DQL_SEARCH(
      "DQLSearch", Kind.READ, "database.force.deny.reading", "collection.searchRate.max.vps"),
  DQL_QUERY("DQLQuery", Kind.READ, "database.force.deny.reading", "collection.queryRate.max.qps");

  /// The category that determines which force-deny switches apply.
  public enum Kind {
    DDL,
    DATABASE,
    WRITE,
    READ
  }

  private final String wireName;
  private final Kind kind;

  private final String denyProperty;

  private final String rateProperty;
  private final String principalProperty;

  RateClass(String wireName, Kind kind, String denyProperty, String rateProperty) {
    this.wireName = wireName;
    this.kind = kind;
    this.denyProperty = denyProperty;
    this.rateProperty = rateProperty;
    String key = rateProperty.replace("collection.", "elanus.principal.");
    this.principalProperty = RowSecurity.RATE_KEYS.contains(key) ? key : "";
  }

  /// Returns the factor from a configured rate to request cost. Write rates are configured in MiB
  /// and charged in bytes.
  public double unit() {
    return kind == Kind.WRITE ? 1 << 20 : 1;
  }

  /// Returns the name used in error messages and in the `msg_type` metric label.
  public String wireName() {
    return wireName;
  }

  public Kind kind() {
    return kind;
  }

  /// Returns the database property that denies this class, or an empty string if there is none.
  public String denyProperty() {
    return denyProperty;
  }

  /// Returns the collection property that overrides the rate, or an empty string if there is none.
  public String rateProperty() {
    return rateProperty;
  }

  /// Returns the collection property that limits the rate of each principal, or an empty string if
  /// there is none. A principal's tag of the same name overrides it.
  public String principalProperty() {
    return principalProperty;
  }
}
