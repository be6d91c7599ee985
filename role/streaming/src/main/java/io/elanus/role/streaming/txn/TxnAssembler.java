package io.elanus.role.streaming.txn;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.MessageId;
import io.elanus.base.time.HybridTs;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.WalMessage;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Groups the records of a PChannel, fed in log order, into [WalUnit]s.
///
/// | Open transaction | Record | Effect |
/// | --- | --- | --- |
/// | none | non-transactional | emits a unit |
/// | none | begin | opens a transaction |
/// | none | body, commit, rollback | skipped, since reading started after its begin |
/// | t | body of t | buffered |
/// | t | commit of t | emits a unit at the commit's tick |
/// | t | rollback of t | discards t |
/// | t | any other | discards t, which a crash interrupted, then proceeds as for none |
///
/// Not thread-safe.
public final class TxnAssembler {
  /// The id of the open transaction. Here and in message headers, 0 means none.
  private long openTxnId;

  private MessageId begin = MessageId.NONE;
  private final List<WalMessage> bodies = new ArrayList<>();
  private final List<MessageId> ids = new ArrayList<>();

  /// Returns whether a transaction is open.
  public boolean isInTxn() {
    return openTxnId != 0;
  }

  /// Consumes the next record. A TimeTick message forms a unit like any other.
  ///
  /// @return the unit that the record completes, or null
  /// @throws DbException DATA_INTEGRITY if a commit's message count does not match the log
  public @Nullable WalUnit next(WalMessage message, MessageId id) {
    long txn = message.header().txnId();
    if (openTxnId != 0 && txn != openTxnId) {
      drop();
    }
    if (txn == 0) {
      return WalUnit.of(message, id);
    }
    if (message.body() instanceof Message.BeginTxn) {
      drop();
      openTxnId = txn;
      begin = id;
      return null;
    }
    if (openTxnId == 0) {
      return null;
    }
    if (message.body() instanceof Message.CommitTxn commit) {
      return commit(commit, message.timeTick(), id);
    }
    if (message.body() instanceof Message.RollbackTxn) {
      drop();
      return null;
    }
    bodies.add(message);
    ids.add(id);
    return null;
  }

  private @Nullable WalUnit commit(Message.CommitTxn commit, HybridTs tick, MessageId id) {
    if (commit.bodies() != bodies.size()) {
      throw DbException.withMessageSuffix(
          ErrorCode.DATA_INTEGRITY,
          "commit at "
              + id
              + " of transaction "
              + openTxnId
              + " counts "
              + commit.bodies()
              + " messages, the log has "
              + bodies.size());
    }
    WalUnit unit = bodies.isEmpty() ? null : unit(bodies, ids, tick, begin, id);
    drop();
    return unit;
  }

  /// Returns the unit of a committed transaction, with its bodies restamped to the commit's tick.
  public static WalUnit unit(
      List<WalMessage> bodies,
      List<MessageId> ids,
      HybridTs tick,
      MessageId begin,
      MessageId commit) {
    List<WalMessage> visible = new ArrayList<>(bodies.size());
    for (WalMessage body : bodies) {
      visible.add(body.withHeader(body.header().stamped(tick, body.header().lastConfirmed())));
    }
    return new WalUnit(visible, ids, tick, begin, commit);
  }

  private void drop() {
    openTxnId = 0;
    begin = MessageId.NONE;
    bodies.clear();
    ids.clear();
  }
}
