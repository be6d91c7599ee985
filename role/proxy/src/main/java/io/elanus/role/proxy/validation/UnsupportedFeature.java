package io.elanus.role.proxy.validation;

import io.elanus.base.error.DbException;

/// The Milvus features that a request cannot be served without, if it asks for them. Each has one
/// error message for all protocols, which names an alternative.
public enum UnsupportedFeature {
  BACKUP_TIME_RANGE(
      "it selects rows of a Milvus backup, which cannot be imported; use `elanus migrate`"),
  COMPACTION_HISTORY(
      "compactions cannot be listed by collection; pass the id that compact returned"),
  CONDITIONAL_UPSERT("write conditions are not supported; set elanus.upsert.versionField instead"),
  ENCRYPTION("encryption at rest is not supported; encrypt the volume or the bucket instead"),
  EXTERNAL_COLLECTIONS("external collections are not supported; import the files instead"),
  SUB_SEARCH_CHAINS(
      "function chains of a sub-search, with the stages L0 and L1, are not supported; set an L2 chain on the hybrid search"),
  IDEMPOTENT_WRITES(
      "keys are not derived from the payload; send an idempotency-key, or set elanus.write.idempotentRequestIds"),
  NAMESPACES("namespaces are not supported yet; use a partition key"),
  NESTED_PRINCIPAL(
      "pass rls_principal as an argument of the request, or rlsPrincipal at the top level of a REST request"),
  PATH_UPDATE("updating a part of a value is not supported; upsert the whole field"),
  PRESERVED_FIELD_IDS("the server assigns field ids; omit the option and refer to fields by name"),
  RECALL_CALCULATION(
      "recall is not calculated for queries, hybrid searches, iterators, grouping, aggregation, boosts,"
          + " element-level searches or MHJACCARD"),
  REPLICATION_TARGET(
      "write protection of a replication target by property is not supported; use"
          + " database.force.deny.writing"),

  SEGMENT_HISTORY(
      "growing, importing and dropped segments cannot be listed; flush the collection and list its"
          + " persistent segments"),
  TIME_TRAVEL(
      "time travel is not supported here; searches and queries take elanus_as_of as a search parameter or a filter template value");

  private final String reason;

  UnsupportedFeature(String reason) {
    this.reason = reason;
  }

  /// Returns the PARAMETER_INVALID error for the field, parameter or property `option`. It omits
  /// the value, which may be a secret.
  public DbException rejection(String option) {
    return rejection(option, reason);
  }

  static DbException rejection(String option, String reason) {
    return DbException.invalid("option " + option + " cannot be applied: " + reason);
  }
}
