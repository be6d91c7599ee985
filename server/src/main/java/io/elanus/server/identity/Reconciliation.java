package io.elanus.server.identity;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.PChannel;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.Clock;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.log.Gap;
import io.elanus.engine.log.WalBackend;
import io.elanus.engine.log.WalLog;
import io.elanus.engine.log.WalOpenOptions;
import io.elanus.engine.log.WalReader;
import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.role.coord.balance.ChannelAssignment;
import io.elanus.role.coord.broadcast.LostCopies;
import io.elanus.role.coord.catalog.CatalogKeys;
import io.elanus.role.coord.context.CoordConfig;
import io.elanus.role.coord.segment.SegmentChange;
import io.elanus.role.coord.tso.Tso;
import io.elanus.role.streaming.recovery.FlushPoint;
import io.elanus.role.streaming.recovery.LogReplay;
import io.elanus.role.streaming.recovery.RecoveryStore;
import io.elanus.role.streaming.recovery.RepairedLog;
import io.elanus.role.streaming.shard.ChannelState;
import io.elanus.role.streaming.shard.ShardState;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.PartitionMeta;
import io.elanus.wire.meta.ReplicateCheckpoint;
import io.elanus.wire.meta.ReplicationState;
import io.elanus.wire.service.DataCoordService.ChannelCheckpoint;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BiFunction;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Rewrites mismatched metadata so that a server can start on it. It changes no object and appends
/// to no log, and can be repeated after a crash.
///
/// The catalog decides which shards exist. A shard keeps its unflushed writes if the log still has
/// all of them and agrees with the catalog; otherwise it restarts at the end of the log. Terms,
/// timestamps and ids move past those that the lost metadata may have allocated.
///
/// Not thread-safe. Methods block.
public final class Reconciliation {
  private static final Logger log = LoggerFactory.getLogger(Reconciliation.class);

  /// An id that no member has, so that the coordinator reassigns the channel.
  static final NodeId NO_NODE = new NodeId(0);

  private final MetaStore meta;
  private final WalBackend wal;
  private final Clock clock;
  private final boolean isForeignWal;

  /// Creates a reconciliation, which replays no log if `wal` belongs to another deployment.
  public Reconciliation(MetaStore meta, WalBackend wal, Clock clock, boolean isForeignWal) {
    this.meta = meta;
    this.wal = wal;
    this.clock = clock;
    this.isForeignWal = isForeignWal;
  }

  void run(CoordConfig.Channels channels) {
    Map<PChannel, Map<VChannel, CollectionMeta>> shards = new TreeMap<>();
    for (int i = 0; i < channels.count(); i++) {
      shards.put(PChannel.of(channels.prefix(), i), new TreeMap<>());
    }
    for (KeyValue entry : meta.range(KeyRange.prefix(CatalogKeys.COLLECTIONS)).join().entries()) {
      CollectionMeta collection = WireJson.read(entry.value(), CollectionMeta.class);
      for (VChannel vchannel : collection.vchannels()) {
        shards.computeIfAbsent(vchannel.pchannel(), _ -> new TreeMap<>()).put(vchannel, collection);
      }
    }
    shards.forEach(this::reconcile);
    // Ids start at a timestamp and are consumed more slowly than timestamps advance.
    HybridTs ids = new HybridTs(get(Tso.ID_KEY, Long.class).orElse(0L));
    raise(Tso.ID_KEY, ids.atMs(clock.wallMs()).value());
  }

  /// The state of a channel at the end of its log.
  ///
  /// @param state has the shards that can be replayed; the others restart at the end of the log
  /// @param intact those of its shards that have not lost a message
  /// @param isComplete whether the log still has everything that its replication source has sent
  /// @param gaps the positions that its readers must skip
  public record Replayed(
      ChannelState.Snapshot state, Set<VChannel> intact, boolean isComplete, List<Gap> gaps) {}

  private void reconcile(PChannel pchannel, Map<VChannel, CollectionMeta> catalog) {
    reconcile(
        pchannel,
        catalog,
        /* isLive= */ false,
        (stored, opened) -> {
          WalLog walLog = RepairedLog.of(opened, stored.gaps());
          ChannelState.Snapshot state = catalog.isEmpty() ? null : replay(stored.state(), walLog);
          Map<VChannel, ShardState.Snapshot> intact = intactShards(catalog, stored, state, walLog);
          ChannelState.Snapshot base = Objects.requireNonNullElse(state, stored.state());
          boolean isSameLog = !isForeignWal && !stored.state().position().isAfter(walLog.lastId());
          return Optional.of(
              new Replayed(
                  base.with(intact.values(), base.lastTick()),
                  intact.keySet(),
                  state != null && intact.size() == catalog.size(),
                  isSameLog ? stored.gaps() : List.of()));
        });
  }

