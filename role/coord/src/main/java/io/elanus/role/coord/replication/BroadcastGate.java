package io.elanus.role.coord.replication;

import io.elanus.base.id.BroadcastId;
import io.elanus.base.loop.Futures;
import io.elanus.base.time.HybridTs;
import io.elanus.wire.message.Message;
import io.elanus.wire.service.StreamingService.LogEntry;
import java.util.LinkedHashSet;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/// Holds a broadcast back from a secondary until the files that it refers to are there, or while
/// the secondary captures a sync point that precedes it. Uploads continue across reconnects.
///
/// Confined to the replication loop.
final class BroadcastGate {
  /// The copies of a broadcast follow each other closely, so few results need to be remembered.
  private static final int MAX_REMEMBERED = 256;

  private final FileShipper shipper;
  private final Consumer<CompletableFuture<?>> resumeAfter;
  private final Set<BroadcastId> preparing = new TreeSet<>();
  private final LinkedHashSet<BroadcastId> prepared = new LinkedHashSet<>();
  private long heldSyncPoint;

  /// The tick of a copy of the held sync point, once one has been read.
  private HybridTs syncPointTick = HybridTs.MAX;

  /// Creates a gate that passes to `resumeAfter` each future whose success admits more broadcasts.
  BroadcastGate(FileShipper shipper, Consumer<CompletableFuture<?>> resumeAfter) {
    this.shipper = shipper;
    this.resumeAfter = resumeAfter;
  }

  boolean isPreparing() {
    return !preparing.isEmpty();
  }

  /// Holds the broadcasts after the sync point `id` until [#release]. A secondary's flusher would
  /// otherwise apply a drop or truncation before the point is captured.
  void holdAfter(long id) {
    heldSyncPoint = id;
    syncPointTick = HybridTs.MAX;
  }

  void release() {
    holdAfter(0);
    resumeAfter.accept(Futures.done());
  }

  /// Returns whether `copy` may be sent, and starts its uploads if necessary. All earlier
  /// broadcasts must have been admitted.
  boolean admits(LogEntry copy) {
    Message body = copy.head().body();
    if (body instanceof Message.SyncPoint point && point.id() == heldSyncPoint) {
      syncPointTick = copy.tick();
      return true;
    }
    BroadcastId id = Objects.requireNonNull(copy.head().header().broadcast()).id();
    if (copy.tick().isAfter(syncPointTick)) {
      return false;
    }
    if (!FileShipper.needsPreparation(body) || prepared.contains(id)) {
      return true;
    }
    if (preparing.add(id)) {
      resumeAfter.accept(
          shipper
              .prepare(body)
              .whenComplete((_, _) -> preparing.remove(id))
              .thenRun(() -> remember(id)));
    }
    return false;
  }

  private void remember(BroadcastId id) {
    prepared.add(id);
    if (prepared.size() > MAX_REMEMBERED) {
      prepared.removeFirst();
    }
  }
}
