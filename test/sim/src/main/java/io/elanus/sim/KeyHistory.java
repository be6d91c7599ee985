package io.elanus.sim;

import io.elanus.base.time.HybridTs;
import java.util.ArrayList;
import java.util.List;

/// What one client wrote under one key, in order, and what reads of it may answer (P-01). A client
/// writes its keys one write after another, and none after a write whose outcome it doesn't know,
/// so the writes have one order. A read may answer a write that isn't older than
///
/// | level | the newest write of the key that was acknowledged before the read began and |
/// | --- | --- |
/// | Strong | any; nor older than what an earlier Strong read saw: linearizable |
/// | Session | is the reader's own |
/// | Bounded | is older than the graceful time, by the writes' own timestamps |
/// | Eventually | none: any write, but nothing that never was |
///
/// Confined to the thread of the simulation.
final class KeyHistory {
  /// The value of a key that is not there.
  static final long NONE = 0;

  /// A read of one key. `bound` is the youngest timestamp that a Bounded read may not miss.
  record Read(long startedAt, Level level, boolean byWriter, HybridTs bound) {}

  enum Level {
    STRONG,
    SESSION,
    BOUNDED,
    EVENTUALLY
  }

  /// The `number` counts the client's writes over all its keys.
  private record Write(long value, long number, long ackedAt, HybridTs timestamp) {}

  /// The client's writes during which a key had a value: from `from`, before `to`.
  record Span(long from, long to) {
    boolean contains(long number) {
      return from <= number && number < to;
    }
  }

  private static final long NEVER = Long.MAX_VALUE;

  /// What a Strong read saw, and when it ended.
  private record Observation(int write, long endedAt) {}

  private final long key;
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

  /// Whether the outcome of every write is known.
  boolean isCertain() {
    return !hasPendingWrite;
  }

  /// The last write's value.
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

  /// Empty when `value` is a right answer at `now`; else what is wrong with it.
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
        + " read answered "
        + value
        + ", allowed from #"
        + oldest
        + " of "
        + values();
  }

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

  /// When, in the order of the client's writes, the key had this value.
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
    return values + (hasPendingWrite ? " (the last may be in or not)" : "");
  }
}
