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
  private static final int MAX_YEAR = 9999;

  /// The range of instants that have a four-digit year at some valid offset.
  private static final long MIN_EPOCH_SECOND =
      LocalDateTime.of(0, 1, 1, 0, 0).toEpochSecond(ZoneOffset.UTC) - MAX_OFFSET_SECONDS;

  private static final long END_EPOCH_SECOND =
      LocalDateTime.of(MAX_YEAR + 1, 1, 1, 0, 0).toEpochSecond(ZoneOffset.UTC) - MIN_OFFSET_SECONDS;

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
    long seconds = time.atZone(effectiveZone).toEpochSecond();
    // Only a zone beyond the valid offsets leads here. The instant could not be written back.
    if (seconds < MIN_EPOCH_SECOND || seconds >= END_EPOCH_SECOND) {
      throw new DateTimeException("timestamp '" + text + "' is out of range in " + zone);
    }
    return seconds * MICROS_PER_SECOND + micros;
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
    if (!isValidOffset(seconds)) {
      throw new DateTimeException(
          "UTC offset hour " + sign * hours + " is out of the valid range [-12, 14]");
    }
    return ZoneOffset.ofTotalSeconds(seconds);
  }

  private static boolean isValidOffset(int seconds) {
    return seconds % 60 == 0 && seconds >= MIN_OFFSET_SECONDS && seconds <= MAX_OFFSET_SECONDS;
  }

  private static DateTimeException unknownFormat(String text) {
    return new DateTimeException(
        "invalid timestamp string: '" + text + "'. Does not match any known format");
  }

  /// Formats epoch microseconds with up to six fraction digits and no trailing zeros, such that
  /// [#parseMicros] restores them.
  ///
  /// The text is in `zone` unless its offset is invalid, like most local mean times, or the year
  /// there is not from 1 to 9999. It is then in UTC, or if that year does not have four digits
  /// either, at the lowest or highest valid offset.
  public static String format(long micros, ZoneId zone) {
    OffsetDateTime time = toDateTime(micros, zone);
    if (!isValidOffset(time.getOffset().getTotalSeconds())
        || time.getYear() < 1
        || time.getYear() > MAX_YEAR) {
      int year = time.withOffsetSameInstant(ZoneOffset.UTC).getYear();
      int offset = year < 0 ? MAX_OFFSET_SECONDS : year > MAX_YEAR ? MIN_OFFSET_SECONDS : 0;
      time = time.withOffsetSameInstant(ZoneOffset.ofTotalSeconds(offset));
    }
    return OUTPUT_FORMAT.format(time);
  }

  /// Converts epoch microseconds to the date and time in `zone`.
  public static OffsetDateTime toDateTime(long micros, ZoneId zone) {
    long seconds = Math.floorDiv(micros, MICROS_PER_SECOND);
    return Instant.ofEpochSecond(seconds, Math.floorMod(micros, MICROS_PER_SECOND) * 1000)
        .atZone(zone)
        .toOffsetDateTime();
  }
}
