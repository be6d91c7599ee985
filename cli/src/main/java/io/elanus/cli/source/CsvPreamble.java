package io.elanus.cli.source;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Stream;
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

  private CsvPreamble() {}

  /// Returns the number of lines above the table.
  ///
  /// @param start the beginning of the file
  /// @param formats gives the format of a table that starts with a given line
  static int lineCount(String start, Function<String, CSVFormat> formats) {
    List<String> lines = start.lines().toList();
    int titles = 0;
    for (int i = 0; i < lines.size() && i <= MAX_COMMENT_LINES && titles <= MAX_TITLE_LINES; i++) {
      String line = lines.get(i);
      if (line.isBlank()) {
        continue;
      }
      CSVFormat format = formats.apply(line);
      List<List<String>> rows = parse(String.join("\n", lines.subList(i, lines.size())), format);
      List<String> first = rows.isEmpty() ? List.of() : rows.getFirst();
      long fullest = rows.stream().mapToLong(CsvPreamble::filled).max().orElse(0);
      // A spreadsheet pads a title with delimiters.
      if (rows.size() > 1
          && first.size() > 1
          && !isTitle(filled(first), fullest)
          && isTable(rows, COMMENT.test(line))) {
        return isPreamble(lines.subList(0, i), rows, format) ? i : 0;
      }
      titles += COMMENT.test(line) ? 0 : 1;
    }
    return 0;
  }

  /// A few rows of another length are faults of the table, which are reported with their lines. A
  /// line that looks like a comment is a header only if all rows fit it.
  private static boolean isTable(List<List<String>> rows, boolean startsWithComment) {
    int width = rows.getFirst().size();
    long uneven = rows.stream().filter(row -> row.size() != width && filled(row) > 0).count();
    return 4 * uneven <= (startsWithComment ? 0 : rows.size());
  }

  private static long filled(List<String> cells) {
    return cells.stream().filter(cell -> !cell.isBlank()).count();
  }

  private static boolean isTitle(long values, long names) {
    return values < names && (values <= 1 || 2 * values < names);
  }

  private static boolean isPreamble(List<String> lines, List<List<String>> rows, CSVFormat format) {
    List<String> header = rows.getFirst();
    List<String> last = List.of();
    boolean hasText = false;
    for (String line : lines) {
      // A line that ends within quotes is part of a row.
      last = line.isBlank() ? List.of() : parse(line, format).stream().findFirst().orElse(header);
      if (COMMENT.test(line)
          ? (!hasText && filled(last) == header.size())
          : !isTitle(filled(last), filled(header))) {
        return false;
      }
      hasText |= filled(last) > 0;
    }
    // Otherwise the last line may be a header that has fewer or more names than the rows need.
    return hasText
        && (filled(last) == 0
            || lines.getLast().startsWith("sep=")
            || (COMMENT.test(lines.getLast()) && filled(last) == 1)
            || CsvHeader.wordsAboveValues(header, rows.subList(1, rows.size())) > 0
            || (last.size() == header.size()
                && !last.getFirst().isBlank()
                && Stream.concat(last.stream(), header.stream()).noneMatch(CsvHeader::isTyped)));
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
