package io.elanus.role.streaming.flush;

import io.elanus.base.id.CollectionId;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.id.VChannel;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.segment.growing.GrowingRows;
import io.elanus.role.streaming.memory.WalMemory;
import io.elanus.role.streaming.recovery.FlushPoint;
import io.elanus.role.streaming.txn.WalUnit;
import io.elanus.wire.message.Message;
import io.elanus.wire.meta.CollectionMeta;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/// The flusher's state for one VChannel: buffered rows and deletes, flushed segments, the versions
/// of the collection along the log, and the last saved flush point.
///
/// Confined to the flusher's event loop.
final class ShardFlushState {
  private final VChannel vchannel;
  private final MessageId start;
  private final WalMemory memory;
  private final List<Version> versions = new ArrayList<>();
  private final TreeMap<SegmentId, SegmentBuffer> buffers = new TreeMap<>();

  /// The flushed segments and the positions of their first rows. An entry with an unknown position
  /// (`NONE`) is kept until the shard is fully flushed and the replay has passed `replayEnd`.
  private final TreeMap<SegmentId, MessageId> flushedSegments = new TreeMap<>();

  /// The end of the log at recovery. Rows of segments that an earlier owner flushed precede it.
  private MessageId replayEnd = MessageId.NONE;

  private DeltaBuffer deltas = new DeltaBuffer();
  private long insertedBytes;

  /// Deletes up to this time tick are already in delta logs.
  private HybridTs deltaTick;

  private HybridTs truncationTick = HybridTs.ZERO;
  private MessageId saved;
  private HybridTs savedTick;

  /// Whether `saved` and `savedTick` come from a saved [FlushPoint] rather than the shard's
  /// creation.
  private boolean reported;

  /// Whether a delta log was flushed after `saved`.
  private boolean hasUnsavedDeltas;

  /// The collection metadata in effect after `position`.
  private record Version(MessageId position, CollectionMeta collection) {}

  private ShardFlushState(
      VChannel vchannel,
      MessageId start,
      CollectionMeta collection,
      FlushPoint.Ahead ahead,
      HybridTs tick,
      WalMemory memory) {
    this.vchannel = vchannel;
    this.start = start;
    this.saved = start;
    this.savedTick = tick;
    this.memory = memory;
    this.deltaTick = ahead.deltaTick();
    versions.add(new Version(MessageId.NONE, trimmed(collection)));
    ahead.segments().forEach(id -> flushedSegments.put(id, MessageId.NONE));
  }

  /// Returns the state of a VChannel whose CreateCollection message is at `id`.
  static ShardFlushState created(
      VChannel vchannel, MessageId id, CollectionMeta collection, WalMemory memory) {
    return new ShardFlushState(
        vchannel, id, collection, FlushPoint.Ahead.NOTHING, HybridTs.ZERO, memory);
  }

  /// Returns the state at `point`, from which the log is replayed up to `replayEnd`.
  static ShardFlushState recovered(FlushPoint point, MessageId replayEnd, WalMemory memory) {
    ShardFlushState shard =
        new ShardFlushState(
            point.vchannel(),
            point.position(),
            point.collection(),
            point.ahead(),
            point.tick(),
            memory);
    shard.replayEnd = replayEnd;
    shard.reported = true;
    return shard;
  }

  VChannel vchannel() {
    return vchannel;
  }

  CollectionMeta collection() {
    return versions.getLast().collection();
  }

  CollectionId collectionId() {
    return collection().id();
  }

  /// Returns the position at which consumption starts; earlier messages are already flushed.
  MessageId start() {
    return start;
  }

  /// Marks segments that the coordinator already has, so that their rows are skipped.
  void markFlushed(Collection<SegmentId> ids) {
    ids.forEach(id -> flushedSegments.putIfAbsent(id, MessageId.NONE));
  }

  void insert(Message.Insert insert, HybridTs rowTs, WalUnit unit) {
    if (!flushedSegments.containsKey(insert.segmentId())) {
      buffers
          .computeIfAbsent(insert.segmentId(), _ -> newBuffer(insert, rowTs))
          .add(insert, rowTs, unit, insertedBytes);
    }
    insertedBytes += insert.rows().sizeBytes();
  }

  /// Returns the bytes of the shard's rows from the first one of `buffer` on.
  long bytesInsertedSince(SegmentBuffer buffer) {
    return insertedBytes - buffer.shardOffset();
  }

  /// Returns the bytes of the shard's rows from the latest insert into `buffer` on.
  long bytesInsertedSinceLatest(SegmentBuffer buffer) {
    return insertedBytes - buffer.latestShardOffset();
  }

  /// A schema change seals all segments, so the current fields are those of all the segment's rows.
  private SegmentBuffer newBuffer(Message.Insert first, HybridTs tick) {
    GrowingRows rows = memory.growingRows().open(first.segmentId(), tick, collection().schema());
    return new SegmentBuffer(first.segmentId(), first.partitionId(), rows, memory, insertedBytes);
  }

  void delete(Message.Delete delete, HybridTs tick, MessageId from) {
    if (tick.isAfter(deltaTick) && delete.keys().size() > 0) {
      long before = deltas.bytes();
      deltas.add(delete, tick, from);
      memory.deletes().force(deltas.bytes() - before);
    }
  }

