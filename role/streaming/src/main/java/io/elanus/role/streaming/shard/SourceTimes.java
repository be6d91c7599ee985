package io.elanus.role.streaming.shard;

import io.elanus.base.time.HybridTs;
import java.util.ArrayList;
import java.util.List;

/// Remembers when the primary wrote the messages that reached this PChannel late, so that their
/// rows expire at the same time on both clusters (rule T-06). Both clocks ascend along the log.
///
/// Times are rounded up to seconds, and old marks are thinned out. Either can only delay an expiry,
/// and never beyond that of the row's local timestamp.
///
/// Immutable.
///
/// @param earlier the marks before `last`, which changes with every late message
public record SourceTimes(List<Mark> earlier, Mark last) {
  public static final SourceTimes NONE = new SourceTimes(List.of(), new Mark(HybridTs.ZERO, 0));

  static final int MAX_MARKS = 512;
  private static final long RESOLUTION_MS = 1000;

  /// States that all rows up to the local `tick` were written by `sourceMs`, in epoch milliseconds.
  public record Mark(HybridTs tick, long sourceMs) {}

  public SourceTimes {
    earlier = List.copyOf(earlier);
  }

  /// Returns these times with a message that has the tick `source` on the primary and `local` here.
  SourceTimes plus(HybridTs local, HybridTs source) {
    if (local.physicalMs() - source.physicalMs() < RESOLUTION_MS) {
      return this;
    }
    long sourceMs = Math.ceilDiv(source.physicalMs(), RESOLUTION_MS) * RESOLUTION_MS;
    if (sourceMs <= last.sourceMs) {
      return new SourceTimes(earlier, new Mark(local, last.sourceMs));
    }
    List<Mark> marks = new ArrayList<>(earlier);
    marks.add(last);
    if (marks.size() > MAX_MARKS) {
      marks.remove(leastUseful(marks, local.physicalMs()));
    }
    return new SourceTimes(marks, new Mark(local, sourceMs));
  }

  /// Returns the index of the mark whose removal delays an expiry least, relative to the age of its
  /// rows.
  private static int leastUseful(List<Mark> marks, long nowMs) {
    int best = 1;
    double lowest = Double.MAX_VALUE;
    for (int i = 1; i < marks.size() - 1; i++) {
      double cost =
          (double) (marks.get(i + 1).sourceMs - marks.get(i - 1).sourceMs)
              / (nowMs - marks.get(i).sourceMs);
      if (cost < lowest) {
        lowest = cost;
        best = i;
      }
    }
    return best;
  }

  /// Returns a local tick up to which all rows were written by `timeMs`, or zero if none is known.
  public HybridTs writtenBy(long timeMs) {
    Mark found = last;
    for (int i = earlier.size() - 1; i >= 0 && found.sourceMs > timeMs; i--) {
      found = earlier.get(i);
    }
    return found.tick;
  }
}
