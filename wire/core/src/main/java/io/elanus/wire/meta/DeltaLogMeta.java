package io.elanus.wire.meta;

import io.elanus.base.id.CollectionId;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.HybridTs;

/// A delta log: an immutable file of deleted primary keys and their timestamps, comparable to a
/// level-zero segment in Milvus.
///
/// Immutable.
///
/// @param id identifies the delta log
/// @param collectionId the owning collection
/// @param vchannel the shard whose segments the deletes apply to
/// @param path the object store key of the file
/// @param entries the number of deletes
/// @param minTs the inclusive lower bound of the delete timestamps
/// @param maxTs the inclusive upper bound of the delete timestamps
public record DeltaLogMeta(
    long id,
    CollectionId collectionId,
    VChannel vchannel,
    String path,
    int entries,
    HybridTs minTs,
    HybridTs maxTs) {
  /// Returns a copy that refers to the file `newPath`.
  public DeltaLogMeta withPath(String newPath) {
    return new DeltaLogMeta(id, collectionId, vchannel, newPath, entries, minTs, maxTs);
  }
}
