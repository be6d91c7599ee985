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
  private static final String WRITER = "e";

  /// On every record: how many its epoch had before it. A gap is a send that failed.
  private static final String PLACE = "p";

  /// On every record: the offset of the last one acknowledged before it was sent.
  private static final String ACKNOWLEDGED = "a";

  /// On marks only: the number of the epoch that begins.
  private static final String MARK = "m";

  private static final int BYTES = 3 * Long.BYTES;
  private static final long NONE = -1;

  static byte[] bytes(long value) {
    return ByteBuffer.allocate(Long.BYTES).putLong(value).array();
  }

  /// From `offset` on nothing of this epoch counts, for no writer has the number 0.
  WriterEpoch cutAt(long offset) {
    return new WriterEpoch(0, term, offset - 1);
  }

  void signInto(Headers headers, long place, long acknowledged) {
    headers.add(WRITER, bytes(number));
    headers.add(PLACE, bytes(place));
    headers.add(ACKNOWLEDGED, bytes(acknowledged));
  }

  /// -1 on records of versions that didn't count.
  static long placeOf(Headers headers) {
    return number(headers.lastHeader(PLACE));
  }

  /// -1 when there was none.
  static long acknowledgedBefore(Headers headers) {
    return number(headers.lastHeader(ACKNOWLEDGED));
  }

  static void markInto(Headers headers, long number) {
    headers.add(MARK, bytes(number));
  }

  /// The epoch that wrote a record; -1 on what no log wrote.
  static long writerOf(Headers headers) {
    return number(headers.lastHeader(WRITER));
  }

  /// The epoch that a mark begins; -1 on other records.
  static long markedBy(Headers headers) {
    return number(headers.lastHeader(MARK));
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
  static boolean counts(List<WriterEpoch> epochs, long offset, long writer) {
    for (WriterEpoch epoch : epochs.reversed()) {
      if (epoch.offset < offset) {
        return epoch.number == writer;
      }
    }
    return false;
  }
}
