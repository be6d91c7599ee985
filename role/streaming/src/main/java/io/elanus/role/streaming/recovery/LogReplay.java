package io.elanus.role.streaming.recovery;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.InvariantViolation;
import io.elanus.base.id.MessageId;
import io.elanus.engine.log.WalLog;
import io.elanus.role.streaming.shard.ChannelState;
import io.elanus.role.streaming.txn.WalUnit;
import java.util.function.Consumer;

/// Rebuilds the state of a PChannel by applying the log to a snapshot.
///
/// A *unit* ([WalUnit]) is a single message or a whole committed transaction.
public final class LogReplay {
  /// The number of bytes per log read.
  public static final int BATCH_BYTES = 4 << 20;

  private LogReplay() {}

  /// Replays the units after `snapshot` and returns the state at the end of the log. Blocks.
  ///
  /// @throws DbException DATA_INTEGRITY if the log is corrupt or inconsistent (a non-increasing
  ///   tick, an insert into a sealed segment), OPERATION_UNSUPPORTED if a newer version wrote a
  ///   record
  public static ChannelState run(ChannelState.Snapshot snapshot, WalLog log) {
    return run(snapshot, log, _ -> {});
  }

  /// Like [#run(ChannelState.Snapshot, WalLog)], and also passes each unit to `listener`.
  public static ChannelState run(
      ChannelState.Snapshot snapshot, WalLog log, Consumer<WalUnit> listener) {
    ChannelState state = ChannelState.of(snapshot);
    MessageId end = log.lastId();
    if (!end.isAfter(snapshot.position())) {
      return state;
    }
    try (WalUnitReader units = WalUnitReader.open(log, from(snapshot))) {
      while (!units.isDone(end)) {
        for (WalUnit unit : units.next(BATCH_BYTES, end)) {
          state.apply(unit);
          listener.accept(unit);
        }
      }
    } catch (InvariantViolation e) {
      throw DbException.withMessageSuffix(
              ErrorCode.DATA_INTEGRITY, "log of " + log.pchannel() + ": " + e.getMessage())
          .causedBy(e);
    }
    state.skipTo(end);
    return state;
  }

  private static MessageId from(ChannelState.Snapshot snapshot) {
    return snapshot.position().isNone() ? MessageId.NONE : snapshot.position().next();
  }
}
