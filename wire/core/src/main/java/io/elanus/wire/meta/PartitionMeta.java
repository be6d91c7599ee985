package io.elanus.wire.meta;

import io.elanus.base.id.PartitionId;
import io.elanus.base.time.HybridTs;

/// The catalog record of a partition.
///
/// @param id assigned by the coordinator
/// @param name unique within the collection
/// @param createdTs the time tick of the creating broadcast
public record PartitionMeta(PartitionId id, String name, HybridTs createdTs) {
  public static final String DEFAULT_NAME = "_default";
}
