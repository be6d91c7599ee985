package io.elanus.base.error;

/// The error codes of the Milvus 2.6 protocol, described in docs/reference/errors.md. Each constant
/// declares its number, its base text, whether it is retriable, and its [ErrorType].
///
/// The texts are Milvus's, including their grammar. Clients match on numbers and texts, so neither
/// may change, and a number is never reused.
public enum ErrorCode {
  SERVICE_NOT_READY(1, "service not ready", true, ErrorType.SYSTEM),
  SERVICE_UNAVAILABLE(2, "service unavailable", true, ErrorType.SYSTEM),
  MEMORY_LIMIT_EXCEEDED(3, "memory limit exceeded", false, ErrorType.SYSTEM),
  TOO_MANY_REQUESTS(4, "too many concurrent requests, queue is full", true, ErrorType.SYSTEM),
  SERVICE_INTERNAL(5, "service internal error", false, ErrorType.SYSTEM),
  DISK_LIMIT_EXCEEDED(7, "disk limit exceeded", false, ErrorType.SYSTEM),
  RATE_LIMIT(8, "rate limit exceeded", true, ErrorType.SYSTEM),
  QUOTA_EXCEEDED(9, "quota exceeded", false, ErrorType.SYSTEM),
  UNIMPLEMENTED(10, "service unimplemented", false, ErrorType.SYSTEM),
  TIME_TICK_LONG_DELAY(11, "time tick long delay", false, ErrorType.SYSTEM),
  RESOURCE_INSUFFICIENT(12, "service resource insufficient", true, ErrorType.SYSTEM),
  COLLECTION_NOT_FOUND(100, "collection not found", false, ErrorType.SYSTEM),
  COLLECTION_NOT_LOADED(101, "collection not loaded", false, ErrorType.SYSTEM),
  COLLECTION_NUM_LIMIT(102, "exceeded the limit number of collections", false, ErrorType.INPUT),
  COLLECTION_NOT_FULLY_LOADED(103, "collection not fully loaded", true, ErrorType.SYSTEM),
  COLLECTION_LOADED(104, "collection already loaded", false, ErrorType.INPUT),
  ILLEGAL_COLLECTION_SCHEMA(105, "illegal collection schema", false, ErrorType.INPUT),
  COLLECTION_ON_RECOVERING(106, "collection on recovering", true, ErrorType.INPUT),
  COLLECTION_SCHEMA_MISMATCH(109, "collection schema mismatch", false, ErrorType.INPUT),
  PARTITION_NOT_FOUND(200, "partition not found", false, ErrorType.SYSTEM),
  PARTITION_NOT_LOADED(201, "partition not loaded", false, ErrorType.SYSTEM),
  PARTITION_NOT_FULLY_LOADED(202, "partition not fully loaded", true, ErrorType.SYSTEM),
  GENERAL_CAPACITY_EXCEEDED(250, "general capacity exceeded", false, ErrorType.SYSTEM),
  RESOURCE_GROUP_NOT_FOUND(300, "resource group not found", false, ErrorType.INPUT),
  RESOURCE_GROUP_ALREADY_EXIST(
      301,
      "resource group already exist, but create with different config",
      false,
      ErrorType.INPUT),
  RESOURCE_GROUP_REACH_LIMIT(302, "resource group num reach limit", false, ErrorType.INPUT),
  RESOURCE_GROUP_ILLEGAL_CONFIG(303, "resource group illegal config", false, ErrorType.INPUT),
  RESOURCE_GROUP_NODE_NOT_ENOUGH(304, "resource group node not enough", false, ErrorType.SYSTEM),
  REPLICA_NOT_FOUND(400, "replica not found", false, ErrorType.SYSTEM),
  REPLICA_NOT_AVAILABLE(401, "replica not available", false, ErrorType.SYSTEM),
  CHANNEL_NOT_FOUND(500, "channel not found", false, ErrorType.SYSTEM),
  CHANNEL_LACK(501, "channel lacks", false, ErrorType.SYSTEM),
  CHANNEL_NOT_AVAILABLE(503, "channel not available", false, ErrorType.SYSTEM),
  SEGMENT_NOT_FOUND(600, "segment not found", false, ErrorType.SYSTEM),
  SEGMENT_NOT_LOADED(601, "segment not loaded", false, ErrorType.SYSTEM),
  SEGMENT_LOAD_FAILED(604, "segment load failed", false, ErrorType.SYSTEM),
  INDEX_NOT_FOUND(700, "index not found", false, ErrorType.SYSTEM),
  INDEX_NOT_SUPPORTED(701, "index type not supported", false, ErrorType.SYSTEM),
  INDEX_DUPLICATE(702, "index duplicates", false, ErrorType.INPUT),
  DATABASE_NOT_FOUND(800, "database not found", false, ErrorType.SYSTEM),
  DATABASE_NUM_LIMIT(801, "exceeded the limit number of database", false, ErrorType.INPUT),
  DATABASE_INVALID_NAME(802, "invalid database name", false, ErrorType.INPUT),
  NODE_NOT_FOUND(901, "node not found", false, ErrorType.SYSTEM),
  NODE_OFFLINE(902, "node offline", false, ErrorType.SYSTEM),
  NODE_NOT_AVAILABLE(905, "node not available", false, ErrorType.SYSTEM),
  IO_KEY_NOT_FOUND(1000, "key not found", false, ErrorType.SYSTEM),
  IO_FAILED(1001, "IO failed", false, ErrorType.SYSTEM),
  IO_UNEXPECTED_EOF(1002, "unexpected EOF", true, ErrorType.SYSTEM),
  DATA_INTEGRITY(1009, "data integrity check failed", false, ErrorType.SYSTEM),
  PARAMETER_INVALID(1100, "invalid parameter", false, ErrorType.INPUT),
  PARAMETER_MISSING(1101, "missing parameter", false, ErrorType.INPUT),
  PARAMETER_TOO_LARGE(1102, "parameter too large", false, ErrorType.INPUT),
  METRIC_NOT_FOUND(1200, "metric not found", false, ErrorType.SYSTEM),
  NOT_AUTHENTICATED(1400, "not authenticated", false, ErrorType.INPUT),
  PRIVILEGE_NOT_PERMITTED(1401, "privilege not permitted", false, ErrorType.INPUT),
  PRIVILEGE_GROUP_INVALID_NAME(1402, "invalid privilege group name", false, ErrorType.INPUT),
  ALIAS_NOT_FOUND(1600, "alias not found", false, ErrorType.SYSTEM),
  ALIAS_COLLECTION_NAME_CONFLICT(
      1601, "alias and collection name conflict", false, ErrorType.SYSTEM),
  ALIAS_ALREADY_EXIST(1602, "alias already exist", false, ErrorType.SYSTEM),
  FIELD_NOT_FOUND(1700, "field not found", false, ErrorType.SYSTEM),
  FIELD_INVALID_NAME(1701, "field name invalid", false, ErrorType.SYSTEM),
  NEED_AUTHENTICATE(1800, "user hasn't authenticated", false, ErrorType.INPUT),
  INCORRECT_PARAMETER_FORMAT(1801, "can only accept json format request", false, ErrorType.INPUT),
  MISSING_REQUIRED_PARAMETERS(1802, "missing required parameters", false, ErrorType.INPUT),
  MARSHAL_COLLECTION_SCHEMA(1803, "fail to marshal collection schema", false, ErrorType.SYSTEM),
  INVALID_INSERT_DATA(1804, "fail to deal the insert data", false, ErrorType.INPUT),
  INVALID_SEARCH_RESULT(1805, "fail to parse search result", false, ErrorType.SYSTEM),
  CHECK_PRIMARY_KEY(
      1806,
      "please check the primary key and its' type can only in [int, string]",
      false,
      ErrorType.SYSTEM),
  SEGCORE(2000, "segcore error", false, ErrorType.SYSTEM),
  IMPORT_FAILED(2100, "importing data failed", false, ErrorType.INPUT),
  IMPORT_SYSTEM_FAILED(2101, "importing data failed on server side", false, ErrorType.SYSTEM),
  QUERY_PLAN(2201, "query plan failed", false, ErrorType.INPUT),
  INCONSISTENT_REQUERY(2200, "inconsistent requery result", true, ErrorType.SYSTEM),
  COMPACTION_CLUSTERING_UNSUPPORTED(
      2304, "collection not support clustering compaction", false, ErrorType.SYSTEM),
  FUNCTION_FAILED(2400, "function execution failed", false, ErrorType.SYSTEM),
  SNAPSHOT_NOT_FOUND(2600, "snapshot not found", false, ErrorType.SYSTEM),
  SNAPSHOT_PINNED(2601, "snapshot is pinned", false, ErrorType.SYSTEM),
  OPERATION_UNSUPPORTED(3000, "unsupported operation", false, ErrorType.SYSTEM),
  CANCELED(10000, "context canceled", false, ErrorType.SYSTEM),
  DEADLINE_EXCEEDED(10001, "deadline exceeded", false, ErrorType.SYSTEM),
  UNEXPECTED(65535, "unexpected error", false, ErrorType.SYSTEM);

  private final int number;
  private final String text;
  private final boolean retriable;
  private final ErrorType type;

  ErrorCode(int number, String text, boolean retriable, ErrorType type) {
    this.number = number;
    this.text = text;
    this.retriable = retriable;
    this.type = type;
  }

  /// Returns the value of `Status.code`.
  public int number() {
    return number;
  }

  /// Returns the base text of error messages with this code.
  public String text() {
    return text;
  }

  /// Returns the default of [DbException#isRetriable].
  public boolean isRetriable() {
    return retriable;
  }

  /// Returns the default of [DbException#type].
  public ErrorType type() {
    return type;
  }

  /// Returns whether the error describes the state of the node that reports it, so that the same
  /// work may succeed on another one.
  public boolean isNodeFault() {
    return switch (this) {
      case NODE_NOT_AVAILABLE, NODE_NOT_FOUND, SERVICE_UNAVAILABLE, SERVICE_NOT_READY -> true;
      case RATE_LIMIT, MEMORY_LIMIT_EXCEEDED, DISK_LIMIT_EXCEEDED, TOO_MANY_REQUESTS -> true;
      case IO_FAILED, UNIMPLEMENTED -> true;
      default -> false;
    };
  }
}
