package io.elanus.adapter.kafka;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.apache.kafka.common.header.Header;
import org.apache.kafka.common.header.Headers;

/// One opening of a log: its number, which grows by one with each, the term that it was opened for,
/// and where its mark lies. Records behind the mark count only when they carry this number, until
/// the next mark.
///
/// Immutable.
record WriterEpoch(long number, long term, long offset) {
  /// On every record: the number of the epoch that wrote it.
  private static final String WRITER_HEADER = "e";

  /// On every record: how many its epoch had before it. A gap is a send that failed.
  private static final String SEQUENCE_HEADER = "p";

  /// On every record: the offset of the last one acknowledged before it was sent.
  private static final String ACKNOWLEDGED_HEADER = "a";

  /// On marks only: the number of the epoch that begins.
  private static final String MARKER_HEADER = "m";

  private static final int BYTES = 3 * Long.BYTES;
  private static final long NONE = -1;

  static byte[] bytes(long value) {
    return ByteBuffer.allocate(Long.BYTES).putLong(value).array();
  }

  /// From `offset` on nothing of this epoch counts, for no writer has the number 0.
  WriterEpoch truncatedAt(long offset) {
    return new WriterEpoch(0, term, offset - 1);
  }

  void addRecordHeaders(Headers headers, long sequence, long acknowledged) {
    headers.add(WRITER_HEADER, bytes(number));
    headers.add(SEQUENCE_HEADER, bytes(sequence));
    headers.add(ACKNOWLEDGED_HEADER, bytes(acknowledged));
  }

  /// -1 on records of versions that didn't count.
  static long sequenceOf(Headers headers) {
    return number(headers.lastHeader(SEQUENCE_HEADER));
  }

  /// -1 when there was none.
  static long acknowledgedBefore(Headers headers) {
    return number(headers.lastHeader(ACKNOWLEDGED_HEADER));
  }

  static void addMarkerHeader(Headers headers, long number) {
    headers.add(MARKER_HEADER, bytes(number));
  }

  /// The epoch that wrote a record; -1 on what no log wrote.
  static long writerOf(Headers headers) {
    return number(headers.lastHeader(WRITER_HEADER));
  }

  /// The epoch that a mark begins; -1 on other records.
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

  /// Whether a record at `offset` written by epoch `writer` counts, given all epochs in order.
  static boolean isValid(List<WriterEpoch> epochs, long offset, long writer) {
    for (WriterEpoch epoch : epochs.reversed()) {
      if (epoch.offset < offset) {
        return epoch.number == writer;
      }
    }
    return false;
  }
}
