package io.elanus.engine.log.embedded;

import io.elanus.base.fs.FileHandle;
import io.elanus.base.id.MessageId;
import io.elanus.engine.log.WalErrors;
import io.elanus.engine.log.WalRecord;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.zip.CRC32C;

/// A cursor that advances over the intact records of a segment file, for readers, recovery and
/// salvage.
///
/// A record's *sequence* is its message id, counted from 0.
///
/// Not thread-safe.
final class RecordScanner {
  private static final int RECOVERY_CHUNK_BYTES = 1 << 20;

  private final int salt;
  private final CRC32C crc = new CRC32C();
  private long offset;
  private long sequence;

  /// Creates a cursor that expects the record `sequence` at the file offset `offset`.
  RecordScanner(int salt, long offset, long sequence) {
    this.salt = salt;
    this.offset = offset;
    this.sequence = sequence;
  }

  long offset() {
    return offset;
  }

  long sequence() {
    return sequence;
  }

  /// Consumes and returns the consecutive intact records that end by the file offset `end`.
  ///
  /// @param bytes the file from the offset `origin`, which the records share
  List<WalRecord> scan(byte[] bytes, long origin, long end) {
    ByteBuffer in =
        RecordFrame.littleEndian(bytes).limit((int) Math.min(bytes.length, end - origin));
    List<WalRecord> records = new ArrayList<>();
    for (int at = (int) (offset - origin);
        isIntact(bytes, in, at, sequence);
        at = (int) (offset - origin)) {
      int length = RecordFrame.length(in, at);
      records.add(
          new WalRecord(new MessageId(sequence++), bytes, at + RecordFrame.HEADER_BYTES, length));
      offset += RecordFrame.HEADER_BYTES + length;
    }
    return records;
  }

  private boolean isIntact(byte[] bytes, ByteBuffer in, int at, long expectedSequence) {
    int room = in.limit() - at - RecordFrame.HEADER_BYTES;
    return room >= 0
        && RecordFrame.sequence(in, at) == expectedSequence
        && Integer.compareUnsigned(RecordFrame.length(in, at), room) <= 0
        && RecordFrame.isIntact(bytes, at, salt, crc);
  }

  /// Moves from an invalid record to the next intact one, and returns whether there is one. Unless
  /// the invalid record `isDurable`, only a record of a later fsync counts, which proves that it
  /// was.
  ///
  /// @param bytes the file from the offset `origin`
  boolean skipDamage(byte[] bytes, long origin, boolean isDurable) {
    ByteBuffer in = RecordFrame.littleEndian(bytes);
    int from = (int) (offset - origin);
    // Record boundaries are unknown after an invalid record, so every byte offset is tried.
    for (int at = from; at <= bytes.length - RecordFrame.HEADER_BYTES; at++) {
      long found = RecordFrame.sequence(in, at);
      if (RecordFrame.isInPlace(in, origin, at)
          && found > sequence
          && found <= sequence + (at - from) / RecordFrame.HEADER_BYTES
          && (isDurable || RecordFrame.groupStart(in, at) > sequence)
          && isIntact(bytes, in, at, found)) {
        offset = origin + at;
        sequence = found;
        return true;
      }
    }
    return false;
  }

  /// Like [#scan] for the next `chunkBytes` of a file, or for its next record if that is larger.
  /// Adds the records to the index of `segment`. The result is empty if the next record is invalid.
  List<WalRecord> read(FileHandle file, LogSegment segment, long end, int chunkBytes)
      throws IOException {
    long position = offset;
    byte[] chunk = readBytes(file, Math.min(chunkBytes, end - offset));
    if (chunk.length >= RecordFrame.HEADER_BYTES) {
      long needed =
          RecordFrame.HEADER_BYTES + (long) RecordFrame.length(RecordFrame.littleEndian(chunk), 0);
      chunk = needed > chunk.length && needed <= end - offset ? readBytes(file, needed) : chunk;
    }
    List<WalRecord> records = scan(chunk, offset, end);
    for (WalRecord record : records) {
      segment.maybeIndex(record.id().value(), position);
      position += RecordFrame.HEADER_BYTES + record.length();
    }
    return records;
  }

  private byte[] readBytes(FileHandle file, long length) throws IOException {
    byte[] bytes = new byte[Math.toIntExact(length)];
    int count = FileReads.readFully(file, ByteBuffer.wrap(bytes), offset);
    return count == length ? bytes : Arrays.copyOf(bytes, count);
  }

  /// Returns the cursor after the last valid record of the newest segment, whose file is `name`.
  ///
  /// The first invalid record is treated as a torn tail unless there is evidence that it was
  /// durable: `lastDurable`, or a valid record of a later fsync. This throws DATA_INTEGRITY then.
  static RecordScanner recover(FileHandle file, String name, LogSegment segment, long lastDurable)
      throws IOException {
    long size = file.size();
    RecordScanner end =
        new RecordScanner(segment.header().salt(), segment.header().bytes(), segment.base());
    boolean hasRead = true;
    while (hasRead && end.offset < size) {
      hasRead = !end.read(file, segment, size, RECOVERY_CHUNK_BYTES).isEmpty();
    }
    long offset = end.offset;
    String problem =
        (offset == size ? "the file ends before" : "corrupt") + " record " + end.sequence;
    if (end.sequence <= lastDurable) {
      throw WalErrors.corrupt(
          name, offset, problem + ", but records up to " + lastDurable + " were durable");
    }
    if (offset < size
        && end.skipDamage(end.readBytes(file, size - offset), offset, /* isDurable= */ false)) {
      throw WalErrors.corrupt(
          name, offset, problem + ", but record " + end.sequence + " proves that it was durable");
    }
    return end;
  }
}
