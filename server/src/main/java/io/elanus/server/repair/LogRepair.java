package io.elanus.server.repair;

import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.base.id.VChannel;
import io.elanus.base.random.Rng;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.log.WalRecord;
import io.elanus.engine.log.embedded.LogSalvage;
import io.elanus.engine.log.embedded.LogSalvage.Gap;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.role.coord.tso.Tso;
import io.elanus.role.streaming.recovery.FlushPoint;
import io.elanus.role.streaming.recovery.RecoveryStore;
import io.elanus.role.streaming.shard.ChannelState;
import io.elanus.role.streaming.shard.ShardState;
import io.elanus.role.streaming.txn.TxnAssembler;
import io.elanus.role.streaming.txn.WalUnit;
import io.elanus.server.identity.Reconciliation.Replayed;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.MessageCodec;
import io.elanus.wire.message.MessageHeader;
import io.elanus.wire.message.WalMessage;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/// Rewrites a damaged log with the units that its [shards][ShardRepair] keep. They stay at their
/// positions, so that the flush points remain valid, and placeholders take the other positions.
///
/// Not thread-safe. Methods block.
final class LogRepair implements LogSalvage.Editor {
  private final LogSalvage log;
  private final RecoveryStore.Checkpoint stored;
  private final ChannelState state;
  private final Map<VChannel, ShardRepair> shards = new TreeMap<>();
  private final List<ShardState.Snapshot> finalShards = new ArrayList<>();
  private final Set<VChannel> intact = new TreeSet<>();
  private final Deque<Gap> gaps = new ArrayDeque<>();

  /// Exceeds the ticks of the lost records too.
  private final HybridTs tickBound;

  /// The rollback of a transaction that has not begun, which every reader skips.
  private final ByteBuffer placeholder;

  /// The records of the current unit.
  private final List<WalRecord> pending = new ArrayList<>();

  private TxnAssembler assembler = new TxnAssembler();
  private List<ByteBuffer> output = new ArrayList<>();
  private HybridTs lastTick = HybridTs.ZERO;

  /// The position of the next record of the new log.
  private long next;

  LogRepair(PChannel pchannel, LogSalvage log, MetaStore meta, StoredCatalog catalog) {
    this.log = log;
    this.stored = new RecoveryStore(meta, pchannel, /* term= */ 0).read().join();
    this.state = ChannelState.of(stored.state());
    this.tickBound =
        new HybridTs(
            meta.get(Tso.TIMESTAMP_KEY)
                .join()
                .map(entry -> WireJson.read(entry.value(), Long.class))
                .orElse(0L));
    MessageHeader header = MessageHeader.of(VChannel.of(pchannel)).inTxn(1);
    this.placeholder = encode(new WalMessage(header, new Message.RollbackTxn()));
    catalog
        .shardsOf(pchannel)
        .forEach((vchannel, collection) ->
            shards.put(
                vchannel, new ShardRepair(vchannel, collection, stored, catalog, log.first())));
  }

  /// Writes the new log to the WAL directory `root`.
  ///
  /// @return the state at its end, or nothing if the stored checkpoints need none of the lost
  ///   records
  Optional<Replayed> writeTo(Path root, Rng salts) throws IOException {
    long needed = stored.state().position().value() + 1;
    for (ShardState.Snapshot shard : stored.state().shards()) {
      FlushPoint point = stored.flushPoints().get(shard.vchannel());
      needed = Math.min(needed, (point == null ? shard.createdAt() : point.position()).value());
    }
    next = log.first();
    if (needed < next) {
      gaps.add(new Gap(needed, next));
    }
    for (Gap gap : log.gaps()) {
      if (gap.to() <= needed) {
        next = gap.to();
      } else {
        gaps.add(gap);
      }
    }
    boolean isLossless = gaps.isEmpty();
    if (isLossless) {
      shards.clear();
    }
    log.rewrite(root, next, salts, this);
    ChannelState.Snapshot end = state.snapshot().with(finalShards, lastTick);
    return isLossless
        ? Optional.empty()
        : Optional.of(new Replayed(end, intact, /* isComplete= */ false));
  }

  /// Returns the losses of [#writeTo].
  List<ShardRepair.Loss> losses() {
    return shards.values().stream().flatMap(shard -> shard.loss().stream()).toList();
  }

  @Override
  public List<ByteBuffer> edit(List<WalRecord> records) {
    output = new ArrayList<>();
    for (WalRecord record : records) {
      skipGapsBefore(record.id().value());
      pending.add(record);
      int end = record.offset() + record.length();
      WalUnit unit =
          assembler.next(MessageCodec.decode(record.buffer(), record.offset(), end), record.id());
      if (unit != null && keep(unit)) {
        pending.removeIf(each -> unit.first().isAfter(each.id()));
        fillTo(unit.first().value());
        pending.forEach(each -> add(each.view()));
      }
      if (!assembler.isInTxn()) {
        pending.clear();
      }
    }
    return output;
  }

  private void skipGapsBefore(long position) {
    while (!gaps.isEmpty() && gaps.getFirst().to() <= position) {
      Gap gap = gaps.removeFirst();
      shards.values().forEach(shard -> shard.skip(gap, lastTick));
      assembler = new TxnAssembler(); // A transaction with a gap is lost as a whole.
    }
  }

  private boolean keep(WalUnit unit) {
    lastTick = unit.tick();
    ShardRepair shard = shards.get(unit.vchannel());
    boolean isKept = shard == null || shard.keep(unit);
    if (shard != null && !shard.isStale() && unit.last().isAfter(stored.state().position())) {
      state.apply(unit);
    }
    return isKept;
  }

  @Override
  public List<ByteBuffer> finish() {
    output = new ArrayList<>();
    skipGapsBefore(log.end());
    fillTo(log.end());
    lastTick = HybridTs.max(tickBound, HybridTs.max(lastTick, state.lastTick()));
    Map<VChannel, ShardState.Snapshot> replayed = new TreeMap<>();
    state.snapshot().shards().forEach(shard -> replayed.put(shard.vchannel(), shard));
    shards.forEach((vchannel, shard) -> {
      if (shard.isStale() || !replayed.containsKey(vchannel)) {
        shard.close(this::append).ifPresent(finalShards::add);
      } else {
        finalShards.add(replayed.get(vchannel));
        intact.add(vchannel);
      }
    });
    return output;
  }

  private HybridTs append(WalMessage message) {
    lastTick = lastTick.plus(1);
    add(encode(message.withHeader(message.header().stamped(lastTick, new MessageId(next - 1)))));
    return lastTick;
  }

  private void fillTo(long position) {
    while (next < position) {
      add(placeholder);
    }
  }

  private void add(ByteBuffer payload) {
    output.add(payload);
    next++;
  }

  private static ByteBuffer encode(WalMessage message) {
    return ByteBuffer.wrap(MessageCodec.encode(message));
  }
}
