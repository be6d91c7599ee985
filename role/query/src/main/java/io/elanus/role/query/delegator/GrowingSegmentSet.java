package io.elanus.role.query.delegator;

import io.elanus.base.id.PartitionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.segment.growing.GrowingSegment;
import io.elanus.wire.message.Message;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/// The growing segments of a shard, flushed ones included until a view has them, and the ids that
/// are not to grow here (again), because a view has their rows or they were dropped.
///
/// Owned by: the shard's loop.
final class GrowingSegmentSet {
  private record Growing(PartitionId partition, GrowingSegment segment) {}

  private final TreeMap<SegmentId, Growing> growing = new TreeMap<>();
  private final Set<SegmentId> retired = new TreeSet<>();
  private final Set<PartitionId> droppedPartitions = new TreeSet<>();

  /// Segments that a truncation at the tick ended.
  private final TreeMap<HybridTs, List<SegmentId>> truncated = new TreeMap<>();

  private final MemoryBudget budget;

  GrowingSegmentSet(MemoryBudget budget) {
    this.budget = budget;
  }

  /// Appends rows; true when that made a new segment.
  boolean insert(Message.Insert insert, CollectionSchema schema, HybridTs tick) {
    SegmentId id = insert.segmentId();
    if (retired.contains(id) || droppedPartitions.contains(insert.partitionId())) {
      return false;
    }
    Growing existing = growing.get(id);
    boolean isNew = existing == null;
    if (existing == null) {
      // Replayed rows may be older than some fields. Reads supply those, as they did before the
      // replay.
      List<FieldSchema> present =
          schema.fields().stream()
              .filter(field -> insert.rows().column(field.id()) != null)
              .toList();
      existing =
          new Growing(insert.partitionId(), new GrowingSegment(schema.withFields(present), budget));
      growing.put(id, existing);
    }
    existing.segment.append(insert.rows(), tick);
    return isNew;
  }

  void delete(DeleteBuffer.Entry delete, long[] ticks) {
    for (Growing entry : growing.values()) {
      if (delete.appliesTo(entry.partition)) {
        entry.segment.applyDeletes(delete.keys(), ticks);
      }
    }
  }

  boolean isDropped(PartitionId partition) {
    return droppedPartitions.contains(partition);
  }

  /// The rows of these segments are in a view: growing copies go, and don't come back on replay.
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

  /// All rows up to `tick` are gone for reads from then on. Earlier reads still look for them, so
  /// they stay until [#freeTruncated].
  void truncate(HybridTs tick) {
    truncated.put(tick, List.copyOf(growing.keySet()));
  }

  /// No read is before `readableFrom` any more.
  void freeTruncated(HybridTs readableFrom) {
    while (!truncated.isEmpty() && readableFrom.isAtLeast(truncated.firstKey())) {
      retire(truncated.pollFirstEntry().getValue());
    }
  }

  void dropAll() {
    retire(new ArrayList<>(growing.keySet()));
  }

  void addTo(List<ShardSegment> segments) {
    growing.forEach(
        (id, entry) -> segments.add(new ShardSegment(id, entry.partition, entry.segment, true)));
  }
}
