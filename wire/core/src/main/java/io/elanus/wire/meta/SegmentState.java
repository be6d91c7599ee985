package io.elanus.wire.meta;

/// The lifecycle of a segment: GROWING → SEALED → FLUSHED → DROPPED. Compaction output starts as
/// FLUSHED. The numbers are those of Milvus's `common.proto`.
public enum SegmentState {
  /// Accepts inserts. Its rows are in the WAL and in the shard delegator.
  GROWING(2),
  /// Accepts no more inserts, but is not yet in the object store.
  SEALED(3),
  /// Persisted in the object store.
  FLUSHED(4),
  /// Replaced or deleted. Its files are garbage-collected once nothing references them.
  DROPPED(6);

  private final int number;

  SegmentState(int number) {
    this.number = number;
  }

  public int number() {
    return number;
  }
}