  /// Makes the checkpoints of one channel agree with its log and with `catalog`, its shards.
  ///
  /// @param isLive whether the other processes of a cluster are running. The channel then keeps its
  ///   owner, whom the coordinator must ask to close it, and its log reuses no position if
  ///   possible.
  /// @param replay returns nothing if the checkpoints need no change
  public void reconcile(
      PChannel pchannel,
      Map<VChannel, CollectionMeta> catalog,
      boolean isLive,
      BiFunction<RecoveryStore.Checkpoint, WalLog, Optional<Replayed>> replay) {
    String key = ChannelAssignment.PREFIX + pchannel.name();
    ChannelAssignment former =
        get(key, ChannelAssignment.class).orElse(new ChannelAssignment(pchannel, NO_NODE, 0));
    // Terms count assignments, so the time exceeds any that the log has seen.
    long term = Math.max(clock.wallMs(), former.term() + 1);
    put(
        key,
        WireJson.write(new ChannelAssignment(pchannel, isLive ? former.node() : NO_NODE, term)));
    RecoveryStore store = new RecoveryStore(meta, pchannel, term);
    RecoveryStore.Checkpoint stored = store.claim().join();
    WalOpenOptions options =
        isLive
            ? new WalOpenOptions(stored.state().position(), /* isRepair= */ true)
            : WalOpenOptions.DEFAULT;
    try (WalLog walLog = wal.open(pchannel, term, options).join()) {
      replay.apply(stored, walLog).ifPresent(replayed -> save(store, catalog, walLog, replayed));
    }
  }

  private void save(
      RecoveryStore store,
      Map<VChannel, CollectionMeta> catalog,
      WalLog walLog,
      Replayed replayed) {
    ChannelState.Snapshot base = replayed.state();
    Set<VChannel> intact = replayed.intact();
    Map<VChannel, ShardState.Snapshot> shards = new TreeMap<>();
    base.shards().forEach(shard -> shards.put(shard.vchannel(), shard));
    MessageId end = walLog.lastId().next();
    catalog.forEach((vchannel, collection) -> {
      // The coordinator learns of a flush point before it is stored, so it may know a later one.
      if (!shards.containsKey(vchannel)
          || checkpointOf(vchannel, collection).position().isAfter(end)) {
        shards.put(vchannel, restart(store, vchannel, collection, end));
      }
    });
    raise(Tso.TIMESTAMP_KEY, base.lastTick().value() + 1);
    // A retry of a lost write must be applied again.
    store.deleteReceiptsBefore(HybridTs.MAX).join();
    LostCopies.markUnappended(
        meta, each -> each.pchannel().equals(walLog.pchannel()) && !intact.contains(each));
    ChannelState.Snapshot state =
        new ChannelState.Snapshot(
            walLog.lastId(),
            base.lastTick(),
            base.channelBytes(),
            List.copyOf(shards.values()),
            base.broadcasts().stream().filter(each -> intact.contains(each.vchannel())).toList(),
            replayed.isComplete() ? base.source() : sourceAfterLoss(),
            /* writers= */ List.of(),
            base.logBytes(),
            base.salvage());
    store.saveState(state, replayed.gaps()).join();
  }

  private static Map<VChannel, ShardState.Snapshot> intactShards(
      Map<VChannel, CollectionMeta> catalog,
      RecoveryStore.Checkpoint stored,
      ChannelState.@Nullable Snapshot replayed,
      WalLog walLog) {
    Map<VChannel, ShardState.Snapshot> intact = new TreeMap<>();
    for (ShardState.Snapshot shard :
        replayed == null ? List.<ShardState.Snapshot>of() : replayed.shards()) {
      CollectionMeta collection = catalog.get(shard.vchannel());
      if (collection != null
          && shard.collection().schema().version() == collection.schema().version()
          && Set.copyOf(shard.partitions()).equals(Set.copyOf(partitionsOf(collection)))
          && hasUnflushedRecords(walLog, stored, shard)) {
        intact.put(shard.vchannel(), shard);
      }
    }
    return intact;
  }

