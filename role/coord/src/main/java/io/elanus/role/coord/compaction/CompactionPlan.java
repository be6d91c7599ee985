package io.elanus.role.coord.compaction;

import io.elanus.base.id.CollectionId;
import io.elanus.base.id.FieldId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.time.HybridTs;
import io.elanus.wire.meta.SegmentMeta.Location;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Segments of one place that are written anew, without the rows deleted up to `readTs`: as one, or
/// as several whose rows are in the order of the field `sortedBy`.
///
/// Immutable.
public record CompactionPlan(
    Location place, List<SegmentId> inputs, HybridTs readTs, @Nullable FieldId sortedBy) {
  public CompactionPlan {
    inputs = List.copyOf(inputs);
  }

  public CollectionId collection() {
    return place.collectionId();
  }
}
