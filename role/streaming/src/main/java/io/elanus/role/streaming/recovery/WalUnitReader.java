package io.elanus.role.streaming.recovery;

import io.elanus.base.error.DbException;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.common.upgrade.OldMessages;
import io.elanus.engine.log.WalLog;
import io.elanus.engine.log.WalReader;
import io.elanus.engine.log.WalRecord;
import io.elanus.role.streaming.txn.TxnAssembler;
import io.elanus.role.streaming.txn.WalUnit;
import io.elanus.wire.message.WalMessage;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Decodes a log into [WalUnit]s. Calls block on I/O. They throw IO_KEY_NOT_FOUND if the position
/// was truncated, DATA_INTEGRITY if the log is corrupt, and OPERATION_UNSUPPORTED if a newer
/// version wrote a record.
///
/// Not thread-safe.
public final class WalUnitReader implements AutoCloseable {
  private static final int READ_AHEAD_BYTES = 64 << 10;

  private final WalReader reader;
  private final PChannel pchannel;
  private final TxnAssembler assembler = new TxnAssembler();
  private final ArrayDeque<WalRecord> readAhead = new ArrayDeque<>();
  private MessageId resumePosition;
  private MessageId lastSeen = MessageId.NONE;

  /// Whether the last read reached the end of the log.
  private boolean drained;

  private WalUnitReader(WalLog log, MessageId from) {
    this.reader = log.read(from);
    this.pchannel = log.pchannel();
    this.resumePosition = from;
  }

  /// Opens a reader whose first unit starts at or after `from`. The messages reference large read
  /// buffers, so callers should not retain them.
  public static WalUnitReader open(WalLog log, MessageId from) {
    return new WalUnitReader(log, from);
  }

  /// Returns the next units that end at or before `limit`. Reads about `maxBytes`, plus the rest of
  /// a started transaction, so that an idle reader holds no partial one. The result may be empty
  /// before [#isDone]. A later call may pass a higher `limit`.
  public List<WalUnit> next(int maxBytes, MessageId limit) {
    List<WalUnit> units = new ArrayList<>();
    if (readAhead.isEmpty()) {
      readAhead.addAll(reader.readBatch(maxBytes));
    }
    drained = readAhead.isEmpty();
    int remaining = readAhead.size();
    while (!drained && (remaining-- > 0 || (assembler.isInTxn() && limit.isAfter(lastSeen)))) {
      WalRecord record = nextRecord();
      if (record == null) {
        drained = true;
        break;
      }
      lastSeen = record.id();
      if (record.id().isAfter(limit)) {
        readAhead.addFirst(record);
        break;
      }
      WalUnit unit = assembler.next(decode(record), record.id());
      if (unit != null) {
        units.add(unit);
      }
      if (!assembler.isInTxn()) {
        resumePosition = record.id().next();
      }
    }
    return units;
  }

  private @Nullable WalRecord nextRecord() {
    if (readAhead.isEmpty()) {
      readAhead.addAll(reader.readBatch(READ_AHEAD_BYTES));
    }
    return readAhead.poll();
  }

  /// Returns whether all records up to `limit` have been read. A transaction that is still open
  /// then was interrupted by a crash, because a transaction's records are confirmed together.
  public boolean isDone(MessageId limit) {
    return drained || !limit.isAfter(lastSeen);
  }

  private WalMessage decode(WalRecord record) {
    try {
      return OldMessages.decode(
          record.buffer(), record.offset(), record.offset() + record.length());
    } catch (DbException e) {
      throw e.inContext("record " + record.id() + " of the log of " + pchannel);
    }
  }

  /// Returns the position at which this reader continues after [#next] with `limit`. Unlike
  /// [#resumePosition], it passes a transaction that a crash interrupted at the end of the log.
  public MessageId position(MessageId limit) {
    return limit.isAfter(lastSeen) ? resumePosition : limit.next();
  }

  /// Returns the position after the last complete unit, at which a new reader would continue.
  public MessageId resumePosition() {
    return resumePosition;
  }

  @Override
  public void close() {
    reader.close();
  }
}
