package io.elanus.role.streaming.flush;

import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.VChannel;
import io.elanus.base.loop.Futures;
import io.elanus.base.time.HybridTs;
import io.elanus.role.streaming.recovery.FlushPoint;
import io.elanus.role.streaming.recovery.RecoveryStore;
import io.elanus.role.streaming.txn.WalUnit;
import io.elanus.wire.service.DataCoordService;
import io.elanus.wire.service.DataCoordService.ChannelCheckpoint;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// Tracks how far a [Flusher] has consumed its log and saves the resulting [FlushPoint]s.
///
/// A flush point is first reported to the coordinator and then persisted in the [RecoveryStore].
/// Only then does [#retentionPosition()] advance and allow the log to be truncated.
///
/// Confined to the flusher's event loop, on which all futures complete; [#retentionPosition()] and
/// [#consumedTick()] are thread-safe.
final class FlushCheckpointer {
  /// The number of idle shards whose flush points advance in each round, even without any writes.
  private static final int MIN_IDLE_SAVES = 8;

  /// A round advances one more idle shard for each this many bytes consumed since the previous one.
  /// Idle shards therefore retain at most about this much of the log each.
  private static final long BYTES_PER_IDLE_SAVE = 256 << 10;

  private final DataCoordService dataCoord;
  private final RecoveryStore store;
  private final FlushRetrier retry;
  private final Map<VChannel, ShardFlushState> shards;

  /// The VChannels that the next [#saveDue] covers.
  private final TreeSet<VChannel> due = new TreeSet<>();

  /// The dropped VChannels whose flush points have yet to be deleted.
  private final List<VChannel> dropped = new ArrayList<>();

  private MessageId nextPosition;
  private long bytesSinceRound;
  private @Nullable MessageId pinned;
  private volatile HybridTs consumedTick;
  private volatile MessageId retentionPosition;

  /// Creates a checkpointer for a flusher that starts consuming at position `from`.
  ///
  /// @param shards a live view of the flusher's shards
  /// @param tick the last tick before `from`, or zero if it is unknown
  FlushCheckpointer(
      DataCoordService dataCoord,
      RecoveryStore store,
      FlushRetrier retry,
      Map<VChannel, ShardFlushState> shards,
      MessageId from,
      HybridTs tick) {
    this.dataCoord = dataCoord;
    this.store = store;
    this.retry = retry;
    this.shards = shards;
    this.nextPosition = from;
    this.retentionPosition = from;
    this.consumedTick = tick;
  }

  /// Returns the first position that has not been consumed.
  MessageId nextPosition() {
    return nextPosition;
  }

  HybridTs consumedTick() {
    return consumedTick;
  }

  /// Returns the first position that the log must retain.
  MessageId retentionPosition() {
    return retentionPosition;
  }

  void markConsumed(WalUnit unit) {
    nextPosition = unit.last().next();
    consumedTick = unit.tick();
    bytesSinceRound += unit.heapBytes();
  }

  /// Advances to the position and tick of a fully processed delivery.
  void advanceTo(MessageId position, HybridTs tick) {
    if (position.isAfter(nextPosition)) {
      nextPosition = position;
    }
    consumedTick = HybridTs.max(consumedTick, tick);
  }

  /// Retains the message at `position` until [#unpin], even if all flush points pass it.
  void pin(MessageId position) {
    pinned = position;
  }

  void unpin() {
    pinned = null;
  }

  void markDue(VChannel vchannel) {
    due.add(vchannel);
  }

  boolean hasDue() {
    return !due.isEmpty();
  }

  /// Deletes the flush point of `vchannel` with the next save.
  void markDropped(VChannel vchannel) {
    dropped.add(vchannel);
  }

  /// Saves the flush points of the VChannels passed to [#markDue].
  CompletableFuture<?> saveDue() {
    List<ShardFlushState> selected =
        due.stream().map(shards::get).filter(Objects::nonNull).toList();
    due.clear();
    return save(selected);
  }

