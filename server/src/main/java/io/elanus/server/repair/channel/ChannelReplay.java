package io.elanus.server.repair.channel;

import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.log.Gap;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.role.coord.tso.Tso;
import io.elanus.role.streaming.recovery.FlushPoint;
import io.elanus.role.streaming.recovery.RecoveryStore;
import io.elanus.role.streaming.shard.ChannelState;
import io.elanus.role.streaming.shard.ShardState;
import io.elanus.role.streaming.txn.WalUnit;
import io.elanus.server.identity.Reconciliation.Replayed;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.MessageCodec;
import io.elanus.wire.message.MessageHeader;
import io.elanus.wire.message.WalMessage;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.function.Supplier;

/// Derives the state of a channel from the readable units of its damaged log, and decides through a
/// [ShardRepair] for each shard what it keeps.
///
/// Not thread-safe.
public final class ChannelReplay {
  private final RecoveryStore.Checkpoint stored;
  private final ChannelState state;
  private final Map<VChannel, ShardRepair> shards = new TreeMap<>();
  private final Deque<Gap> gaps = new ArrayDeque<>();

  /// Exceeds the ticks of the lost records too.
  private final HybridTs tickBound;

  private HybridTs lastTick = HybridTs.ZERO;

  /// Creates the replay of a log that has no position before `first`.
  public ChannelReplay(
      PChannel pchannel,
      RecoveryStore.Checkpoint stored,
      MetaStore meta,
      StoredCatalog catalog,
      long first) {
    this.stored = stored;
    this.state = ChannelState.of(stored.state());
    this.tickBound =
        new HybridTs(
            meta.get(Tso.TIMESTAMP_KEY)
                .join()
                .map(entry -> WireJson.read(entry.value(), Long.class))
                .orElse(0L));
    catalog
        .shardsOf(pchannel)
        .forEach((vchannel, collection) ->
            shards.put(vchannel, new ShardRepair(vchannel, collection, stored, catalog, first)));
  }

  /// Returns a record that every reader skips: the rollback of a transaction that has not begun.
  public static ByteBuffer placeholder(PChannel pchannel) {
    return encode(
        new WalMessage(
            MessageHeader.of(VChannel.of(pchannel)).inTxn(1), new Message.RollbackTxn()));
  }

  private static ByteBuffer encode(WalMessage message) {
    return ByteBuffer.wrap(MessageCodec.encode(message));
  }

  /// Returns the first position that the checkpoints need.
  public static long firstNeeded(RecoveryStore.Checkpoint stored) {
    long needed = stored.state().position().value() + 1;
    for (ShardState.Snapshot shard : stored.state().shards()) {
      FlushPoint point = stored.flushPoints().get(shard.vchannel());
      needed = Math.min(needed, (point == null ? shard.createdAt() : point.position()).value());
    }
    return needed;
  }

  /// Adds the next gap, before any unit.
  public void addGap(Gap gap) {
    gaps.add(gap);
  }

  /// Passes over the gaps that end by `position`, and so before the tick `after`.
  private void skipGapsBefore(long position, HybridTs after) {
    while (!gaps.isEmpty() && gaps.getFirst().to() <= position) {
      Gap gap = gaps.removeFirst();
      shards.values().forEach(shard -> shard.skip(gap, lastTick, after));
    }
  }

  /// Returns whether its shard keeps `unit`, the next one of the log. If not, the caller must
  /// remove the unit from the log, or [give up][#giveUp] the shard.
  public boolean keep(WalUnit unit) {
    skipGapsBefore(unit.first().value(), unit.tick());
    lastTick = unit.tick();
    ShardRepair shard = shards.get(unit.vchannel());
    boolean isKept = shard == null || shard.keep(unit);
    if (shard != null && !shard.isStale() && unit.last().isAfter(stored.state().position())) {
      state.apply(unit);
    }
    return isKept;
  }

  /// Lets a shard lose all its unflushed writes, and restart at the end of the log.
  void giveUp(VChannel vchannel) {
    Objects.requireNonNull(shards.get(vchannel)).giveUp();
  }

  /// Returns the state at the end of the log, after the records that close the stale shards.
  ///
  /// @param last supplies the position of the last record of the log
  /// @param log receives those records
  /// @param skipped the gaps that remain in the log
  public Replayed finish(Supplier<MessageId> last, Consumer<ByteBuffer> log, List<Gap> skipped) {
    HybridTs endTick = HybridTs.max(tickBound, HybridTs.max(lastTick, state.lastTick()));
    skipGapsBefore(Long.MAX_VALUE, endTick);
    lastTick = endTick;
    ShardRepair.Appender appender =
        message -> {
          lastTick = lastTick.plus(1);
          log.accept(encode(message.withHeader(message.header().stamped(lastTick, last.get()))));
          return lastTick;
        };
    Map<VChannel, ShardState.Snapshot> replayed = new TreeMap<>();
    state.snapshot().shards().forEach(shard -> replayed.put(shard.vchannel(), shard));
    List<ShardState.Snapshot> finalShards = new ArrayList<>();
    Set<VChannel> intact = new TreeSet<>();
    shards.forEach((vchannel, shard) -> {
      if (shard.isStale() || !replayed.containsKey(vchannel)) {
        shard.close(appender).ifPresent(finalShards::add);
      } else {
        finalShards.add(replayed.get(vchannel));
        intact.add(vchannel);
      }
    });
    return new Replayed(
        state.snapshot().with(finalShards, lastTick), intact, /* isComplete= */ false, skipped);
  }

  /// Returns what the shards have lost. Call it after [#finish].
  public List<ShardRepair.Loss> losses() {
    return shards.values().stream().flatMap(shard -> shard.loss().stream()).toList();
  }
}
