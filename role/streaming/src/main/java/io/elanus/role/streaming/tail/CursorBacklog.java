package io.elanus.role.streaming.tail;

import io.elanus.base.id.MessageId;
import io.elanus.base.id.VChannel;
import io.elanus.role.streaming.txn.WalUnit;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/// Counts, per VChannel, the bytes that were published since a cursor opened and that it has not
/// yet delivered.
///
/// Thread-safe.
final class CursorBacklog {
  private final Map<VChannel, Long> bytes = new ConcurrentHashMap<>();

  /// Prevents subtracting a unit that predates the cursor or is redelivered. Confined to the
  /// reader's loop.
  private MessageId deliveredUpTo;

  CursorBacklog(MessageId end) {
    this.deliveredUpTo = end;
  }

  void onPublished(WalUnit unit) {
    add(unit.vchannel(), unit.heapBytes());
  }

  void onDelivered(WalUnit unit) {
    if (unit.last().isAfter(deliveredUpTo)) {
      deliveredUpTo = unit.last();
      add(unit.vchannel(), -unit.heapBytes());
    }
  }

  private void add(VChannel vchannel, long change) {
    bytes.merge(vchannel, change, (a, b) -> a + b == 0 ? null : a + b);
  }

  long bytes(VChannel vchannel) {
    return bytes.getOrDefault(vchannel, 0L);
  }
}