  /// Adds a version and forgets those at which no flush point can lie, so that a single unflushed
  /// row cannot retain every later version.
  void alter(MessageId id, CollectionMeta after) {
    Set<MessageId> needed = new TreeSet<>();
    buffers.values().forEach(buffer -> needed.add(versionAt(buffer.firstPosition()).position()));
    if (!deltas.isEmpty()) {
      needed.add(versionAt(deltas.firstPosition()).position());
    }
    versions.removeIf(version -> !needed.contains(version.position()));
    versions.add(new Version(id, trimmed(after)));
  }

  /// Removes the partitions and the properties that the flusher does not use. Every shard has a
  /// copy of the rest, in memory and in its flush point.
  private static CollectionMeta trimmed(CollectionMeta collection) {
    Map<String, String> properties = new TreeMap<>(collection.options().properties());
    properties.keySet().retainAll(Set.of(PropertyKeys.TTL_SECONDS, PropertyKeys.TTL_FIELD));
    return collection
        .withPartitions(List.of())
        .withOptions(new CollectionMeta.Options(collection.options().consistency(), properties));
  }

  Collection<SegmentBuffer> buffers() {
    return buffers.values();
  }

  @Nullable SegmentBuffer buffer(SegmentId id) {
    return buffers.get(id);
  }

  /// Frees the buffer of a flushed or dropped segment and ignores its rows from now on.
  void release(SegmentBuffer buffer) {
    buffer.close();
    buffers.remove(buffer.id());
    flushedSegments.put(buffer.id(), buffer.firstPosition());
  }

  void dropPartition(PartitionId partition) {
    for (SegmentBuffer buffer : List.copyOf(buffers.values())) {
      if (buffer.partition().equals(partition)) {
        release(buffer);
      }
    }
  }

  /// Discards all buffered data because the collection was truncated at `tick`.
  void truncate(HybridTs tick) {
    discard();
    truncationTick = tick;
  }

  /// Returns the tick of the last truncation consumed by this instance, or zero.
  HybridTs truncationTick() {
    return truncationTick;
  }

  void discard() {
    for (SegmentBuffer buffer : List.copyOf(buffers.values())) {
      release(buffer);
    }
    clearDeltas();
  }

  DeltaBuffer deltas() {
    return deltas;
  }

  /// Records that `written` has been flushed and starts a new delete buffer.
  void markDeltasFlushed(DeltaBuffer written) {
    deltaTick = HybridTs.max(deltaTick, written.lastTick());
    hasUnsavedDeltas = true;
    clearDeltas();
  }

  private void clearDeltas() {
    memory.deletes().shrink(deltas.bytes());
    deltas = new DeltaBuffer();
  }

  /// Computes the flush point, given that the log has been consumed up to position `next`
  /// (exclusive) and tick `consumedTick`.
  FlushPoint flushPoint(MessageId next, HybridTs consumedTick) {
    MessageId position = next;
    HybridTs oldest = HybridTs.MAX;
    for (SegmentBuffer buffer : buffers.values()) {
      position = MessageId.min(position, buffer.firstPosition());
      oldest = HybridTs.min(oldest, buffer.firstTick());
    }
    if (!deltas.isEmpty()) {
      position = MessageId.min(position, deltas.firstPosition());
      oldest = HybridTs.min(oldest, deltas.firstTick());
    }
    boolean fullyFlushed = position.equals(next);
    // Everything before the oldest buffered message is flushed.
    HybridTs tick = HybridTs.max(savedTick, fullyFlushed ? consumedTick : oldest.plus(-1));
    // The flushed segments whose rows a replay from this position may encounter and must skip.
    TreeSet<SegmentId> ahead = new TreeSet<>();
    for (var entry : flushedSegments.entrySet()) {
      if (entry.getValue().isNone() || !position.isAfter(entry.getValue())) {
        ahead.add(entry.getKey());
      }
    }
    // Amid the skipped rows of a flushed segment, nothing is buffered either. Forgetting it there
    // would overwrite its files with the remaining rows.
    if (fullyFlushed && next.isAfter(replayEnd)) {
      ahead.clear();
    }
    return new FlushPoint(
        vchannel,
        position,
        tick,
        versionAt(position).collection(),
        new FlushPoint.Ahead(List.copyOf(ahead), deltaTick));
  }

  private Version versionAt(MessageId position) {
    Version found = versions.getFirst();
    for (Version version : versions) {
      if (position.isAfter(version.position())) {
        found = version;
      }
    }
    return found;
  }

  /// Records that `point` has been reported to the coordinator and persisted.
  void markSaved(FlushPoint point) {
    saved = point.position();
    savedTick = point.tick();
    reported = true;
    hasUnsavedDeltas = false;
    flushedSegments.keySet().retainAll(new TreeSet<>(point.ahead().segments()));
    while (versions.size() > 1 && saved.isAfter(versions.get(1).position())) {
      versions.removeFirst();
    }
  }

  /// Returns the position at which consumption would resume after a crash.
  MessageId savedPosition() {
    return saved;
  }

  HybridTs savedTick() {
    return savedTick;
  }

  /// Returns whether compaction waits for this shard's checkpoint: to apply new delta logs, or to
  /// remove rows as they expire.
  boolean isCheckpointAwaited() {
    return hasUnsavedDeltas || collection().ttlMs() > 0 || collection().expiryField() != null;
  }

  boolean isSaved(FlushPoint point) {
    return reported && saved.equals(point.position()) && savedTick.equals(point.tick());
  }
}
