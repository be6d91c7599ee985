package io.elanus.role.query.delegator;

import io.elanus.base.id.PartitionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.segment.growing.GrowingRowStore;
import io.elanus.engine.segment.growing.GrowingRows;
import io.elanus.engine.segment.growing.GrowingSegment;
import io.elanus.wire.message.Message;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/// The growing segments of a shard. A flushed segment stays here until a query view contains its
/// sealed form. Retired segment ids and dropped partitions are remembered so that WAL replay does
/// not recreate them.
///
/// Confined to the delegator's event loop.
final class GrowingSegmentSet {
  private record Growing(PartitionId partition, GrowingSegment segment) {}

  private final TreeMap<SegmentId, Growing> growing = new TreeMap<>();
  private final Set<SegmentId> retired = new TreeSet<>();
  private final Set<PartitionId> droppedPartitions = new TreeSet<>();

  /// The segments that existed at each truncation, by its time tick.
  private final TreeMap<HybridTs, List<SegmentId>> truncated = new TreeMap<>();

  private final GrowingRowStore store;

  GrowingSegmentSet(GrowingRowStore store) {
    this.store = store;
  }

  /// Appends rows and returns whether this created a segment.
  boolean insert(Message.Insert insert, CollectionSchema schema, HybridTs tick, long sourceTimeMs) {
    SegmentId id = insert.segmentId();
    if (retired.contains(id) || droppedPartitions.contains(insert.partitionId())) {
      return false;
    }
    Growing existing = growing.get(id);
    boolean isNew = existing == null;
    if (existing == null) {
      // Replayed rows may predate some fields. Reads fill in their defaults, as before the replay.
      List<FieldSchema> present =
          schema.fields().stream()
              .filter(field -> insert.rows().column(field.id()) != null)
              .toList();
      GrowingRows rows =
          store.open(id, tick, schema.withFields(present).withVersion(insert.schemaVersion()));
      existing = new Growing(insert.partitionId(), new GrowingSegment(rows));
      growing.put(id, existing);
    }
    existing.segment.append(insert.rows(), tick, sourceTimeMs);
    return isNew;
  }

  @Nullable GrowingSegment get(SegmentId id) {
    Growing entry = growing.get(id);
    return entry == null ? null : entry.segment;
  }

  boolean isDropped(PartitionId partition) {
    return droppedPartitions.contains(partition);
  }

  /// Removes the growing copies of these segments and ignores later inserts into them.
  void retire(Iterable<SegmentId> ids) {
    for (SegmentId id : ids) {
      retired.add(id);
      Growing removed = growing.remove(id);
      if (removed != null) {
        removed.segment.retire();
      }
    }
  }

  void dropPartition(PartitionId partition) {
    droppedPartitions.add(partition);
    List<SegmentId> removed = new ArrayList<>();
    growing.forEach((id, entry) -> {
      if (entry.partition.equals(partition)) {
        removed.add(id);
      }
    });
    retire(removed);
  }

  /// Records a truncation. The segments remain available to older snapshots until [#freeTruncated].
  void truncate(HybridTs tick) {
    truncated.put(tick, List.copyOf(growing.keySet()));
  }

  /// Retires the segments truncated at or before `readableFrom`, the oldest readable timestamp.
  void freeTruncated(HybridTs readableFrom) {
    while (!truncated.isEmpty() && readableFrom.isAtLeast(truncated.firstKey())) {
      retire(truncated.pollFirstEntry().getValue());
    }
  }

  void dropAll() {
    retire(new ArrayList<>(growing.keySet()));
  }

  /// Returns a new list of the segments.
  List<ShardSegment> segments() {
    List<ShardSegment> segments = new ArrayList<>(growing.size());
    growing.forEach((id, entry) ->
        segments.add(new ShardSegment(id, entry.partition, entry.segment, /* isGrowing= */ true)));
    return segments;
  }
}
