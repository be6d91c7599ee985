package io.elanus.base.error;

/// Distinguishes conditions that share an [ErrorCode] but call for different reactions. Milvus's
/// protocol fixes the codes, so a condition that it does not know has to borrow one.
///
/// A reason crosses internal RPC under its name. Clients never receive it.
public enum ErrorReason {
  /// `COLLECTION_SCHEMA_MISMATCH`: a name in a DDL request no longer resolves to the id that was
  /// authorized. The request had no effect.
  NAME_REASSIGNED,

  /// `INCONSISTENT_REQUERY`: a key of a read-modify-write was written after it was read.
  WRITE_CONFLICT,

  /// `INCONSISTENT_REQUERY`: the rows can no longer be read as of the read timestamp, because of a
  /// compaction, a truncation or a change of partitions. A later timestamp may succeed.
  SNAPSHOT_EXPIRED,

  /// `DATA_INTEGRITY`: the identities of the metadata, the WAL and the object store do not show
  /// that they belong together.
  STORE_MISMATCH
}
