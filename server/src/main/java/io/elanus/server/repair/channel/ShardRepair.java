package io.elanus.server.repair.channel;

import io.elanus.base.id.MessageId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.log.Gap;
import io.elanus.role.coord.segment.SegmentRecord;
import io.elanus.role.streaming.recovery.FlushPoint;
import io.elanus.role.streaming.recovery.RecoveryStore;
import io.elanus.role.streaming.shard.ShardState;
import io.elanus.role.streaming.txn.WalUnit;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.PartitionMeta;
import io.elanus.wire.service.StreamingService.UnflushedSegment;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;

/// Decides which units of a damaged log one shard keeps: all intact ones, before and after the
/// gaps, that its consumers can replay. They cannot replay an insert whose change of schema is
/// lost, or anything if the log has neither the shard's flush point nor its creation.
///
/// Not thread-safe.
public final class ShardRepair {
  /// The unflushed writes that a shard loses, all of which are between the ticks `since` and
  /// `until`.
  ///
  /// @param gaps the number of gaps that may have held some of them
  /// @param rows a lower bound, like `deletes`, because the contents of a gap are unknown
  public record Loss(
      VChannel vchannel,
      CollectionMeta collection,
      HybridTs since,
      HybridTs until,
      int gaps,
      long rows,
      long deletes,
      long keptRows) {}

  @FunctionalInterface
  interface Appender {
    /// Returns the tick of the appended message.
    HybridTs append(WalMessage message);
  }

  private final VChannel vchannel;
  private final CollectionMeta collection;
  private final Set<SegmentId> flushed = new HashSet<>();

  /// The unflushed segments, with the rows that they keep.
  private final Map<SegmentId, UnflushedSegment> segments = new TreeMap<>();

  /// The stored state shows that the shard has no message at the positions `(lastMessage,
  /// statePosition]`.
  private final long statePosition;

  private long lastMessage = Long.MAX_VALUE;

  /// The position from which the shard is replayed, or -1 while it is unknown.
  private long start = -1;

  /// Whether the log has the shard's flush point or its creation.
  private boolean isReplayable;

  /// Whether the stored state and the log no longer yield the shard's state.
  private boolean isStale;

  /// The number of gaps that may have held its unflushed writes.
  private int gaps;

  private HybridTs lostSince = HybridTs.ZERO;
  private HybridTs lostUntil = HybridTs.ZERO;
  private HybridTs flushPointTick;
  private int schemaVersion;
  private long storedRows;
  private long lostRows;
  private long lostDeletes;

  /// Creates the repair of a shard whose log has no position before `first`.
  ShardRepair(
      VChannel vchannel,
      CollectionMeta collection,
      RecoveryStore.Checkpoint stored,
      StoredCatalog catalog,
      long first) {
    this.vchannel = vchannel;
    this.collection = collection;
    this.statePosition = stored.state().position().value();
    this.flushPointTick = collection.createdTs();
    for (SegmentRecord record : catalog.segments().values()) {
      if (record.meta().location().vchannel().equals(vchannel)) {
        flushed.add(record.id());
      }
    }
    FlushPoint point = stored.flushPoints().get(vchannel);
    for (ShardState.Snapshot shard : stored.state().shards()) {
      if (shard.vchannel().equals(vchannel)) {
        start = shard.createdAt().value();
        lastMessage = shard.lastMessage() == null ? statePosition : shard.lastMessage().value();
        storedRows =
            shard.unflushed().stream()
                .filter(each -> !flushed.contains(each.id()))
                .mapToLong(UnflushedSegment::rows)
                .sum();
      }
    }
    if (point != null && point.position().value() >= start) {
      start = point.position().value();
      isReplayable = start >= first;
      flushPointTick = point.tick();
      schemaVersion = point.collection().schema().version();
      flushed.addAll(point.ahead().segments());
    }
  }

  /// Passes over a gap between the ticks `before` and `after`.
  void skip(Gap gap, HybridTs before, HybridTs after) {
    boolean isAfterState = gap.to() - 1 > statePosition;
    isStale |= isAfterState;
    boolean wasIdle = isReplayable && !isAfterState && lastMessage < Math.max(start, gap.from());
    if (start < gap.to() && !wasIdle) {
      if (gaps++ == 0) {
        lostSince = HybridTs.max(before, flushPointTick);
      }
      lostUntil = after;
      isStale = true;
    }
  }

