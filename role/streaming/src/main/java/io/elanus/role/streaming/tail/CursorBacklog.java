package io.elanus.role.streaming.tail;

import io.elanus.base.id.MessageId;
import io.elanus.base.id.VChannel;
import io.elanus.role.streaming.txn.WalUnit;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/// The bytes, by VChannel, that were published after a cursor was opened and that it has not read.
///
/// Thread-safe.
final class CursorBacklog {
  private final Map<VChannel, Long> bytes = new ConcurrentHashMap<>();

  /// Units up to here are not counted. Used by the reader only.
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
