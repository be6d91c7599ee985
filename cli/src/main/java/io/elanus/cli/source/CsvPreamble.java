package io.elanus.cli.source;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import org.apache.commons.csv.CSVFormat;
import org.apache.commons.csv.CSVParser;
import org.apache.commons.csv.CSVRecord;

/// Finds a title or comments above the table in a CSV file. In doubt it finds none, because a
/// skipped line could be a row.
final class CsvPreamble {
  private static final int MAX_COMMENT_LINES = 1000;
  private static final int MAX_TITLE_LINES = 10;
  private static final int PROBE_ROWS = 10;

  /// `#` alone names a column of row numbers. `sep=` tells Excel the delimiter.
  private static final Predicate<String> COMMENT =
      Pattern.compile("^(#(?![,;|])|sep=.$)").asPredicate();

  private static final Pattern PADDING = Pattern.compile("(?<![,;\\t|])[,;\\t|]++$");

  private CsvPreamble() {}

  /// Returns the number of lines above the table.
  ///
  /// @param start the beginning of the file
  /// @param formats gives the format of a table that starts with a given line
  static int lineCount(String start, Function<String, CSVFormat> formats) {
    List<String> lines = withoutPadding(start.lines().toList());
    int titles = 0;
    for (int i = 0; i < lines.size() && i <= MAX_COMMENT_LINES && titles <= MAX_TITLE_LINES; i++) {
      String line = lines.get(i);
      if (line.isBlank()) {
        continue;
      }
      CSVFormat format = formats.apply(line);
      List<List<String>> rows = parse(String.join("\n", lines.subList(i, lines.size())), format);
      int width = rows.isEmpty() ? 0 : rows.getFirst().size();
      if (rows.size() > 1 && width > 1 && rows.stream().allMatch(row -> row.size() == width)) {
        return isPreamble(lines.subList(0, i), rows, format) ? i : 0;
      }
      titles += COMMENT.test(line) ? 0 : 1;
    }
    return 0;
  }

  /// A spreadsheet pads a title with delimiters. That is told from a sparse row only by an empty
  /// row below it.
  private static List<String> withoutPadding(List<String> lines) {
    List<String> result = new ArrayList<>(lines);
    for (int i = 0; i < Math.min(lines.size(), MAX_TITLE_LINES); i++) {
      if (PADDING.matcher(lines.get(i)).matches()) {
        result.subList(0, i + 1).replaceAll(line -> PADDING.matcher(line).replaceFirst(""));
      }
    }
    return result;
  }

  private static boolean isPreamble(List<String> lines, List<List<String>> rows, CSVFormat format) {
    List<String> header = rows.getFirst();
    List<String> filled = lines.stream().filter(line -> !line.isBlank()).toList();
    long names = header.stream().filter(name -> !name.isEmpty()).count();
    if (filled.isEmpty()
        || width(filled.getFirst(), format) == header.size()
        || !filled.stream()
            .allMatch(line -> COMMENT.test(line) || 2L * width(line, format) < names)) {
      return false;
    }
    // Otherwise the last line may be a header that has fewer or more names than the rows need.
    String last = lines.getLast();
    return last.isBlank()
        || last.startsWith("sep=")
        || (COMMENT.test(last) && width(last, format) == 1)
        || CsvHeader.hasWordAboveValues(header, rows.subList(1, rows.size()));
  }

  /// A line that ends within quotes is part of a row of any width.
  private static int width(String line, CSVFormat format) {
    return parse(line, format).stream().mapToInt(List::size).findFirst().orElse(Integer.MAX_VALUE);
  }

  /// Returns the first rows, or none if they have a syntax error.
  private static List<List<String>> parse(String text, CSVFormat format) {
    try (CSVParser parser =
        CSVParser.parse(text, format.builder().setIgnoreEmptyLines(true).get())) {
      return parser.stream().limit(PROBE_ROWS).map(CSVRecord::toList).toList();
    } catch (IOException | UncheckedIOException _) {
      return List.of();
    }
  }
}
