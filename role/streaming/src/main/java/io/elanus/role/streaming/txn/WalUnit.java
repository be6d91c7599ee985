package io.elanus.role.streaming.txn;

import io.elanus.base.id.MessageId;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.HybridTs;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.WalMessage;
import java.util.ArrayList;
import java.util.List;

/// The messages that become visible atomically at one tick: a single message, or the bodies of a
/// committed transaction.
///
/// @param messages at least one message, each stamped with `tick`
/// @param ids the log position of each message
/// @param first the position of the first record; for a transaction, its begin marker
/// @param last the position of the last record; for a transaction, its commit marker
public record WalUnit(
    List<WalMessage> messages,
    List<MessageId> ids,
    HybridTs tick,
    MessageId first,
    MessageId last) {
  public WalUnit {
    messages = List.copyOf(messages);
    ids = List.copyOf(ids);
  }

  /// Returns the unit of a non-transactional message.
  public static WalUnit of(WalMessage message, MessageId id) {
    return new WalUnit(List.of(message), List.of(id), message.timeTick(), id, id);
  }

  /// Returns the messages of `units`, except for time ticks.
  public static List<WalMessage> messagesOf(List<WalUnit> units) {
    List<WalMessage> messages = new ArrayList<>();
    units.forEach(unit -> messages.addAll(unit.messages));
    messages.removeIf(message -> message.body() instanceof Message.TimeTick);
    return messages;
  }

  /// Returns the VChannel of all messages in the unit.
  public VChannel vchannel() {
    return messages.getFirst().vchannel();
  }

  public long heapBytes() {
    long bytes = 0;
    for (WalMessage message : messages) {
      bytes += message.heapBytes();
    }
    return bytes;
  }

  /// Returns whether the unit is sent to secondary clusters.
  public boolean isReplicable() {
    return messages.getFirst().type().isReplicable();
  }
}
