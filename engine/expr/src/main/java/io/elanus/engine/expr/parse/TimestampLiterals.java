package io.elanus.engine.expr.parse;

import io.elanus.base.time.TimestampText;
import io.elanus.engine.expr.tree.TimeShift;
import java.time.DateTimeException;
import java.time.ZoneId;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/// Parses the `ISO` and `INTERVAL` literals of filters.
///
/// Thread-safe.
final class TimestampLiterals {
  // java.util.regex is safe for client input here because this pattern barely backtracks.
  private static final Pattern DURATION =
      Pattern.compile(
          "P(?:(\\d+)Y)?(?:(\\d+)M)?(?:(\\d+)D)?(?:T(?:(\\d+)H)?(?:(\\d+)M)?(?:(\\d+)S)?)?");
  // Small enough that evaluation can add it to any timestamp without overflow.
  private static final long MAX_SHIFT = 10_000_000_000_000_000L;

  private TimestampLiterals() {}

  /// Returns microseconds since the Unix epoch; see [TimestampText].
  static long instantMicros(String text, ZoneId zone) {
    try {
      return TimestampText.parseMicros(text, zone);
    } catch (DateTimeException e) {
      throw ParseFailure.parameterError(String.valueOf(e.getMessage()));
    }
  }

  /// Parses an ISO 8601 duration with integer components, `PnYnMnDTnHnMnS`.
  static TimeShift shift(String text, boolean negative) {
    Matcher m = DURATION.matcher(text);
    if (!m.matches()) {
      throw ParseFailure.planError("invalid ISO 8601 duration: " + text);
    }
    try {
      long sign = negative ? -1 : 1;
      // Groups 1 to 6 are years, months, days, hours, minutes and seconds. They are combined into
      // months, days and seconds.
      return new TimeShift(
          sign * sum(m, new int[] {1, 2}, new long[] {12, 1}),
          sign * sum(m, new int[] {3}, new long[] {1}),
          sign * sum(m, new int[] {4, 5, 6}, new long[] {3600, 60, 1}));
    } catch (NumberFormatException | ArithmeticException e) {
      throw ParseFailure.planError("value too large in ISO 8601 duration: " + text);
    }
  }

  /// Returns the weighted sum of duration components. Throws if it exceeds [#MAX_SHIFT].
  private static long sum(Matcher m, int[] groups, long[] factors) {
    long total = 0;
    for (int i = 0; i < groups.length; i++) {
      String digits = m.group(groups[i]);
      long part = digits == null ? 0 : Long.parseLong(digits);
      total = Math.addExact(total, Math.multiplyExact(part, factors[i]));
    }
    if (total > MAX_SHIFT) {
      throw new ArithmeticException("shift of " + total);
    }
    return total;
  }
}
