package io.elanus.engine.log.embedded;

import io.elanus.base.fs.FileHandle;
import io.elanus.engine.log.WalErrors;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.zip.CRC32C;

/// Finds the end of the valid records in the newest segment during recovery.
///
/// The first invalid record is treated as a torn tail unless there is evidence that it was durable,
/// in which case the log is corrupt. The evidence is the caller's high-water mark, the last synced
/// position in the [DurableMark] file, or a valid record of a later fsync.
///
/// A record's *sequence* is its message id, counted from 0. The *base* of a [LogSegment] is the
/// sequence of its first record.
///
/// Not thread-safe.
final class RecoveryScan {
  /// The file offset and the sequence that follow the last valid record.
  record End(long offset, long nextSequence) {}

  private static final int CHUNK_BYTES = 1 << 20;

  private final FileHandle file;
  private final String name;
  private final LogSegment segment;
  private final int maxRecordBytes;
  private final CRC32C crc = new CRC32C();

  RecoveryScan(FileHandle file, String name, LogSegment segment, int maxRecordBytes) {
    this.file = file;
    this.name = name;
    this.segment = segment;
    this.maxRecordBytes = maxRecordBytes;
  }

  /// Scans the segment. Throws DATA_INTEGRITY if it ends before sequence `lastDurable` or is
  /// otherwise corrupt.
  End run(long lastDurable) throws IOException {
    long size = file.size();
    End end = scan(size);
    if (end.nextSequence() <= lastDurable) {
      throw WalErrors.corrupt(
          name,
          end.offset(),
          (end.offset() == size ? "the file ends before" : "corrupt")
              + " record "
              + end.nextSequence()
              + ", but records up to "
              + lastDurable
              + " were durable");
    }
    if (end.offset() < size) {
      checkNoLaterGroup(end, size);
    }
    return end;
  }

  /// Returns the end of the longest prefix of valid records, indexing them on the way.
  private End scan(long size) throws IOException {
    long offset = segment.header().bytes();
    long sequence = segment.base();
    byte[] chunk = new byte[(int) Math.min(CHUNK_BYTES, Math.max(0, size - offset))];
    while (offset < size) {
      int bytesRead = FileReads.readFully(file, ByteBuffer.wrap(chunk), offset);
      ByteBuffer in = RecordFrame.littleEndian(chunk);
      int position = 0;
      while (bytesRead - position >= RecordFrame.HEADER_BYTES) {
        int length = RecordFrame.length(in, position);
        if (length < 0
            || length > maxRecordBytes
            || RecordFrame.sequence(in, position) != sequence) {
          return new End(offset + position, sequence);
        }
        if (length > bytesRead - position - RecordFrame.HEADER_BYTES) {
          break;
        }
        if (!RecordFrame.isIntact(chunk, position, segment.header().salt(), crc)) {
          return new End(offset + position, sequence);
        }
        segment.maybeIndex(sequence, offset + position);
        sequence++;
        position += RecordFrame.HEADER_BYTES + length;
      }
      offset += position;
      if (position == 0) {
        // Not even one record fit: enlarge the chunk, unless the file ends within that record. An
        // incomplete header yields size + 1, which never fits.
        long needed = bytesRead < RecordFrame.HEADER_BYTES ? size + 1 : frameBytes(in);
        if (offset + needed > size) {
          return new End(offset, sequence);
        }
        chunk = new byte[(int) needed];
      }
    }
    return new End(offset, sequence);
  }

  private static long frameBytes(ByteBuffer in) {
    return RecordFrame.HEADER_BYTES + (long) RecordFrame.length(in, 0);
  }

  /// Fails if a valid record of a later fsync group follows `end`.
  private void checkNoLaterGroup(End end, long size) throws IOException {
    byte[] rest = new byte[Math.toIntExact(size - end.offset())];
    int bytesRead = FileReads.readFully(file, ByteBuffer.wrap(rest), end.offset());
    ByteBuffer in = RecordFrame.littleEndian(rest);
    long maxSequence = end.nextSequence() + bytesRead / RecordFrame.HEADER_BYTES;
    // Record boundaries are unknown after an invalid record, so every byte offset is tried.
    for (int position = 1; position <= bytesRead - RecordFrame.HEADER_BYTES; position++) {
      long sequence = RecordFrame.sequence(in, position);
      if (sequence <= end.nextSequence() || sequence > maxSequence) {
        continue;
      }
      int length = RecordFrame.length(in, position);
      boolean fits = length >= 0 && length <= bytesRead - position - RecordFrame.HEADER_BYTES;
      if (fits
          && RecordFrame.groupStart(in, position) > end.nextSequence()
          && RecordFrame.isIntact(rest, position, segment.header().salt(), crc)) {
        throw WalErrors.corrupt(
            name,
            end.offset(),
            "record "
                + end.nextSequence()
                + " is corrupt although record "
                + sequence
                + " proves that it was durable");
      }
    }
  }
}