  /// Returns the state at the end of the log, or null if the log does not continue `state`.
  private ChannelState.@Nullable Snapshot replay(ChannelState.Snapshot state, WalLog walLog) {
    if (isForeignWal || state.position().isAfter(walLog.lastId())) {
      return null;
    }
    try {
      return LogReplay.run(state, walLog).snapshot();
    } catch (DbException e) {
      if (e.code() != ErrorCode.IO_KEY_NOT_FOUND && e.code() != ErrorCode.DATA_INTEGRITY) {
        throw e;
      }
      log.atWarn()
          .addKeyValue("pchannel", walLog.pchannel())
          .log("skipping the log: {}", e.getMessage());
      return null;
    }
  }

  private static boolean hasUnflushedRecords(
      WalLog walLog, RecoveryStore.Checkpoint stored, ShardState.Snapshot shard) {
    FlushPoint point = stored.flushPoints().get(shard.vchannel());
    return contains(walLog, point == null ? shard.createdAt() : point.position());
  }

  /// Returns whether the log is complete from `position` to its end.
  private static boolean contains(WalLog walLog, MessageId position) {
    if (position.isAfter(walLog.lastId().next())) {
      return false;
    }
    try (WalReader reader = walLog.read(position)) {
      reader.readBatch(/* maxBytes= */ 1);
      return true;
    } catch (DbException e) {
      if (e.code() != ErrorCode.IO_KEY_NOT_FOUND) {
        throw e;
      }
      return false;
    }
  }

  /// Moves both checkpoints of a shard to `position`, and returns its state there.
  private ShardState.Snapshot restart(
      RecoveryStore store, VChannel vchannel, CollectionMeta collection, MessageId position) {
    String key = SegmentChange.checkpointKey(collection.id(), vchannel);
    ChannelCheckpoint old = checkpointOf(vchannel, collection);
    log.atWarn()
        .addKeyValue("collection", collection.name())
        .addKeyValue("vchannel", vchannel)
        .addKeyValue("checkpointTick", old.tick())
        .log("the writes after the shard's checkpoint cannot be replayed and are lost");
    put(
        key,
        WireJson.write(
            new ChannelCheckpoint(
                vchannel, position, old.tick(), old.truncationTick(), old.emptyCompactionTick())));
    FlushPoint point =
        new FlushPoint(vchannel, position, old.tick(), collection, FlushPoint.Ahead.NOTHING);
    store.saveFlushPoints(List.of(point), List.of()).join();
    return new ShardState.Snapshot(
        vchannel,
        position,
        collection,
        partitionsOf(collection),
        /* growing= */ List.of(),
        /* sealed= */ List.of(),
        /* lastMessage= */ null);
  }

  /// Takes the replication role from the catalog, because the channel's state may predate a change.
  /// A secondary leaves its epoch, so that its link asks for a resync instead of skipping the gap.
  private @Nullable ReplicateCheckpoint sourceAfterLoss() {
    ReplicationState state =
        get(CatalogKeys.REPLICATION_STATE, ReplicationState.class).orElse(ReplicationState.NONE);
    String source = state.restore() == null ? state.source() : ReplicationState.RESTORE_SOURCE;
    return source == null
        ? null
        : new ReplicateCheckpoint(
            source, /* pchannel= */ "", /* epoch= */ 0, MessageId.NONE, HybridTs.ZERO);
  }

  private ChannelCheckpoint checkpointOf(VChannel vchannel, CollectionMeta collection) {
    return get(SegmentChange.checkpointKey(collection.id(), vchannel), ChannelCheckpoint.class)
        .orElseGet(() -> new ChannelCheckpoint(vchannel, MessageId.NONE, collection.createdTs()));
  }

  private static List<PartitionId> partitionsOf(CollectionMeta collection) {
    return collection.partitions().stream().map(PartitionMeta::id).toList();
  }

  /// Raises a bound of the [Tso].
  private void raise(String key, long bound) {
    if (get(key, Long.class).orElse(0L) < bound) {
      put(key, Long.toString(bound).getBytes(StandardCharsets.UTF_8));
    }
  }

  private <T> Optional<T> get(String key, Class<T> type) {
    return meta.get(key).join().map(entry -> WireJson.read(entry.value(), type));
  }

  private void put(String key, byte[] value) {
    meta.txn(Txn.put(key, value)).join();
  }
}
