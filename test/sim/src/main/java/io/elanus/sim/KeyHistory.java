package io.elanus.sim;

import io.elanus.base.time.HybridTs;
import java.util.ArrayList;
import java.util.List;

/// Checks reads of one primary key against its write history (P-01).
///
/// A key has a single writer, which writes sequentially and abandons the key after a write with an
/// unknown outcome, so the writes are totally ordered. Of the writes acknowledged before it
/// started, a read must reflect the following:
///
/// | Level | Required writes |
/// | --- | --- |
/// | Strong | all, and any write that an earlier Strong read observed (linearizability) |
/// | Session | the reader's own |
/// | Bounded | those whose timestamp is older than the graceful time |
/// | Eventually | none, but the value must have been written |
///
/// Confined to the simulation thread.
final class KeyHistory {
  /// The value that represents an absent key.
  static final long NONE = 0;

  /// A read of one key. A Bounded read must reflect all writes with timestamps up to `bound`.
  record Read(long startedAt, Level level, boolean byWriter, HybridTs bound) {}

  /// The consistency level of a read.
  enum Level {
    STRONG,
    SESSION,
    BOUNDED,
    EVENTUALLY
  }

  /// A write to this key. `number` is its sequence number among the client's writes to all keys.
  private record Write(long value, long number, long ackedAt, HybridTs timestamp) {}

  /// The range `[from, to)` of write sequence numbers during which the key had a given value.
  record Span(long from, long to) {
    boolean contains(long number) {
      return from <= number && number < to;
    }
  }

  /// The `ackedAt` of an unacknowledged write, and the end of an open [Span].
  private static final long NEVER = Long.MAX_VALUE;

  /// The index of the write that a Strong read observed, and the time at which the read completed.
  private record Observation(int write, long endedAt) {}

  private final long key;

  /// The writes in order. Index 0 is a synthetic write for the key's initial absence.
  private final List<Write> writes = new ArrayList<>();

  private final List<Observation> observations = new ArrayList<>();
  private boolean hasPendingWrite;

  KeyHistory(long key) {
    this.key = key;
    writes.add(new Write(NONE, 0, Long.MIN_VALUE, HybridTs.ZERO));
  }

  long key() {
    return key;
  }

  /// Returns whether the outcome of every write is known.
  boolean isCertain() {
    return !hasPendingWrite;
  }

  /// Returns the value of the latest write, acknowledged or not.
  long lastValue() {
    return writes.getLast().value();
  }

  void recordInvocation(long value, long number) {
    hasPendingWrite = true;
    writes.add(new Write(value, number, NEVER, HybridTs.MAX));
  }

  void recordAck(long now, HybridTs timestamp) {
    hasPendingWrite = false;
    Write last = writes.removeLast();
    writes.add(new Write(last.value(), last.number(), now, timestamp));
  }

  /// Checks a read that returned `value` at time `now`.
  ///
  /// @return a description of the violation, or an empty string if the value is allowed
  String check(Read read, long value, long now) {
    int oldest = oldestAllowed(read);
    for (int i = oldest; i < writes.size(); i++) {
      if (writes.get(i).value() == value) {
        if (read.level() == Level.STRONG) {
          observations.add(new Observation(i, now));
        }
        return "";
      }
    }
    return "key "
        + key
        + ": a "
        + read.level()
        + " read returned "
        + value
        + ", allowed from #"
        + oldest
        + " of "
        + values();
  }

  /// Returns the index in `writes` of the oldest write whose value `read` may return.
  private int oldestAllowed(Read read) {
    int oldest = 0;
    for (int i = 0; i < writes.size(); i++) {
      if (writes.get(i).ackedAt() < read.startedAt() && mustSee(read, writes.get(i))) {
        oldest = i;
      }
    }
    if (read.level() == Level.STRONG) {
      for (Observation earlier : observations) {
        if (earlier.endedAt() < read.startedAt()) {
          oldest = Math.max(oldest, earlier.write());
        }
      }
    }
    return oldest;
  }

  private static boolean mustSee(Read read, Write write) {
    return switch (read.level()) {
      case STRONG -> true;
      case SESSION -> read.byWriter();
      case BOUNDED -> read.bound().isAtLeast(write.timestamp());
      case EVENTUALLY -> false;
    };
  }

  /// Returns the ranges of write sequence numbers during which the key may have had `value`.
  List<Span> spans(long value) {
    List<Span> spans = new ArrayList<>();
    for (int i = 0; i < writes.size(); i++) {
      if (writes.get(i).value() == value) {
        boolean replaced = i + 1 < writes.size() && writes.get(i + 1).ackedAt() != NEVER;
        spans.add(new Span(writes.get(i).number(), replaced ? writes.get(i + 1).number() : NEVER));
      }
    }
    return spans;
  }

  private String values() {
    List<Long> values = new ArrayList<>();
    writes.forEach(write -> values.add(write.value()));
    return values + (hasPendingWrite ? " (the last write is unacknowledged)" : "");
  }
}