  /// Returns whether the new log keeps `unit`, the next one of this shard.
  boolean keep(WalUnit unit) {
    if (unit.first().value() < start) {
      return true;
    }
    if (unit.messages().getFirst().body() instanceof Message.CreateCollection create) {
      // Only a resync creates a shard twice, and the loss of its drop would hide that.
      isStale &= lastMessage != Long.MAX_VALUE;
      start = unit.first().value();
      isReplayable = true;
      gaps = 0;
      schemaVersion = create.collection().schema().version();
      segments.clear();
    }
    boolean isKept =
        gaps == 0 || (isReplayable && unit.messages().stream().allMatch(this::fitsSchema));
    if (!isKept) {
      lostUntil = unit.tick();
    }
    unit.messages().forEach(message -> count(message, isKept));
    return isKept;
  }

  /// Lets the shard lose all its unflushed writes, and restart at the end of the log.
  void giveUp() {
    isReplayable = false;
    lostSince = flushPointTick;
    lostRows += keptRows();
    segments.clear();
  }

  /// The gap may have changed the schema.
  private boolean fitsSchema(WalMessage message) {
    return !(message.body() instanceof Message.Insert insert)
        || insert.schemaVersion() == schemaVersion;
  }

  private void count(WalMessage message, boolean isKept) {
    switch (message.body()) {
      case Message.Insert insert when flushed.contains(insert.segmentId()) -> {}
      case Message.Insert insert when isKept -> {
        UnflushedSegment old = segments.get(insert.segmentId());
        long rows = insert.rows().rows() + (old == null ? 0 : old.rows());
        segments.put(
            insert.segmentId(),
            new UnflushedSegment(
                insert.segmentId(), insert.partitionId(), rows, message.timeTick()));
      }
      case Message.Insert insert -> lostRows += insert.rows().rows();
      case Message.Delete delete when !isKept -> lostDeletes += delete.keys().size();
      case Message.AlterCollection alter when isKept ->
          schemaVersion = alter.after().schema().version();
      case Message.TruncateCollection _ when isKept -> segments.clear();
      default -> {}
    }
  }

  boolean isStale() {
    return isStale;
  }

  /// Appends the messages that bring the consumers of a stale shard in line with the catalog, since
  /// seals and DDL may be lost too.
  ///
  /// @return the shard's state after them, or nothing if it has to restart at the end of the log
  Optional<ShardState.Snapshot> close(Appender log) {
    if (!isReplayable) {
      return Optional.empty();
    }
    List<PartitionId> partitions = collection.partitions().stream().map(PartitionMeta::id).toList();
    List<ShardState.Sealed> sealed = new ArrayList<>();
    for (UnflushedSegment segment : segments.values()) {
      PartitionId partition = segment.partitionId();
      if (partitions.contains(partition)) {
        Message seal = new Message.Flush(collection.id(), partition, segment.id());
        sealed.add(new ShardState.Sealed(segment, log.append(WalMessage.of(vchannel, seal))));
      } else {
        log.append(WalMessage.of(vchannel, new Message.DropPartition(collection.id(), partition)));
      }
    }
    segments.values().removeIf(segment -> !partitions.contains(segment.partitionId()));
    boolean isChanged = schemaVersion != collection.schema().version();
    log.append(
        WalMessage.of(
            vchannel, new Message.AlterCollection(collection, collection.name(), isChanged)));
    return Optional.of(
        new ShardState.Snapshot(
            vchannel,
            new MessageId(start),
            collection,
            partitions,
            /* growing= */ List.of(),
            sealed,
            /* lastMessage= */ null));
  }

  private long keptRows() {
    return segments.values().stream().mapToLong(UnflushedSegment::rows).sum();
  }

  Optional<Loss> loss() {
    long kept = keptRows();
    long rows = Math.max(lostRows, storedRows - kept);
    return gaps == 0
        ? Optional.empty()
        : Optional.of(
            new Loss(vchannel, collection, lostSince, lostUntil, gaps, rows, lostDeletes, kept));
  }
}
