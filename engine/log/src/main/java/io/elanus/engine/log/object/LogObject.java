package io.elanus.engine.log.object;

import io.elanus.base.error.FormatErrors;
import io.elanus.base.id.MessageId;
import io.elanus.engine.log.WalRecord;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.zip.CRC32C;

/// The content of one object. The objects of a log have consecutive *sequence numbers*, and the id
/// of a record consists of that number and its index, so that no index of the log is needed.
///
/// @param acknowledged the highest sequence number that was acknowledged before this object was
///   uploaded, or -1
/// @param records at least one
record LogObject(long acknowledged, List<WalRecord> records) {
  private static final int INDEX_BITS = 16;
  private static final int VERSION = 1;
  private static final int HEADER_BYTES = 16;

  static final int MAX_RECORDS = 1 << INDEX_BITS;

  /// Takes the place of a record that a repair has found missing, so that the later ones keep their
  /// ids.
  private static final byte[] LOST = "lost WAL record".getBytes(StandardCharsets.US_ASCII);

  static ByteBuffer lostRecord() {
    return ByteBuffer.wrap(LOST);
  }

  static boolean isLost(WalRecord record) {
    return record.length() == LOST.length && record.view().equals(lostRecord());
  }

  static MessageId idOf(long sequence, int index) {
    return new MessageId((sequence << INDEX_BITS) + index);
  }

  /// Returns the sequence number of the object that holds `id`, or -1 for [MessageId#NONE].
  static long sequenceOf(MessageId id) {
    return id.value() >> INDEX_BITS;
  }

  static byte[] encode(String key, long acknowledged, List<ByteBuffer> records) {
    long bytes = records.stream().mapToLong(each -> Integer.BYTES + each.remaining()).sum();
    ByteBuffer out = ByteBuffer.allocate(Math.toIntExact(HEADER_BYTES + bytes));
    out.putInt(0).putInt(VERSION).putLong(acknowledged);
    records.forEach(record -> out.putInt(record.remaining()).put(record.duplicate()));
    return out.putInt(0, checksum(key, out.array())).array();
  }

  /// Throws DATA_INTEGRITY if `content` is corrupt or belongs to another key.
  static LogObject decode(String key, long sequence, byte[] content) {
    ByteBuffer in = ByteBuffer.wrap(content);
    if (content.length <= HEADER_BYTES || in.getInt() != checksum(key, content)) {
      throw LogDirectory.damaged(key, "is corrupt");
    }
    int version = in.getInt();
    if (version > VERSION) {
      throw FormatErrors.versionTooNew(key, version, VERSION);
    }
    long acknowledged = in.getLong();
    List<WalRecord> records = new ArrayList<>();
    while (in.hasRemaining()) {
      int length = in.getInt();
      records.add(new WalRecord(idOf(sequence, records.size()), content, in.position(), length));
      in.position(in.position() + length);
    }
    return new LogObject(acknowledged, records);
  }

  private static int checksum(String key, byte[] content) {
    CRC32C crc = new CRC32C();
    crc.update(key.getBytes(StandardCharsets.UTF_8));
    crc.update(content, Integer.BYTES, content.length - Integer.BYTES);
    return (int) crc.getValue();
  }
}
