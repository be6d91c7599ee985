package io.elanus.wire.meta;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.elanus.base.column.ContentSummary;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.HybridTs;
import org.jspecify.annotations.Nullable;

/// A delta log: an immutable file of deleted primary keys and their timestamps, comparable to a
/// level-zero segment in Milvus.
///
/// @param id identifies the delta log
/// @param collectionId the owning collection
/// @param vchannel the shard whose segments the deletes apply to
/// @param path the object store key of the file
/// @param entries the number of deletes
/// @param minTs the inclusive lower bound of the delete timestamps
/// @param maxTs the inclusive upper bound of the delete timestamps
/// @param segment the segment for which these deletes were selected from the shard's, or null if
///   they may affect any segment. Applying them to another segment is redundant but correct.
public record DeltaLogMeta(
    long id,
    CollectionId collectionId,
    VChannel vchannel,
    String path,
    int entries,
    HybridTs minTs,
    HybridTs maxTs,
    @JsonInclude(JsonInclude.Include.NON_NULL) @Nullable SegmentId segment) {
  /// Describes a delta log of a whole shard.
  public DeltaLogMeta(
      long id,
      CollectionId collectionId,
      VChannel vchannel,
      String path,
      int entries,
      HybridTs minTs,
      HybridTs maxTs) {
    this(id, collectionId, vchannel, path, entries, minTs, maxTs, /* segment= */ null);
  }

  public ContentSummary summary() {
    return new ContentSummary(entries, minTs, maxTs);
  }

  public DeltaLogMeta withId(long newId) {
    return new DeltaLogMeta(newId, collectionId, vchannel, path, entries, minTs, maxTs, segment);
  }

  /// Returns a copy with another id that applies to all segments of its shard.
  public DeltaLogMeta ofShard(long newId) {
    return new DeltaLogMeta(newId, collectionId, vchannel, path, entries, minTs, maxTs);
  }

  /// Returns a copy that refers to the file `newPath`.
  public DeltaLogMeta withPath(String newPath) {
    return new DeltaLogMeta(id, collectionId, vchannel, newPath, entries, minTs, maxTs, segment);
  }
}
