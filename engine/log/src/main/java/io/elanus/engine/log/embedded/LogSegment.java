package io.elanus.engine.log.embedded;

import java.util.Map;
import java.util.concurrent.ConcurrentSkipListMap;

/// The in-memory state of one file of the log: its header, durable length and sparse offset index.
/// This is a log segment as in Kafka, unrelated to the segments of a collection. Its *base* is the
/// sequence number of its first record.
///
/// Thread-safe: the writer updates `durableEnd` before `closed`, and readers modify only the
/// concurrent index.
final class LogSegment {
  /// Minimum distance between index entries.
  private static final long INDEX_STEP_BYTES = 256 << 10;

  private static final int NAME_DIGITS = 20;
  private static final String SUFFIX = ".wal";

  private final LogSegmentHeader header;

  /// Maps the sequences of some records to their file offsets.
  private final ConcurrentSkipListMap<Long, Long> index = new ConcurrentSkipListMap<>();

  private volatile long durableEnd;
  private volatile boolean closed;

  LogSegment(LogSegmentHeader header, long durableEnd) {
    this.header = header;
    this.durableEnd = durableEnd;
    index.put(header.base(), (long) header.bytes());
  }

  static String nameOf(long base) {
    String digits = Long.toString(base);
    return "0".repeat(NAME_DIGITS - digits.length()) + digits + SUFFIX;
  }

  /// Parses the base sequence from a file name, or returns -1 if it is not a segment name.
  static long baseOf(String name) {
    if (name.length() != NAME_DIGITS + SUFFIX.length() || !name.endsWith(SUFFIX)) {
      return -1;
    }
    for (int i = 0; i < NAME_DIGITS; i++) {
      char c = name.charAt(i);
      if (c < '0' || c > '9') {
        return -1;
      }
    }
    try {
      return Long.parseLong(name.substring(0, NAME_DIGITS));
    } catch (NumberFormatException e) {
      return -1; // Overflows a long, so it is not a segment name.
    }
  }

  String name() {
    return nameOf(header.base());
  }

  LogSegmentHeader header() {
    return header;
  }

  long base() {
    return header.base();
  }

  /// Returns the file offset after the last durable record.
  long durableEnd() {
    return durableEnd;
  }

  /// Returns whether the log has rolled past this segment.
  boolean isClosed() {
    return closed;
  }

  void advance(long newDurableEnd) {
    durableEnd = newDurableEnd;
  }

  void markClosed() {
    closed = true;
  }

  /// Adds an index entry for the record unless it is close to the preceding entry.
  void maybeIndex(long sequence, long offset) {
    Map.Entry<Long, Long> last = index.floorEntry(sequence);
    if (last == null || offset - last.getValue() >= INDEX_STEP_BYTES) {
      index.put(sequence, offset);
    }
  }

  /// Returns the sequence and offset of the nearest indexed record at or before `sequence`, or else
  /// of the first record.
  Map.Entry<Long, Long> floor(long sequence) {
    Map.Entry<Long, Long> found = index.floorEntry(sequence);
    return found == null ? index.firstEntry() : found;
  }
}
