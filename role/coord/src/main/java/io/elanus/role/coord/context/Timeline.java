package io.elanus.role.coord.context;

import io.elanus.base.error.DbException;
import io.elanus.base.time.HybridTs;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;

/// The stored relation between times of day and timestamps (rule T-07). The TSO allocates by it, so
/// a time of day can later be converted to the timestamp that was current then. Times are epoch
/// milliseconds.
///
/// @param shifts the times at which the timestamps left the clock, in the order of their occurrence
/// @param exactFrom the relation is unknown for earlier timestamps
/// @param reset the first timestamp after the last reset, or zero
/// @param stoppedMs the last time before a long downtime, which may be a wrong clock instead
/// @param heldUntilMs the time until which that downtime does not count towards removing data
public record Timeline(
    List<Shift> shifts, HybridTs exactFrom, HybridTs reset, long stoppedMs, long heldUntilMs) {
  public static final Timeline INITIAL =
      new Timeline(
          List.of(), HybridTs.ZERO, HybridTs.ZERO, /* stoppedMs= */ 0, /* heldUntilMs= */ 0);

  private static final int MAX_SHIFTS = 256;

  /// Timestamps that are ahead of the clock advance at 1/64 of its rate until it has caught up.
  private static final long CATCH_UP_TICKS_PER_MS = 1 << 12;

  /// From the time `sinceMs` on, the timestamps continue at `first`.
  public record Shift(long sinceMs, HybridTs first) {}

  public Timeline {
    shifts = List.copyOf(shifts);
  }

  /// Returns the first timestamp of the millisecond `timeMs`. A time that the clock has shown twice
  /// stands for its second occurrence.
  public HybridTs at(long timeMs) {
    for (int i = shifts.size() - 1; i >= 0; i--) {
      Shift shift = shifts.get(i);
      if (timeMs >= shift.sinceMs()) {
        return HybridTs.max(
            shift.first().atMs(timeMs),
            shift.first().plus((timeMs - shift.sinceMs()) * CATCH_UP_TICKS_PER_MS));
      }
    }
    return HybridTs.of(timeMs, 0);
  }

  /// Like [#at], but never ahead of the clock.
  public HybridTs floor(long timeMs) {
    return at(timeMs).atMs(timeMs);
  }

  /// Returns the last timestamp of the millisecond `timeMs`.
  ///
  /// @throws DbException PARAMETER_INVALID if it is unknown
  public HybridTs endOf(long timeMs) {
    HybridTs last = at(timeMs + 1).plus(-1);
    if (exactFrom.isAfter(last)) {
      throw DbException.invalid(
          "cannot read as of "
              + Instant.ofEpochMilli(timeMs)
              + ", because the server's clock was wrong or it has restarted too often since; pass a timestamp that a write returned");
    }
    return last;
  }

  /// Returns the time by which background work removes expired data when the clock shows `nowMs`.
  public long trustedMs(long nowMs) {
    return nowMs < heldUntilMs ? Math.min(nowMs, stoppedMs) : nowMs;
  }

  /// Returns a timeline that continues after `last` from `nowMs` on.
  public Timeline continuedAfter(HybridTs last, long nowMs) {
    if (last.physicalMs() - nowMs > HybridTs.MAX_LEAD_MS) {
      // A catch-up would overshoot if the clock is behind and is then corrected.
      HybridTs unknownUntil = last.atMs(last.physicalMs() + 1000);
      return new Timeline(shifts, unknownUntil, reset, stoppedMs, heldUntilMs);
    }
    List<Shift> extended = new ArrayList<>(shifts);
    extended.add(new Shift(nowMs, HybridTs.max(last.plus(1), last.atMs(nowMs))));
    HybridTs from = exactFrom;
    if (extended.size() > MAX_SHIFTS) {
      extended.removeFirst();
      from = HybridTs.max(from, extended.getFirst().first());
    }
    return new Timeline(extended, from, reset, stoppedMs, heldUntilMs);
  }

  /// Returns a timeline that follows the clock again from `nowMs` on, in the era after `last`.
  public Timeline resetAfter(HybridTs last, long nowMs) {
    HybridTs first = last.nextEra().atMs(nowMs);
    return new Timeline(shifts, first, first, /* stoppedMs= */ 0, /* heldUntilMs= */ 0)
        .continuedAfter(first, nowMs);
  }

  /// Returns the timeline for a cluster that receives rows of another one. They may be from an
  /// earlier era although they were written after the reset.
  public Timeline withoutReset() {
    return new Timeline(shifts, exactFrom, HybridTs.ZERO, stoppedMs, heldUntilMs);
  }

  /// Returns a timeline that does not trust the time since `last` for `hold` from `nowMs` on.
  public Timeline holding(HybridTs last, long nowMs, Duration hold) {
    return new Timeline(shifts, exactFrom, reset, last.physicalMs(), nowMs + hold.toMillis());
  }
}
