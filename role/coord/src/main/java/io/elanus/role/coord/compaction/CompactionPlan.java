package io.elanus.role.coord.compaction;

import io.elanus.base.id.CollectionId;
import io.elanus.base.id.FieldId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.time.HybridTs;
import io.elanus.wire.meta.SegmentMeta.Location;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// The segments of one shard and partition that a compaction rewrites.
///
/// @param readTs the timestamp up to which deletes and expiry are applied
/// @param sortedBy the key of a clustering compaction, which may have several outputs, or null to
///   merge the inputs into one segment
/// @param leavesNoRows whether all rows are known to be deleted or expired at `readTs`, so that the
///   inputs need not be read
public record CompactionPlan(
    Location location,
    List<SegmentId> inputs,
    HybridTs readTs,
    @Nullable FieldId sortedBy,
    boolean leavesNoRows) {
  public CompactionPlan {
    inputs = List.copyOf(inputs);
  }

  public CollectionId collection() {
    return location.collectionId();
  }
}
