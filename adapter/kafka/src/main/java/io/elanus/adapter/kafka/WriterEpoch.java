package io.elanus.adapter.kafka;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.apache.kafka.common.header.Header;
import org.apache.kafka.common.header.Headers;

/// One writer's tenure of a Kafka log, which starts at a marker record. Between this marker and the
/// next, only records that carry this epoch's number are valid.
///
/// The coordinator assigns terms, whereas the log counts epochs: opening it twice in one term
/// starts two epochs. Neither is Kafka's producer epoch or leader epoch.
///
/// @param number incremented each time the log is opened, starting at 1
/// @param term the ownership term of the writer
/// @param offset the Kafka offset of the marker
record WriterEpoch(long number, long term, long offset) {
  /// Record header: the number of the epoch that wrote the record.
  private static final String WRITER_HEADER = "e";

  /// Record header: the sequence within the epoch. A gap reveals a failed send.
  private static final String SEQUENCE_HEADER = "p";

  /// Record header: the last offset that was acknowledged before the record was sent.
  private static final String ACKNOWLEDGED_HEADER = "a";

  /// Marker header: the number of the new epoch.
  private static final String MARKER_HEADER = "m";

  private static final int BYTES = 3 * Long.BYTES;
  private static final long NONE = -1;

  static byte[] bytes(long value) {
    return ByteBuffer.allocate(Long.BYTES).putLong(value).array();
  }

  /// Returns a pseudo-epoch that invalidates records from `offset` on, since no writer has number
  /// 0.
  WriterEpoch truncatedAt(long offset) {
    return new WriterEpoch(0, term, offset - 1);
  }

  void addRecordHeaders(Headers headers, long sequence, long acknowledged) {
    headers.add(WRITER_HEADER, bytes(number));
    headers.add(SEQUENCE_HEADER, bytes(sequence));
    headers.add(ACKNOWLEDGED_HEADER, bytes(acknowledged));
  }

  /// Returns the record's sequence, or -1 if it is not a WAL record.
  static long sequenceOf(Headers headers) {
    return number(headers.lastHeader(SEQUENCE_HEADER));
  }

  /// Returns the last offset acknowledged before the record was sent, or -1.
  static long acknowledgedBefore(Headers headers) {
    return number(headers.lastHeader(ACKNOWLEDGED_HEADER));
  }

  static void addMarkerHeader(Headers headers, long number) {
    headers.add(MARKER_HEADER, bytes(number));
  }

  /// Returns the number of the epoch that wrote a record, or -1 if it is not a WAL record.
  static long writerOf(Headers headers) {
    return number(headers.lastHeader(WRITER_HEADER));
  }

  /// Returns the number of the epoch that a marker starts, or -1 for other records.
  static long markerEpochOf(Headers headers) {
    return number(headers.lastHeader(MARKER_HEADER));
  }

  private static long number(Header header) {
    return header == null || header.value().length != Long.BYTES
        ? NONE
        : ByteBuffer.wrap(header.value()).getLong();
  }

  static byte[] encode(List<WriterEpoch> epochs) {
    ByteBuffer out = ByteBuffer.allocate(epochs.size() * BYTES);
    for (WriterEpoch epoch : epochs) {
      out.putLong(epoch.number).putLong(epoch.term).putLong(epoch.offset);
    }
    return out.array();
  }

  static List<WriterEpoch> decode(byte[] stored) {
    ByteBuffer in = ByteBuffer.wrap(stored);
    List<WriterEpoch> epochs = new ArrayList<>();
    while (in.remaining() >= BYTES) {
      epochs.add(new WriterEpoch(in.getLong(), in.getLong(), in.getLong()));
    }
    return epochs;
  }

  /// Returns whether epoch `writer` was current at `offset`, given all epochs in ascending order.
  static boolean isValid(List<WriterEpoch> epochs, long offset, long writer) {
    for (WriterEpoch epoch : epochs.reversed()) {
      if (epoch.offset < offset) {
        return epoch.number == writer;
      }
    }
    return false;
  }
}
