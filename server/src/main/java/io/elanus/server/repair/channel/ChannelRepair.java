package io.elanus.server.repair.channel;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.base.time.Clock;
import io.elanus.engine.log.Gap;
import io.elanus.engine.log.WalBackend;
import io.elanus.engine.log.WalLog;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.role.coord.replication.ProgressStore;
import io.elanus.role.coord.scrub.DataFile;
import io.elanus.role.streaming.recovery.LogReplay;
import io.elanus.role.streaming.recovery.RecoveryStore;
import io.elanus.role.streaming.recovery.RepairedLog;
import io.elanus.role.streaming.recovery.WalUnitReader;
import io.elanus.role.streaming.txn.WalUnit;
import io.elanus.server.identity.Reconciliation;
import io.elanus.server.identity.Reconciliation.Replayed;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Repairs the damaged logs of a running cluster, on a request to `WalDamage` (rule S-12). A
/// coordinator does so before it loads its state, because that changes checkpoints and broadcast
/// tasks.
///
/// Records in a bucket or a topic cannot be rewritten. The unreadable ones become gaps that
/// [readers skip][RepairedLog]. A unit that its [shard][ShardRepair] cannot keep stays in the log
/// too, so that shard restarts at the end of the log.
///
/// Not thread-safe. Methods block.
public final class ChannelRepair {
  private static final Logger log = LoggerFactory.getLogger(ChannelRepair.class);

  private final MetaStore meta;
  private final WalBackend wal;
  private final Clock clock;

  /// Creates a repair that fails once the coordinator of `term` is deposed.
  public ChannelRepair(MetaStore meta, long term, WalBackend wal, Clock clock) {
    this.meta = new FencedMetaStore(meta, term);
    this.wal = wal;
    this.clock = clock;
  }

  /// Gives up the unreadable records of a channel. Does nothing but fence its owner if there are
  /// none.
  public void run(PChannel pchannel) {
    StoredCatalog catalog = StoredCatalog.read(meta);
    new Reconciliation(meta, wal, clock, /* isForeignWal= */ false)
        .reconcile(
            pchannel,
            catalog.shardsOf(pchannel),
            /* isLive= */ true,
            (stored, walLog) -> repair(catalog, stored, walLog));
  }

  private Optional<Replayed> repair(
      StoredCatalog catalog, RecoveryStore.Checkpoint stored, WalLog walLog) {
    MessageId from = new MessageId(ChannelReplay.firstNeeded(stored));
    MessageId end = walLog.lastId();
    List<Gap> found = findGaps(RepairedLog.of(walLog, stored.gaps()), from);
    boolean isShort = stored.state().position().isAfter(end);
    if (found.isEmpty() && !isShort && canReplay(stored, walLog)) {
      return Optional.empty();
    }
    List<Gap> gaps =
        Stream.concat(stored.gaps().stream().filter(gap -> gap.to() > from.value()), found.stream())
            .sorted(Comparator.comparingLong(Gap::from))
            .toList();
    // Even a flush point before the start of the log is usable, because that is a gap too.
    ChannelReplay replay =
        new ChannelReplay(walLog.pchannel(), stored, meta, catalog, /* first= */ 0);
    gaps.forEach(replay::addGap);
    if (isShort) {
      // New records take these positions, so readers must not skip them.
      replay.addGap(new Gap(end.value() + 1, stored.state().position().value() + 1));
    }
    replayUnits(RepairedLog.of(walLog, gaps), from, replay);
    ProgressStore.endLinks(
        meta, catalog.replication().targets(), "a repair has removed records from the WAL");
    // A reader reaches the end of the log only through a record, and the last ones may be lost.
    List<ByteBuffer> records =
        new ArrayList<>(List.of(ChannelReplay.placeholder(walLog.pchannel())));
    Replayed replayed = replay.finish(() -> end, records::add, gaps);
    replay.losses().forEach(ChannelRepair::report);
    walLog.append(records).join();
    return Optional.of(replayed);
  }

  /// Returns the gaps from `from` on. Each begins after a complete unit, so that a transaction is
  /// skipped as a whole.
  private static List<Gap> findGaps(WalLog walLog, MessageId from) {
    List<Gap> gaps = new ArrayList<>();
    MessageId end = walLog.lastId();
    for (MessageId start = from; !start.isAfter(end); ) {
      MessageId reached = start;
      try (WalUnitReader units = WalUnitReader.open(walLog, start)) {
        try {
          while (!units.isDone(end)) {
            units.next(LogReplay.BATCH_BYTES, end);
          }
          return gaps;
        } finally {
          reached = units.resumePosition();
        }
      } catch (DbException e) {
        requireDamage(e);
        start = walLog.positionAfterDamage(reached);
        boolean isAdjacent = !gaps.isEmpty() && gaps.getLast().to() == reached.value();
        gaps.add(new Gap(isAdjacent ? gaps.removeLast().from() : reached.value(), start.value()));
      }
    }
    return gaps;
  }

  private static void requireDamage(DbException error) {
    if (error.code() != ErrorCode.DATA_INTEGRITY && error.code() != ErrorCode.IO_KEY_NOT_FOUND) {
      throw error;
    }
  }

  /// An interrupted repair can leave readable records that contradict the stored state.
  private static boolean canReplay(RecoveryStore.Checkpoint stored, WalLog walLog) {
    try {
      LogReplay.run(stored.state(), RepairedLog.of(walLog, stored.gaps()));
      return true;
    } catch (DbException e) {
      requireDamage(e);
      return false;
    }
  }

  private static void replayUnits(WalLog walLog, MessageId from, ChannelReplay replay) {
    MessageId end = walLog.lastId();
    if (!from.isAfter(end)) {
      try (WalUnitReader units = WalUnitReader.open(walLog, from)) {
        while (!units.isDone(end)) {
          for (WalUnit unit : units.next(LogReplay.BATCH_BYTES, end)) {
            if (!replay.keep(unit)) {
              replay.giveUp(unit.vchannel());
            }
          }
        }
      }
    }
  }

  private static void report(ShardRepair.Loss loss) {
    log.atWarn()
        .addKeyValue("collection", loss.collection().name())
        .addKeyValue("vchannel", loss.vchannel())
        .addKeyValue("since", DataFile.timeOf(loss.since()))
        .addKeyValue("until", DataFile.timeOf(loss.until()))
        .addKeyValue("minLostRows", loss.rows() == 0 ? "unknown" : Long.toString(loss.rows()))
        .addKeyValue("keptRows", loss.keptRows())
        .log("a repair has given up WAL records that may have held writes of the shard");
  }
}
