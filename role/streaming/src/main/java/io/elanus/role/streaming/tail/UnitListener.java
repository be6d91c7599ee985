package io.elanus.role.streaming.tail;

import io.elanus.base.id.MessageId;
import io.elanus.base.time.HybridTs;
import io.elanus.role.streaming.txn.WalUnit;
import java.util.List;

/// Receives the units of a [TailCursor]. Calls run sequentially on the cursor's loop.
///
/// A *unit* ([WalUnit]) is a single message or a whole committed transaction.
public interface UnitListener {
  /// Handles the next units.
  ///
  /// @param units the units in log order; empty if only the tick advanced
  /// @param tick the tick up to which all units have now been delivered
  /// @param position the position at which reading continues
  void onUnits(List<WalUnit> units, HybridTs tick, MessageId position);

  /// Signals that the channel was closed or is unreadable. No further calls follow.
  void onClosed(Throwable reason);
}
