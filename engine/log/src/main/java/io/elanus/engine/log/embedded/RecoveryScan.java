package io.elanus.engine.log.embedded;

import io.elanus.base.fs.FileHandle;
import io.elanus.engine.log.WalErrors;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.zip.CRC32C;

/// Reads the last segment of a log after a restart and decides where it ends.
///
/// The first record that isn't intact is a torn tail, unless something proves that it was durable:
/// a sequence that the caller or the mark knows to be durable, or a later intact record of another
/// fsync group. Then it is damage.
///
/// Confined to the caller.
final class RecoveryScan {
  /// Where the intact records end, and the sequence that would come next.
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

  /// `lastDurable` is the last sequence known to be durable.
  End run(long lastDurable) throws IOException {
    long size = file.size();
    End end = scan(size);
    if (end.nextSequence() <= lastDurable) {
      throw WalErrors.corrupt(
          name,
          end.offset(),
          (end.offset() == size ? "the file ends before" : "there is no intact record where")
              + " record "
              + end.nextSequence()
              + (end.offset() == size ? "" : " has to be")
              + ", records up to "
              + lastDurable
              + " were durable");
    }
    if (end.offset() < size) {
      checkNoLaterGroup(end, size);
    }
    return end;
  }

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

  /// Looks for an intact record of a later fsync group behind the end.
  private void checkNoLaterGroup(End end, long size) throws IOException {
    byte[] rest = new byte[Math.toIntExact(size - end.offset())];
    int bytesRead = FileReads.readFully(file, ByteBuffer.wrap(rest), end.offset());
    ByteBuffer in = RecordFrame.littleEndian(rest);
    long maxSequence = end.nextSequence() + bytesRead / RecordFrame.HEADER_BYTES;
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
                + " isn't intact although record "
                + sequence
                + " proves that it was durable");
      }
    }
  }
}
