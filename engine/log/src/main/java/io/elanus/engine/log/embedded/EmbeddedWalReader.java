package io.elanus.engine.log.embedded;

import io.elanus.base.fs.FileHandle;
import io.elanus.base.id.MessageId;
import io.elanus.engine.log.WalErrors;
import io.elanus.engine.log.WalReader;
import io.elanus.engine.log.WalRecord;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Reads the durable records of a [SegmentedLog] sequentially and verifies their checksums.
///
/// A record's *sequence* is its message id, counted from 0. The *base* of a [LogSegment] is the
/// sequence of its first record.
///
/// Not thread-safe.
final class EmbeddedWalReader implements WalReader {
  private static final int MIN_CHUNK_BYTES = 64 << 10;

  private final SegmentedLog log;
  private final long from;

  /// The place in the current file. It may precede `from`, because the index is sparse.
  private RecordScanner scanner;

  private @Nullable LogSegment segment;
  private @Nullable FileHandle file;
  private boolean closed;

  EmbeddedWalReader(SegmentedLog log, MessageId from) {
    this.log = log;
    this.from = from.isNone() ? log.firstBase() : from.value();
    this.scanner = openSegment(floorSegment(this.from), this.from);
  }

  private LogSegment floorSegment(long target) {
    Map.Entry<Long, LogSegment> found = log.segments().floorEntry(target);
    if (found == null) {
      throw WalErrors.truncated(log.pchannel(), target, log.firstBase());
    }
    return found.getValue();
  }

  private RecordScanner openSegment(LogSegment next, long sequence) {
    closeFile();
    Map.Entry<Long, Long> indexEntry = next.floor(from);
    try {
      file = log.openForRead(next);
    } catch (IOException e) {
      if (log.firstBase() > next.base()) {
        throw WalErrors.truncated(log.pchannel(), sequence, log.firstBase()).causedBy(e);
      }
      throw WalErrors.ioFailed(log.pchannel(), "opening " + log.pathOf(next), e);
    }
    segment = next;
    return new RecordScanner(next.header().salt(), indexEntry.getValue(), indexEntry.getKey());
  }

  @Override
  public List<WalRecord> readBatch(int maxBytes) {
    List<WalRecord> records = List.of();
    while (records.isEmpty()) {
      LogSegment current = segment;
      FileHandle handle = file;
      if (closed || current == null || handle == null) {
        throw WalErrors.closed(log.pchannel());
      }
      boolean active = !current.isClosed(); // Read first: a closed segment's end is final.
      long end = current.durableEnd();
      if (scanner.offset() < end) {
        records = readChunk(current, handle, end, Math.max(MIN_CHUNK_BYTES, maxBytes));
      } else if (active || !openNextSegment(current)) {
        break;
      }
    }
    return records;
  }

  /// Moves to the segment after `current`, checking that no record is missing. Returns false if
  /// there is none yet.
  private boolean openNextSegment(LogSegment current) {
    long expected = scanner.sequence();
    Map.Entry<Long, LogSegment> next = log.segments().higherEntry(current.base());
    if (next == null) {
      return false; // The writer is about to publish the next segment.
    }
    if (next.getKey() != expected) {
      if (log.firstBase() > expected) {
        throw WalErrors.truncated(log.pchannel(), expected, log.firstBase());
      }
      throw WalErrors.corrupt(
          log.pathOf(current),
          scanner.offset(),
          "the segment ends before record "
              + expected
              + ", but the next segment starts at "
              + next.getKey());
    }
    scanner = openSegment(next.getValue(), expected);
    return true;
  }

  private List<WalRecord> readChunk(LogSegment current, FileHandle handle, long end, int bytes) {
    try {
      List<WalRecord> records = scanner.read(handle, current, end, bytes);
      if (records.isEmpty()) {
        String problem = "record " + scanner.sequence() + " is corrupt or truncated";
        throw WalErrors.corrupt(log.pathOf(current), scanner.offset(), problem);
      }
      records.removeIf(record -> record.id().value() < from);
      return records;
    } catch (IOException e) {
      throw WalErrors.ioFailed(log.pchannel(), "reading " + log.pathOf(current), e);
    }
  }

  private void closeFile() {
    FileHandle handle = file;
    file = null;
    if (handle != null) {
      try {
        handle.close();
      } catch (IOException e) {
        throw WalErrors.ioFailed(log.pchannel(), "closing a reader", e);
      }
    }
  }

  @Override
  public void close() {
    closed = true;
    closeFile();
  }
}
