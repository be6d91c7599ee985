package io.elanus.engine.expr.node;

import io.elanus.engine.expr.source.ChunkCursor;
import io.elanus.engine.expr.tree.CompareOp;
import io.elanus.engine.expr.tree.TimeShift;
import java.time.LocalDate;

/// Evaluates `column + shift op instant` on a TIMESTAMPTZ column. Values are microseconds since the
/// Unix epoch.
///
/// Immutable.
public final class TimestampNode extends FieldNode {
  private static final long MICROS_PER_SECOND = 1_000_000;
  private static final long SECONDS_PER_DAY = 86_400;
  // Beyond any timestamp, but small enough to convert to seconds without overflow.
  private static final long MAX_DAY = 360_000_000_000L;

  private final TimeShift shift;
  private final CompareOp op;
  private final long instantMicros;

  public TimestampNode(int slot, TimeShift shift, CompareOp op, long instantMicros) {
    super(slot);
    this.shift = shift;
    this.op = op;
    this.instantMicros = instantMicros;
  }

  @Override
  public void fill(ChunkCursor chunk, long[] mask, long[] out) {
    long[] values = chunk.longs(slot);
    for (int w = 0; w < chunk.words(); w++) {
      long bits = 0;
      for (long remaining = mask[w]; remaining != 0; remaining &= remaining - 1) {
        int bit = Long.numberOfTrailingZeros(remaining);
        if (op.holds(compareShifted(values[(w << 6) + bit]))) {
          bits |= 1L << bit;
        }
      }
      out[w] = bits;
    }
  }

  /// Compares the shifted value with the instant. Seconds are compared first to avoid overflow.
  private int compareShifted(long micros) {
    long second = Math.floorDiv(micros, MICROS_PER_SECOND);
    long microOfSecond = Math.floorMod(micros, MICROS_PER_SECOND);
    long day = Math.floorDiv(second, SECONDS_PER_DAY);
    long secondOfDay = Math.floorMod(second, SECONDS_PER_DAY);
    long shiftedDay = addMonths(day) + shift.days();
    if (Math.abs(shiftedDay) > MAX_DAY) {
      return shiftedDay > 0 ? 1 : -1;
    }
    long shifted = shiftedDay * SECONDS_PER_DAY + secondOfDay + shift.seconds();
    int order = Long.compare(shifted, Math.floorDiv(instantMicros, MICROS_PER_SECOND));
    return order != 0
        ? order
        : Long.compare(microOfSecond, Math.floorMod(instantMicros, MICROS_PER_SECOND));
  }

  /// Adds the shift's months to an epoch day. A year near the limits of [LocalDate] saturates to a
  /// day beyond [#MAX_DAY].
  private long addMonths(long day) {
    if (shift.months() == 0) {
      return day;
    }
    LocalDate date = LocalDate.ofEpochDay(day);
    long month = date.getYear() * 12L + date.getMonthValue() - 1 + shift.months();
    long year = Math.floorDiv(month, 12);
    if (Math.abs(year) > 900_000_000) {
      return year > 0 ? 2 * MAX_DAY : -2 * MAX_DAY;
    }
    LocalDate first = LocalDate.of((int) year, Math.floorMod(month, 12) + 1, 1);
    return first.toEpochDay() + date.getDayOfMonth() - 1;
  }

  @Override
  public int cost() {
    return 5;
  }
}
