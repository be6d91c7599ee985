package io.elanus.role.coord.segment;

import io.elanus.base.id.CollectionId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.HybridTs;
import io.elanus.wire.meta.DeltaLogMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.DataCoordService.ChannelCheckpoint;
import io.elanus.wire.service.DataCoordService.StoredSize;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Deque;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/// The persisted segments, delta logs and channel checkpoints of one collection. Only
/// [SegmentCatalog] modifies it.
///
/// Confined to the coordinator's data loop.
public final class CollectionSegments {
  private final CollectionId id;
  private final TreeMap<SegmentId, SegmentRecord> records = new TreeMap<>();
  private final TreeMap<Long, DeltaLogMeta> deltas = new TreeMap<>();
  private final TreeMap<VChannel, ChannelCheckpoint> checkpoints = new TreeMap<>();

  /// The inverse of [SegmentRecord#replacedBy].
  private final TreeMap<SegmentId, Set<SegmentId>> inputs = new TreeMap<>();

  /// The subset of `deltas` that belongs to no particular segment.
  private final TreeMap<Long, DeltaLogMeta> shardDeltas = new TreeMap<>();

  /// The number of records that list each delta log in [SegmentDeletes#logs].
  private final TreeMap<Long, Integer> owners = new TreeMap<>();

  private long storedBytes;
  private long storedRows;
  private long deletedRows;

  CollectionSegments(CollectionId id) {
    this.id = id;
  }

  public CollectionId id() {
    return id;
  }

  /// Returns a read-only view of all records, in order of segment id.
  public Collection<SegmentRecord> records() {
    return Collections.unmodifiableCollection(records.values());
  }

  public @Nullable SegmentRecord record(SegmentId segment) {
    return records.get(segment);
  }

  /// Returns a read-only view of all delta logs, in order of id.
  public Collection<DeltaLogMeta> deltas() {
    return Collections.unmodifiableCollection(deltas.values());
  }

  public @Nullable DeltaLogMeta delta(long deltaId) {
    return deltas.get(deltaId);
  }

  /// Returns the channel's checkpoint, or null if none has been reported.
  public @Nullable ChannelCheckpoint checkpoint(VChannel vchannel) {
    return checkpoints.get(vchannel);
  }

  /// Returns the tick up to which the channel is flushed, or zero if it has no checkpoint.
  public HybridTs checkpointTick(VChannel vchannel) {
    ChannelCheckpoint checkpoint = checkpoints.get(vchannel);
    return checkpoint == null ? HybridTs.ZERO : checkpoint.tick();
  }

  /// Returns the time tick of the collection's last truncation on this channel, or zero. Rows up to
  /// it are discarded.
  public HybridTs truncationTick(VChannel vchannel) {
    ChannelCheckpoint checkpoint = checkpoints.get(vchannel);
    return checkpoint == null ? HybridTs.ZERO : checkpoint.truncationTick();
  }

  /// Returns the tick before which reads would miss rows, whichever segments they use: that of the
  /// last truncation, of the last compaction that left no rows, or of its creation as a copy.
  public HybridTs readableFrom(VChannel vchannel) {
    ChannelCheckpoint checkpoint = checkpoints.get(vchannel);
    return checkpoint == null
        ? HybridTs.ZERO
        : HybridTs.max(checkpoint.truncationTick(), checkpoint.emptyCompactionTick());
  }

  /// Returns the segments that are neither replaced nor dropped, in order of id.
  public List<SegmentRecord> live() {
    return records.values().stream().filter(SegmentRecord::isLive).toList();
  }

  /// Returns the size of the live segments of each partition.
  ///
  /// @param database the name of the collection's database, which is copied to the result
  public List<StoredSize> sizes(String database) {
    TreeMap<PartitionId, StoredSize> sizes = new TreeMap<>();
    for (SegmentRecord record : live()) {
      PartitionId partition = record.meta().location().partitionId();
      var stats = record.meta().stats();
      sizes.merge(
          partition,
          new StoredSize(database, id, partition, stats.sizeBytes(), stats.rows()),
          (a, b) ->
              new StoredSize(database, id, partition, a.bytes() + b.bytes(), a.rows() + b.rows()));
    }
    return List.copyOf(sizes.values());
  }

  /// Returns the records of one shard in any state, in order of id.
  public List<SegmentRecord> recordsOf(VChannel vchannel) {
    return records.values().stream()
        .filter(r -> r.meta().location().vchannel().equals(vchannel))
        .toList();
  }

  /// Returns the delta logs of one shard, in order of id.
  public List<DeltaLogMeta> deltasOf(VChannel vchannel) {
    return deltas.values().stream().filter(d -> d.vchannel().equals(vchannel)).toList();
  }

  /// Returns the delta logs that together contain every flushed delete of the segment's rows: its
  /// own, and those of its shard that have not been matched against it.
  public List<DeltaLogMeta> deltasFor(SegmentMeta segment) {
    SegmentRecord record = records.get(segment.id());
    SegmentDeletes known = record == null ? SegmentDeletes.NONE : record.knownDeletes();
    List<DeltaLogMeta> needed = new ArrayList<>();
    known.logs().forEach(log -> needed.add(Objects.requireNonNull(deltas.get(log))));
    shardDeltas.values().stream().filter(d -> isUnmatched(d, segment, known)).forEach(needed::add);
    return needed;
  }

