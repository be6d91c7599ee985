package io.elanus.cli.terminal;

import io.elanus.base.time.Clock;
import java.io.PrintStream;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import tools.jackson.databind.JsonNode;

/// The streams of a command. Results go to standard output, and everything else to standard error.
///
/// Confined to the command's thread.
///
/// @param isInteractive whether `err` is a terminal, on which a progress bar redraws itself
/// @param json whether results are printed as JSON instead of text
public record Terminal(
    PrintStream out, PrintStream err, boolean isInteractive, boolean json, Clock clock) {
  private static final int MAX_CELL_LENGTH = 100;

  /// The control characters that JSON does not have to escape.
  private static final Pattern UNESCAPED_CONTROL = Pattern.compile("[\\x7f-\\x9f]");

  /// Prints a message about the command's work.
  public void note(String message) {
    err.println((isInteractive ? Progress.CLEAR_LINE : "") + printable(message));
  }

  /// Prints the result of the command in one of its two forms.
  public void result(JsonNode value, String text) {
    out.println(
        json
            ? UNESCAPED_CONTROL
                .matcher(value.toPrettyString())
                .replaceAll(match -> "\\\\u%04x".formatted((int) match.group().charAt(0)))
            : text);
  }

  /// Formats rows as a table. Columns of numbers are aligned to the right, and long values are
  /// shortened.
  public static String table(List<String> titles, List<List<String>> rows) {
    List<List<String>> lines = new ArrayList<>();
    lines.add(titles.stream().map(Terminal::cell).toList());
    rows.forEach(row -> lines.add(row.stream().map(Terminal::cell).toList()));
    StringBuilder format = new StringBuilder();
    for (int i = 0; i < titles.size(); i++) {
      int column = i;
      int width = lines.stream().mapToInt(line -> line.get(column).length()).max().orElseThrow();
      boolean isNumeric = rows.stream().allMatch(row -> row.get(column).matches("-?[0-9][0-9,.]*"));
      format.append(isNumeric ? "%" : "%-").append(Math.max(1, width)).append("s  ");
    }
    return lines.stream()
        .map(line -> format.toString().formatted(line.toArray()).stripTrailing())
        .collect(Collectors.joining(System.lineSeparator()));
  }

  /// Returns a value as one printable line of limited length.
  public static String cell(String value) {
    return cell(value, MAX_CELL_LENGTH);
  }

  /// Returns a value as one printable line of at most `maxLength` characters.
  public static String cell(String value, int maxLength) {
    String line = printable(value.replaceAll("\\s+", " "));
    return line.codePointCount(0, line.length()) <= maxLength
        ? line
        : line.substring(0, line.offsetByCodePoints(0, maxLength - 3)) + "...";
  }

  /// Replaces control characters, with which data could send commands to the terminal.
  public static String printable(String text) {
    return text.replaceAll("[\\p{Cc}&&[^\\r\\n]]|\\r(?!\\n)", "?");
  }

  /// Formats a count with thousands separators.
  public static String number(long value) {
    return String.format(Locale.ROOT, "%,d", value);
  }

  /// Formats a count and its unit, such as `1 row` or `1,000 rows`.
  public static String count(long value, String unit) {
    return number(value) + " " + unit + (value == 1 ? "" : "s");
  }
}
