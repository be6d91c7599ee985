package io.elanus.engine.log.embedded;

import io.elanus.base.error.DbException;
import io.elanus.base.fs.FileHandle;
import io.elanus.base.id.MessageId;
import io.elanus.engine.log.WalErrors;
import io.elanus.engine.log.WalReader;
import io.elanus.engine.log.WalRecord;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.zip.CRC32C;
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
  private final CRC32C crc = new CRC32C();
  private final long from;

  /// The sequence of the record at `offset` in the current file. It may precede `from`, because the
  /// index is sparse.
  private long sequence;

  private long offset;
  private @Nullable LogSegment segment;
  private @Nullable FileHandle file;
  private boolean closed;

  EmbeddedWalReader(SegmentedLog log, MessageId from) {
    this.log = log;
    this.from = from.isNone() ? log.firstBase() : from.value();
    this.sequence = this.from;
    openSegment(floorSegment(this.from));
  }

  private LogSegment floorSegment(long target) {
    Map.Entry<Long, LogSegment> found = log.segments().floorEntry(target);
    if (found == null) {
      throw WalErrors.truncated(log.pchannel(), target, log.firstBase());
    }
    return found.getValue();
  }

  private void openSegment(LogSegment next) {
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
    sequence = indexEntry.getKey();
    offset = indexEntry.getValue();
  }

  @Override
  public List<WalRecord> readBatch(int maxBytes) {
    List<WalRecord> records = new ArrayList<>();
    int chunkBytes = Math.max(MIN_CHUNK_BYTES, maxBytes);
    while (records.isEmpty()) {
      LogSegment current = segment;
      FileHandle handle = file;
      if (closed || current == null || handle == null) {
        throw WalErrors.closed(log.pchannel());
      }
      boolean active = !current.isClosed(); // Read first: a closed segment's end is final.
      long end = current.durableEnd();
      if (offset < end) {
        chunkBytes = readChunk(current, handle, end, chunkBytes, records);
      } else if (active || !openNextSegment(current)) {
        break;
      }
    }
    return records;
  }

  /// Moves to the segment after `current`, checking that no record is missing. Returns false if
  /// there is none yet.
  private boolean openNextSegment(LogSegment current) {
    long expected = sequence;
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
          offset,
          "the segment ends before record "
              + expected
              + ", but the next segment starts at "
              + next.getKey());
    }
    openSegment(next.getValue());
    return true;
  }

  /// Parses one chunk into `records` and returns the size of the next chunk, which is larger if a
  /// record did not fit.
  private int readChunk(
      LogSegment current, FileHandle handle, long end, int bytes, List<WalRecord> records) {
    byte[] chunk = new byte[(int) Math.min(bytes, end - offset)];
    int bytesRead;
    try {
      bytesRead = FileReads.readFully(handle, ByteBuffer.wrap(chunk), offset);
    } catch (IOException e) {
      throw WalErrors.ioFailed(log.pchannel(), "reading " + log.pathOf(current), e);
    }
    if (bytesRead < chunk.length) {
      throw WalErrors.corrupt(
          log.pathOf(current), offset + bytesRead, "the file is shorter than its records");
    }
    ByteBuffer in = RecordFrame.littleEndian(chunk);
    int position = 0;
    int next = bytes;
    while (bytesRead - position >= RecordFrame.HEADER_BYTES) {
      int length = RecordFrame.length(in, position);
      boolean beyondEnd = length < 0 || offset + position + RecordFrame.HEADER_BYTES + length > end;
      if (beyondEnd || RecordFrame.sequence(in, position) != sequence) {
        throw corruptRecord(current, offset + position);
      }
      if (length > bytesRead - position - RecordFrame.HEADER_BYTES) {
        next = Math.max(bytes, RecordFrame.HEADER_BYTES + length);
        break;
      }
      if (!RecordFrame.isIntact(chunk, position, current.header().salt(), crc)) {
        throw corruptRecord(current, offset + position);
      }
      current.maybeIndex(sequence, offset + position);
      if (sequence >= from) {
        records.add(
            new WalRecord(
                new MessageId(sequence), chunk, position + RecordFrame.HEADER_BYTES, length));
      }
      sequence++;
      position += RecordFrame.HEADER_BYTES + length;
    }
    // No record was parsed and a larger chunk would not help: the segment ends within a header.
    if (position == 0 && next == bytes) {
      throw corruptRecord(current, offset);
    }
    offset += position;
    return next;
  }

  private DbException corruptRecord(LogSegment current, long fileOffset) {
    return WalErrors.corrupt(log.pathOf(current), fileOffset, "record " + sequence + " is corrupt");
  }

  @Override
  public MessageId position() {
    return new MessageId(Math.max(sequence, from));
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