  /// Returns whether [#deltasFor] returns the delta log for a segment that is not dropped.
  public boolean isNeeded(DeltaLogMeta delta) {
    return delta.segment() != null
        ? owners.containsKey(delta.id())
        : records.values().stream()
            .anyMatch(r -> !r.isDropped() && isUnmatched(delta, r.meta(), r.knownDeletes()));
  }

  /// Returns the number of records that list a delta log as their own.
  int ownersOf(long deltaId) {
    return owners.getOrDefault(deltaId, 0);
  }

  private static boolean isUnmatched(
      DeltaLogMeta delta, SegmentMeta segment, SegmentDeletes known) {
    return mayDeleteFrom(delta, segment) && delta.maxTs().isAfter(known.matchedTs());
  }

  /// Returns whether the delta log may delete rows that the segment's files still contain, judging
  /// by shard and timestamps.
  public static boolean mayDeleteFrom(DeltaLogMeta delta, SegmentMeta segment) {
    return delta.vchannel().equals(segment.location().vchannel())
        && delta.maxTs().isAfter(segment.stats().minTs())
        && delta.maxTs().isAfter(segment.deletesAppliedTs());
  }

  /// Returns the segments that still have a record and were compacted directly into `segment`.
  public List<SegmentId> inputsOf(SegmentId segment) {
    return List.copyOf(inputs.getOrDefault(segment, Set.of()));
  }

  /// Returns the live segments that now hold the rows of `segment`, following compactions
  /// transitively. A live segment is its own successor.
  ///
  /// @return a new set, which is empty if no row remains or the record has been removed
  public SortedSet<SegmentId> successors(SegmentId segment) {
    return liveSuccessors(segment, Set.of());
  }

  /// Returns whether all remaining rows of `segment` were compacted, directly or transitively, into
  /// segments among `holders`. This is false for a live segment.
  public boolean isCovered(SegmentId segment, Set<SegmentId> holders) {
    return liveSuccessors(segment, holders).isEmpty();
  }

  /// Follows `replacedBy` from `segment` to the live segments, skipping successors among `holders`.
  private SortedSet<SegmentId> liveSuccessors(SegmentId segment, Set<SegmentId> holders) {
    SortedSet<SegmentId> live = new TreeSet<>();
    Set<SegmentId> seen = new TreeSet<>();
    Deque<SegmentId> queue = new ArrayDeque<>(List.of(segment));
    while (!queue.isEmpty()) {
      SegmentRecord record = records.get(queue.remove());
      if (record == null || !seen.add(record.id())) {
        continue;
      }
      if (record.isLive()) {
        live.add(record.id());
      }
      record.replacedBy().stream()
          .filter(successor -> !holders.contains(successor))
          .forEach(queue::add);
    }
    return live;
  }

  /// Returns the number of rows in the files of the live segments.
  long storedRows() {
    return storedRows;
  }

  /// Returns how many of the [#storedRows] are known to be deleted.
  long deletedRows() {
    return deletedRows;
  }

  long storedBytes() {
    return storedBytes;
  }

  boolean isEmpty() {
    return records.isEmpty() && deltas.isEmpty() && checkpoints.isEmpty();
  }

  void put(SegmentRecord record) {
    removeSegment(record.id());
    records.put(record.id(), record);
    count(record, /* sign= */ 1);
    for (SegmentId output : record.replacedBy()) {
      inputs.computeIfAbsent(output, _ -> new TreeSet<>()).add(record.id());
    }
  }

  void removeSegment(SegmentId segment) {
    SegmentRecord removed = records.remove(segment);
    if (removed != null) {
      count(removed, /* sign= */ -1);
      for (SegmentId output : removed.replacedBy()) {
        inputs.computeIfPresent(
            output, (_, ids) -> ids.remove(segment) && ids.isEmpty() ? null : ids);
      }
    }
  }

  private void count(SegmentRecord record, int sign) {
    storedBytes += sign * record.meta().stats().sizeBytes();
    for (long log : record.knownDeletes().logs()) {
      owners.merge(log, sign, (a, b) -> a + b == 0 ? null : a + b);
    }
    if (record.isLive()) {
      storedRows += (long) sign * record.meta().stats().rows();
      deletedRows += (long) sign * record.knownDeletes().rows();
    }
  }

  void put(DeltaLogMeta delta) {
    deltas.put(delta.id(), delta);
    if (delta.segment() == null) {
      shardDeltas.put(delta.id(), delta);
    }
  }

  void removeDelta(long deltaId) {
    deltas.remove(deltaId);
    shardDeltas.remove(deltaId);
  }

  void put(ChannelCheckpoint checkpoint) {
    checkpoints.put(checkpoint.vchannel(), checkpoint);
  }

  void clear() {
    records.clear();
    inputs.clear();
    deltas.clear();
    shardDeltas.clear();
    owners.clear();
    storedBytes = 0;
    storedRows = 0;
    deletedRows = 0;
    checkpoints.clear();
  }
}
