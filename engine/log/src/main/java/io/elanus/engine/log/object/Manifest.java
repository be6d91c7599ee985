package io.elanus.engine.log.object;

import io.elanus.base.id.MessageId;
import io.elanus.engine.log.WalRecord;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;
import java.util.stream.Stream;

/// Says which objects make up a log. A writer stores one when it opens or truncates the log.
///
/// Immutable.
///
/// @param start the sequence number of the first retained object
/// @param last the last record that was acknowledged at the time, or [MessageId#NONE]
/// @param epochs the epochs by the sequence number of their first object. Each ends where the next
///   begins, and the last is the writer's own.
/// @param term the writer's term, or 0 if it is unknown
/// @param tail the records of the writer's first object, if it took them over from shared objects
///   ([LogEnd]). They are in the manifest so that one upload both ends the former epoch and keeps
///   them.
record Manifest(
    long start, MessageId last, NavigableMap<Long, Long> epochs, long term, List<ByteBuffer> tail) {
  /// Stands for a log that has never been opened.
  static final Manifest NONE = new Manifest(0, MessageId.NONE, new TreeMap<>(), 0, List.of());

  /// Returns the writer's epoch, or 0 for [#NONE].
  long epoch() {
    return epochs.isEmpty() ? 0 : epochs.lastEntry().getValue();
  }

  /// Returns the epoch that wrote the valid object with a sequence number from `start` on.
  long epochOf(long sequence) {
    return Objects.requireNonNull(epochs.floorEntry(sequence)).getValue();
  }

  /// Begins the epoch of `writer` in a log that ends with the record `end`: after that record, or
  /// with the object `tailSequence` if there is a `tail`.
  Manifest continuedBy(Fence writer, MessageId end, long tailSequence, List<ByteBuffer> tail) {
    NavigableMap<Long, Long> continued = new TreeMap<>(epochs);
    continued.put(tail.isEmpty() ? LogObject.sequenceOf(end) + 1 : tailSequence, writer.epoch());
    return new Manifest(start, end, continued, writer.term(), tail);
  }

  /// Leaves out the tail, whose object must have been stored.
  Manifest truncatedTo(long sequence, MessageId end) {
    return new Manifest(
        sequence, end, new TreeMap<>(epochs.tailMap(epochs.floorKey(sequence))), term, List.of());
  }

  List<ByteBuffer> encode() {
    ByteBuffer out = ByteBuffer.allocate(2 * Long.BYTES * (1 + epochs.size()));
    out.putLong(start).putLong(last.value());
    epochs.forEach((first, epoch) -> out.putLong(first).putLong(epoch));
    ByteBuffer writer = ByteBuffer.allocate(Long.BYTES).putLong(0, term);
    return Stream.concat(Stream.of(out.flip(), writer), tail.stream()).toList();
  }

  static Manifest decode(List<WalRecord> records) {
    ByteBuffer in = records.getFirst().view();
    long term = records.get(1).view().getLong();
    List<ByteBuffer> tail = records.stream().skip(2).map(WalRecord::view).toList();
    Manifest manifest =
        new Manifest(in.getLong(), new MessageId(in.getLong()), new TreeMap<>(), term, tail);
    while (in.hasRemaining()) {
      manifest.epochs.put(in.getLong(), in.getLong());
    }
    return manifest;
  }
}
