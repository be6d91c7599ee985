package io.elanus.role.streaming.shard;

import io.elanus.base.id.MessageId;
import io.elanus.base.time.HybridTs;
import io.elanus.role.streaming.txn.WalUnit;
import io.elanus.wire.message.WriteHeader;
import java.util.List;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;

/// The deduplication window of one writer on a PChannel: the results of the writes that it has not
/// yet settled and may still retry (see [WriteHeader]).
///
/// Not thread-safe.
final class WriterState {
  /// More writes than a writer should have in flight. On overflow the oldest count as settled,
  /// since rejecting a retry is safer than applying it twice.
  private static final int MAX_WRITES = 1 << 14;

  private final TreeMap<Long, Written> writes = new TreeMap<>();

  /// Sequences that an overflow moved below `settled` although they have neither arrived nor been
  /// settled by the writer.
  private final TreeSet<Long> late = new TreeSet<>();

  /// Writes with a lower sequence are *settled*: their retries are rejected, except those in
  /// `late`.
  private long settled;

  private HybridTs lastTick = HybridTs.ZERO;

  /// The tick of a write and the positions of its messages.
  record Written(long sequence, HybridTs tick, List<MessageId> ids) {}

  /// The persisted form of the state.
  record Snapshot(
      long writer, long settled, HybridTs lastTick, List<Written> writes, List<Long> late) {}

  static WriterState of(Snapshot snapshot) {
    WriterState state = new WriterState();
    state.settled = snapshot.settled();
    state.lastTick = snapshot.lastTick();
    snapshot.writes().forEach(write -> state.writes.put(write.sequence(), write));
    state.late.addAll(snapshot.late());
    return state;
  }

  Snapshot snapshot(long writer) {
    return new Snapshot(writer, settled, lastTick, List.copyOf(writes.values()), List.copyOf(late));
  }

  HybridTs lastTick() {
    return lastTick;
  }

  /// Records the result of a write and evicts the writes that are settled or overflow the window.
  void apply(WriteHeader write, WalUnit unit) {
    lastTick = unit.tick();
    writes.put(write.sequence(), new Written(write.sequence(), unit.tick(), unit.ids()));
    late.remove(write.sequence());
    late.headSet(write.settled()).clear();
    settle(write.settled());
    if (writes.size() > MAX_WRITES) {
      long oldest = writes.firstKey();
      LongStream.range(settled, oldest).forEach(late::add);
      settle(oldest + 1);
    }
  }

  private void settle(long before) {
    settled = Math.max(settled, before);
    writes.headMap(settled).clear();
  }

  boolean isSettled(long sequence) {
    return sequence < settled && !late.contains(sequence);
  }

  @Nullable Written find(long sequence) {
    return writes.get(sequence);
  }
}
