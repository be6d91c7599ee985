package io.elanus.base.time;

import java.time.DateTimeException;
import java.time.Instant;
import java.time.LocalDateTime;
import java.time.OffsetDateTime;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.time.format.DateTimeFormatterBuilder;
import java.time.temporal.ChronoField;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/// Converts between the ISO 8601 strings that clients use and stored epoch microseconds.
public final class TimestampText {
  // Groups 1 to 6 are the year to the second, 7 is the fraction and 8 is the UTC offset. The
  // pattern has no nested repetition, so matching takes linear time.
  private static final Pattern INPUT_PATTERN =
      Pattern.compile(
          "(\\d{4})-(\\d\\d)-(\\d\\d)[T ](\\d\\d):(\\d\\d):(\\d\\d)(?:[.,](\\d{1,9})\\d*)?"
              + "(Z|[+-]\\d\\d(?::\\d\\d)?)?");
  private static final int MAX_OFFSET_SECONDS = 14 * 3600;
  private static final int MIN_OFFSET_SECONDS = -12 * 3600;
  private static final long MICROS_PER_SECOND = 1_000_000;
  private static final DateTimeFormatter OUTPUT_FORMAT =
      new DateTimeFormatterBuilder()
          .appendPattern("uuuu-MM-dd'T'HH:mm:ss")
          .appendFraction(ChronoField.MICRO_OF_SECOND, 0, 6, true)
          .appendOffset("+HH:MM", "Z")
          .toFormatter(Locale.ROOT);

  private TimestampText() {}

  /// Parses a timestamp to epoch microseconds, truncating finer digits.
  ///
  /// @param zone applies if `text` has no UTC offset
  /// @throws DateTimeException with Milvus's message if `text` is invalid
  public static long parseMicros(String text, ZoneId zone) {
    Matcher matcher = INPUT_PATTERN.matcher(text);
    if (!matcher.matches()) {
      throw unknownFormat(text);
    }
    LocalDateTime time;
    try {
      time =
          LocalDateTime.of(
              number(matcher, 1),
              number(matcher, 2),
              number(matcher, 3),
              number(matcher, 4),
              number(matcher, 5),
              number(matcher, 6));
    } catch (DateTimeException e) {
      throw unknownFormat(text);
    }
    String fraction = matcher.group(7) == null ? "" : matcher.group(7);
    long micros = Long.parseLong((fraction + "000000").substring(0, 6));
    String offset = matcher.group(8);
    ZoneId effectiveZone = offset == null ? zone : offset(text, offset);
    return time.atZone(effectiveZone).toEpochSecond() * MICROS_PER_SECOND + micros;
  }

  private static int number(Matcher matcher, int group) {
    return Integer.parseInt(matcher.group(group));
  }

  /// Parses an `offset` of the form `Z`, `±hh` or `±hh:mm`; `text` is used in the error message.
  private static ZoneOffset offset(String text, String offset) {
    if (offset.equals("Z")) {
      return ZoneOffset.UTC;
    }
    int hours = Integer.parseInt(offset.substring(1, 3));
    int minutes = offset.length() == 6 ? Integer.parseInt(offset.substring(4)) : 0;
    int sign = offset.charAt(0) == '-' ? -1 : 1;
    if (minutes > 59) {
      throw unknownFormat(text);
    }
    int seconds = sign * (hours * 3600 + minutes * 60);
    if (seconds > MAX_OFFSET_SECONDS || seconds < MIN_OFFSET_SECONDS) {
      throw new DateTimeException(
          "UTC offset hour " + sign * hours + " is out of the valid range [-12, 14]");
    }
    return ZoneOffset.ofTotalSeconds(seconds);
  }

  private static DateTimeException unknownFormat(String text) {
    return new DateTimeException(
        "invalid timestamp string: '" + text + "'. Does not match any known format");
  }

  /// Formats epoch microseconds in `zone`, with up to six fraction digits and no trailing zeros.
  public static String format(long micros, ZoneId zone) {
    return OUTPUT_FORMAT.format(toDateTime(micros, zone));
  }

  /// Converts epoch microseconds to the date and time in `zone`.
  public static OffsetDateTime toDateTime(long micros, ZoneId zone) {
    long seconds = Math.floorDiv(micros, MICROS_PER_SECOND);
    return Instant.ofEpochSecond(seconds, Math.floorMod(micros, MICROS_PER_SECOND) * 1000)
        .atZone(zone)
        .toOffsetDateTime();
  }
}