  /// Runs a periodic round. It saves the flush points that are due, awaited or before `horizon`,
  /// and a share of the others, oldest first. Those move only because the log or time advances, and
  /// saving them all would cost a write per idle collection and round.
  CompletableFuture<?> saveRound(MessageId horizon) {
    List<ShardFlushState> selected = new ArrayList<>();
    List<ShardFlushState> idle = new ArrayList<>();
    for (ShardFlushState shard : shards.values()) {
      boolean isDue =
          due.contains(shard.vchannel())
              || shard.isCheckpointAwaited()
              || horizon.isAfter(shard.savedPosition());
      (isDue ? selected : idle).add(shard);
    }
    idle.sort(
        Comparator.comparing(ShardFlushState::savedPosition)
            .thenComparing(ShardFlushState::savedTick));
    idle.stream()
        .filter(shard -> unsavedPoint(shard) != null)
        .limit(MIN_IDLE_SAVES + bytesSinceRound / BYTES_PER_IDLE_SAVE)
        .forEach(selected::add);
    due.clear();
    bytesSinceRound = 0;
    return save(selected);
  }

  /// Returns the shard's current flush point, or null if it is saved or replay has not reached it.
  private @Nullable FlushPoint unsavedPoint(ShardFlushState shard) {
    if (shard.start().isAfter(nextPosition)) {
      return null;
    }
    FlushPoint point = shard.flushPoint(nextPosition, consumedTick);
    return shard.isSaved(point) ? null : point;
  }

  /// Saves the flush points of `selected` that have changed. Fails with CHANNEL_NOT_AVAILABLE if
  /// another term owns the channel.
  CompletableFuture<?> save(List<ShardFlushState> selected) {
    List<CompletableFuture<Optional<FlushPoint>>> reports = new ArrayList<>();
    for (ShardFlushState shard : selected) {
      FlushPoint point = unsavedPoint(shard);
      if (point != null) {
        reports.add(report(point, shard.truncationTick()));
      }
    }
    List<VChannel> obsolete = List.copyOf(dropped);
    return Futures.allOf(reports)
        .thenApply(_ -> reports.stream().flatMap(report -> report.join().stream()).toList())
        .thenCompose(accepted -> persist(accepted, obsolete));
  }

  /// Fails with CHANNEL_NOT_AVAILABLE if another term owns the channel.
  CompletableFuture<Void> checkOwnership() {
    return retry.call(
        "checking the channel's owner",
        e -> e.code() == ErrorCode.CHANNEL_NOT_AVAILABLE,
        store::checkOwnership);
  }

  /// Returns `point` once the coordinator has accepted it, or empty if its collection is dropped or
  /// not yet in the catalog.
  private CompletableFuture<Optional<FlushPoint>> report(
      FlushPoint point, HybridTs truncationTick) {
    ChannelCheckpoint checkpoint =
        new ChannelCheckpoint(point.vchannel(), point.position(), point.tick(), truncationTick);
    return retry
        .callCoordinator(
            "reporting the checkpoint of " + point.vchannel(),
            FlushRetrier::isCollectionMissing,
            context -> dataCoord.reportCheckpoint(context, checkpoint))
        .handle((_, failure) -> failure == null ? Optional.of(point) : Optional.empty());
  }

  private CompletableFuture<Void> persist(List<FlushPoint> points, List<VChannel> obsolete) {
    if (points.isEmpty() && obsolete.isEmpty()) {
      updateRetentionPosition();
      return CompletableFuture.completedFuture(null);
    }
    // A resync creates a dropped VChannel again, whose new point replaces the old one.
    List<VChannel> deleted = new ArrayList<>(obsolete);
    points.forEach(point -> deleted.removeIf(point.vchannel()::equals));
    return retry
        .call(
            "saving flush points",
            e -> e.code() == ErrorCode.CHANNEL_NOT_AVAILABLE,
            () -> store.saveFlushPoints(points, deleted))
        .thenRun(() -> {
          for (FlushPoint point : points) {
            ShardFlushState shard = shards.get(point.vchannel());
            if (shard != null) {
              shard.markSaved(point);
            }
          }
          dropped.removeAll(obsolete);
          updateRetentionPosition();
        });
  }

  private void updateRetentionPosition() {
    MessageId lowest = pinned == null ? nextPosition : pinned;
    for (ShardFlushState shard : shards.values()) {
      lowest = MessageId.min(lowest, shard.savedPosition());
    }
    retentionPosition = lowest;
  }
}
