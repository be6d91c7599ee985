package io.elanus.role.streaming.recovery;

import io.elanus.base.error.DbException;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.engine.log.WalLog;
import io.elanus.engine.log.WalReader;
import io.elanus.engine.log.WalRecord;
import io.elanus.role.streaming.txn.TxnAssembler;
import io.elanus.role.streaming.txn.WalUnit;
import io.elanus.wire.message.MessageCodec;
import io.elanus.wire.message.WalMessage;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Reads a log as units, from a position on. Calls block on the disk. Errors are the reader's: 1000
/// when the position was truncated, 1009 when the log is damaged, 3000 when a newer version wrote a
/// record.
///
/// Confined to the caller.
public final class WalUnitReader implements AutoCloseable {
  private static final int READ_AHEAD_BYTES = 64 << 10;

  private final WalReader reader;
  private final PChannel pchannel;
  private final TxnAssembler assembler = new TxnAssembler();
  private final ArrayDeque<WalRecord> readAhead = new ArrayDeque<>();
  private MessageId resumePosition;
  private MessageId lastSeen = MessageId.NONE;
  private boolean drained;

  private WalUnitReader(WalLog log, MessageId from) {
    this.reader = log.read(from);
    this.pchannel = log.pchannel();
    this.resumePosition = from;
  }

  /// A reader whose first unit begins at or behind `from`. Messages share the reader's large
  /// buffers: for those who look at them once.
  public static WalUnitReader open(WalLog log, MessageId from) {
    return new WalUnitReader(log, from);
  }

  /// Returns the next units that end at or before `limit`: about `maxBytes` of records, and the
  /// rest of a transaction that they begin, so that an idle reader holds none. The result may be
  /// empty before [#isDone]. Once `limit` is reached the reader must not be used again.
  public List<WalUnit> next(int maxBytes, MessageId limit) {
    List<WalUnit> units = new ArrayList<>();
    readAhead.addAll(reader.readBatch(maxBytes));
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

  /// Whether everything up to `limit` was seen. What is left of a transaction then was cut off by a
  /// crash, for a transaction's records become durable knowledge together.
  public boolean isDone(MessageId limit) {
    return drained || !limit.isAfter(lastSeen);
  }

  private WalMessage decode(WalRecord record) {
    try {
      return MessageCodec.decode(
          record.buffer(), record.offset(), record.offset() + record.length());
    } catch (DbException e) {
      throw e.inContext("record " + record.id() + " of the log of " + pchannel);
    }
  }

  /// Where another reader would go on: behind the last complete unit.
  public MessageId resumePosition() {
    return resumePosition;
  }

  @Override
  public void close() {
    reader.close();
  }
}
