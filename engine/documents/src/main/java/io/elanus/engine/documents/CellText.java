package io.elanus.engine.documents;

import java.math.BigDecimal;
import java.math.MathContext;
import java.time.LocalDateTime;
import java.time.format.DateTimeFormatter;
import java.util.Locale;
import org.apache.poi.ss.usermodel.DataFormatter;
import org.apache.poi.ss.usermodel.DateUtil;
import org.jspecify.annotations.Nullable;

/// Writes the number in a cell of a workbook so that no digit is lost. Its format may hide the
/// century of a date, or round.
///
/// Not thread-safe.
final class CellText {
  /// Spreadsheets show this many digits, so that 0.1 + 0.2 is 0.3.
  private static final MathContext SHOWN_DIGITS = new MathContext(15);

  /// With this built-in format, a value below 1 is written as a time, and any other as a date.
  private static final int TIME_FORMAT_ID = 20;

  private final DataFormatter formatter = new DataFormatter(Locale.US);

  /// Returns a date or a time in ISO 8601, and any other value as [#exact] does.
  ///
  /// @param countsFrom1904 whether day 0 of the workbook is in 1904 instead of 1900
  String of(String number, int formatId, @Nullable String format, boolean countsFrom1904) {
    double value = Double.parseDouble(number);
    if (isEastAsianDate(formatId) && (format == null || format.startsWith("reserved-"))) {
      return of(number, TIME_FORMAT_ID, "h:mm", countsFrom1904);
    } else if (format == null || format.equals("General")) {
      return exact(number, /* shown= */ "", /* isPercent= */ false);
    } else if (!DateUtil.isADateFormat(formatId, format) || !DateUtil.isValidExcelDate(value)) {
      boolean isScaled = format.matches(".*([Ee][-+]|[0#],(?![0#])|\\?/).*");
      String shown = isScaled ? "" : formatter.formatRawCellContents(value, formatId, format);
      return exact(number, shown, format.matches(".*[0#] ?%.*"));
    } else if (format.matches("(?i).*\\[[hms]+].*") || (value < 1 && !format.contains("y"))) {
      long seconds = Math.round(value * DateUtil.SECONDS_PER_DAY);
      return "%02d:%02d:%02d".formatted(seconds / 3600, seconds / 60 % 60, seconds % 60);
    }
    LocalDateTime time = DateUtil.getLocalDateTime(value, countsFrom1904, /* roundSeconds= */ true);
    return time.format(DateTimeFormatter.ISO_LOCAL_DATE_TIME).replace("T00:00:00", "");
  }

  /// Returns whether Chinese, Japanese and Korean editions of Excel have a date or a time as this
  /// built-in format. Files do not spell it out, and POI does not know it.
  private static boolean isEastAsianDate(int formatId) {
    return (formatId >= 27 && formatId <= 36) || (formatId >= 50 && formatId <= 58);
  }

  /// Returns `shown`, such as `$1,299.00` or `02134`, if it has the sign and all digits of
  /// `number`, and otherwise the number itself.
  static String exact(String number, String shown, boolean isPercent) {
    BigDecimal value =
        number.matches("-?\\d{1,40}")
            ? new BigDecimal(number)
            : BigDecimal.valueOf(Double.parseDouble(number)).round(SHOWN_DIGITS);
    String plain = value.movePointRight(isPercent ? 2 : 0).stripTrailingZeros().toPlainString();
    return shown.matches("(?!.*\\d[Ee][-+]).*\\d.*") && digitsOf(shown).equals(digitsOf(plain))
        ? shown
        : plain + (isPercent ? "%" : "");
  }

  private static String digitsOf(String text) {
    return (text.matches("\\D*-.*") ? "-" : "")
        + text.replaceAll("\\D", "").replaceAll("^0+|0+$", "");
  }
}
