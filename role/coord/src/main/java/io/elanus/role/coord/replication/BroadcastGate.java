package io.elanus.role.coord.replication;

import io.elanus.base.error.DbException;
import io.elanus.base.id.BroadcastId;
import io.elanus.base.loop.Futures;
import io.elanus.base.time.HybridTs;
import io.elanus.wire.message.Message;
import io.elanus.wire.service.StreamingService.LogEntry;
import java.util.LinkedHashSet;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// Holds a broadcast back from a secondary until the files that it refers to are there, or while
/// the secondary captures a sync point that precedes it. Uploads continue across reconnects.
///
/// Confined to the replication loop.
final class BroadcastGate {
  /// The copies of a broadcast follow each other closely, so few results need to be remembered.
  private static final int MAX_REMEMBERED = 256;

  private final FileShipper shipper;
  private final Runnable onOpened;
  private final Consumer<DbException> onFailed;
  private final Set<BroadcastId> preparing = new TreeSet<>();
  private final LinkedHashSet<BroadcastId> prepared = new LinkedHashSet<>();
  private long heldSyncPoint;

  /// The tick of a copy of the held sync point, once one has been read.
  private HybridTs syncPointTick = HybridTs.MAX;

  BroadcastGate(FileShipper shipper, Runnable onOpened, Consumer<DbException> onFailed) {
    this.shipper = shipper;
    this.onOpened = onOpened;
    this.onFailed = onFailed;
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
    onOpened.run();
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
      shipper.prepare(body).whenComplete((_, failure) -> onPrepared(id, failure));
    }
    return false;
  }

  private void onPrepared(BroadcastId id, @Nullable Throwable failure) {
    preparing.remove(id);
    if (failure != null) {
      onFailed.accept(Futures.errorOf(failure));
      return;
    }
    prepared.add(id);
    if (prepared.size() > MAX_REMEMBERED) {
      prepared.removeFirst();
    }
    onOpened.run();
  }
}
