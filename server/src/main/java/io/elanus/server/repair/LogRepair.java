package io.elanus.server.repair;

import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.base.random.Rng;
import io.elanus.common.upgrade.OldMessages;
import io.elanus.engine.log.Gap;
import io.elanus.engine.log.WalRecord;
import io.elanus.engine.log.embedded.LogSalvage;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.role.streaming.recovery.RecoveryStore;
import io.elanus.role.streaming.txn.TxnAssembler;
import io.elanus.role.streaming.txn.WalUnit;
import io.elanus.server.identity.Reconciliation.Replayed;
import io.elanus.server.repair.channel.ChannelReplay;
import io.elanus.server.repair.channel.ShardRepair;
import io.elanus.server.repair.channel.StoredCatalog;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/// Rewrites a damaged log with the units that its [shards][ShardRepair] keep. They stay at their
/// positions, so that the flush points remain valid, and placeholders take the other positions.
///
/// Not thread-safe. Methods block.
final class LogRepair implements LogSalvage.Editor {
  private final LogSalvage log;
  private final RecoveryStore.Checkpoint stored;
  private final ChannelReplay replay;
  private final ByteBuffer placeholder;

  /// The records of the current unit.
  private final List<WalRecord> pending = new ArrayList<>();

  private TxnAssembler assembler = new TxnAssembler();
  private List<ByteBuffer> output = new ArrayList<>();
  private @Nullable Replayed end;

  /// Whether the stored checkpoints need any of the lost records.
  private boolean hasGaps;

  /// The position of the next record of the new log.
  private long next;

  LogRepair(PChannel pchannel, LogSalvage log, MetaStore meta, StoredCatalog catalog) {
    this.log = log;
    this.stored = new RecoveryStore(meta, pchannel, /* term= */ 0).read().join();
    this.replay = new ChannelReplay(pchannel, stored, meta, catalog, log.first());
    this.placeholder = ChannelReplay.placeholder(pchannel);
  }

  /// Writes the new log to the WAL directory `root`.
  ///
  /// @return the state at its end, or nothing if the stored checkpoints need none of the lost
  ///   records
  Optional<Replayed> writeTo(Path root, Rng salts) throws IOException {
    long needed = ChannelReplay.firstNeeded(stored);
    next = log.first();
    List<Gap> gaps = new ArrayList<>();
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
    gaps.forEach(replay::addGap);
    hasGaps = !gaps.isEmpty();
    log.rewrite(root, next, salts, this);
    return Optional.ofNullable(end);
  }

  /// Returns the losses of [#writeTo].
  List<ShardRepair.Loss> losses() {
    return replay.losses();
  }

  @Override
  public List<ByteBuffer> edit(List<WalRecord> records) {
    output = new ArrayList<>();
    for (WalRecord record : records) {
      if (!pending.isEmpty() && !pending.getLast().id().next().equals(record.id())) {
        assembler = new TxnAssembler(); // A transaction with a gap is lost as a whole.
      }
      pending.add(record);
      int limit = record.offset() + record.length();
      WalUnit unit =
          assembler.next(OldMessages.decode(record.buffer(), record.offset(), limit), record.id());
      if (unit != null && replay.keep(unit)) {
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

  @Override
  public List<ByteBuffer> finish() {
    output = new ArrayList<>();
    fillTo(log.end());
    if (hasGaps) {
      end = replay.finish(() -> new MessageId(next - 1), this::add, /* skipped= */ List.of());
    }
    return output;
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
}
