package io.elanus.cli.source;

import io.elanus.cli.terminal.Terminal;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.apache.commons.csv.CSVException;
import org.apache.commons.csv.CSVFormat;
import org.apache.commons.csv.CSVParser;
import org.apache.commons.csv.CSVRecord;
import org.apache.commons.csv.QuoteMode;
import org.apache.commons.io.IOUtils;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;

/// Reads a CSV file. The separator is the comma, semicolon, tab or vertical bar that is most
/// frequent in the first line below the [CsvPreamble]. An empty value is null, and a row of only
/// those is skipped.
///
/// Not thread-safe.
final class CsvFileReader extends TextFileReader {
  private static final int PEEK_CHARS = 1 << 16;
  private static final int HEADER_PROBE_ROWS = 100;
  private static final int HEADER_PROBE_CHARS = 4 << 20;

  private static final Pattern TOTAL =
      Pattern.compile("(?iu)((grand )?totals?|sum|summe|gesamt|итого|合计|总计|合計):?");

  /// The clients of databases print this below a table.
  private static final Pattern ROW_COUNT = Pattern.compile("\\(\\d+ rows?( affected)?\\)");

  /// Matches the start of HTML, XML, JSON, a Git LFS pointer or binary content.
  private static final Pattern OTHER_FORMAT =
      Pattern.compile(
          "(?i)\\s*+(<!doctype|<html|<\\?xml|\\[?\\s*+\\{\\s*+\"[^\"]*+\"\\s*+:|version https://git-lfs|%PDF-|.{0,16}[\\x00\\x03\\x15])");

  private record Line(long number, List<String> values) {
    long size() {
      return values.stream().mapToLong(value -> value.length() + 1).sum();
    }
  }

  final char separator;
  private final ReadOptions options;
  private final Consumer<String> notes;
  private final int skippedLines;
  private final boolean suspectsQuotes;
  private final CSVParser parser;
  private final Iterator<CSVRecord> records;

  /// The rows that were read ahead, to recognize the header and the end.
  private final Deque<Line> probed = new ArrayDeque<>();

  /// The header, if lines that repeat it are skipped.
  private List<String> header = List.of();

  private @Nullable List<String> names;

  /// The columns without a name, which a spreadsheet may only have added as padding.
  private final Set<String> unnamed = new HashSet<>();

  /// The numbers of values that a row may have. They differ if lines end with a delimiter.
  private int minValues;

  private int maxValues;

  /// The number of the line that seems to continue the header, or 0.
  private long unitsLine;

  private List<String> previous = List.of();
  private long repeatedHeaders;

  /// Creates a reader that passes its guesses to `notes`.
  CsvFileReader(Path file, ReadOptions options, Consumer<String> notes) throws IOException {
    super(file, new CountingInput(file));
    this.options = options;
    this.notes = note -> notes.accept(file + ": " + note);
    BufferedReader text = new BufferedReader(input.reader(options.encoding()));
    if (options.delimiter() == null && OTHER_FORMAT.matcher(peek(text)).lookingAt()) {
      String start = Terminal.cell(firstLine(peek(text)));
      text.close();
      throw new IOException(
          "expected CSV, but it starts with '"
              + start
              + "'; --delimiter reads it anyway, and --encoding names UTF-16");
    }
    this.skippedLines =
        options.skippedLines() == null ? preambleLines(peek(text)) : options.skippedLines();
    for (int i = 0; i < skippedLines && text.readLine() != null; i++) {
      input.beginRow();
    }
    this.separator = separator(peek(text));
    input.limitSeparators(String.valueOf(separator));
    if (options.delimiter() == null && separator != usualSeparator()) {
      this.notes.accept(
          "the delimiter is %s; --delimiter overrides that"
              .formatted(separator == '\t' ? "tab" : "'" + separator + "'"));
    }
    this.suspectsQuotes = separator == '\t' && options.quoted() == null;
    this.parser =
        format(separator)
            .setIgnoreSurroundingSpaces(isSpaced(peek(text)))
            // Tells a quoted empty value, which is a row, from an empty line.
            .setNullString("")
            .setQuoteMode(QuoteMode.ALL_NON_NULL)
            .get()
            .parse(text);
    this.records = parser.iterator();
  }

  /// Returns whether a space follows each delimiter of the header, or of the rows. Elsewhere it may
  /// belong to a value.
  private boolean isSpaced(String start) {
    Pattern tight = Pattern.compile(Pattern.quote(String.valueOf(separator)) + "(?! |$)");
    List<String> lines =
        start
            .replaceAll("\"[^\"]*\"", "\"\"")
            .lines()
            .filter(line -> line.indexOf(separator) >= 0)
            .toList();
    return lines.stream().anyMatch(line -> line.contains(separator + " "))
        && ((lines.getFirst().contains(separator + " ") && !tight.matcher(lines.getFirst()).find())
            || (lines.size() > 2 && lines.stream().skip(1).noneMatch(tight.asPredicate())));
  }

  private int preambleLines(String start) {
    int count = CsvPreamble.lineCount(start, line -> format(separator(line)).get());
    if (count > 0) {
      notes.accept(
          "skipping %s of title or comments, starting with '%s'; --skip-lines 0 overrides that"
              .formatted(Terminal.count(count, "line"), Terminal.cell(firstLine(start))));
    }
    return count;
  }

  private CSVFormat.Builder format(char separator) {
    CSVFormat.Builder format = CSVFormat.RFC4180.builder().setDelimiter(separator);
    return Boolean.FALSE.equals(options.quoted()) ? format.setQuote((Character) null) : format;
  }

  private char separator(String start) {
    if (options.delimiter() != null) {
      return options.delimiter();
    }
    String first = firstLine(start).replaceAll("\"[^\"]*\"", "");
    return Stream.of(usualSeparator(), ',', ';', '\t', '|')
        .max(Comparator.comparingLong(each -> count(first, each)))
        .orElseThrow();
  }

  private char usualSeparator() {
    return Format.extension(file).equals("tsv") ? '\t' : ',';
  }

  private static String firstLine(String text) {
    return text.lines().filter(line -> !line.isBlank()).findFirst().orElse("");
  }

  private static String peek(BufferedReader text) throws IOException {
    char[] probe = new char[PEEK_CHARS];
    text.mark(PEEK_CHARS + 1);
    int count = IOUtils.read(text, probe);
    text.reset();
    return new String(probe, 0, count);
  }

  @Override
  public @Nullable Row next() throws IOException {
    List<String> columns = names == null ? readHeader() : names;
    names = columns;
    Line line = take();
    while (line != null && line.values.equals(header)) {
      repeatedHeaders++;
      line = take();
    }
    if (line == null) {
      if (repeatedHeaders > 0) {
        notes.accept("skipping the lines that repeat the header (" + repeatedHeaders + ")");
      }
      return null;
    }
    List<String> values = line.values;
    ObjectNode row = JsonNodeFactory.instance.objectNode();
    for (int i = 0; i < columns.size(); i++) {
      String value = i < values.size() ? values.get(i) : "";
      if (suspectsQuotes && spansRows(value, columns.size())) {
        throw Row.invalid(
            file,
            line.number,
            "a quoted value seems to contain whole rows; add --quotes=no if quotes are ordinary characters in this file, or else --quotes=yes");
      }
      if (!value.isEmpty() || !unnamed.contains(columns.get(i))) {
        row.put(columns.get(i), value.isEmpty() ? null : value);
      }
    }
    String defect = defectOf(line, columns.size());
    previous = values;
    return new Row(row, file, line.number, line.size(), defect, /* isText= */ true);
  }

  /// Returns the next line above the footer. Afterwards, [#probed] is empty only after the last
  /// line.
  private @Nullable Line take() {
    int footer = Objects.requireNonNullElse(options.skippedFooter(), 0);
    while (probed.size() < footer + 2 && probe()) {}
    return probed.size() > footer ? probed.remove() : null;
  }

  private @Nullable String defectOf(Line line, int columns) throws IOException {
    List<String> values = line.values;
    if (values.stream().anyMatch(value -> value.indexOf(CountingInput.MALFORMED) >= 0)) {
      return input.malformed();
    } else if (values.size() < minValues && probed.isEmpty() && Truncation.endsWithinLine(file)) {
      throw Row.invalid(
          file,
          line.number,
          "the file seems to be cut off in this row; if it is complete, end it with a line break");
    } else if (probed.isEmpty() && options.skippedFooter() == null && isFooter(values)) {
      return "the last row looks like a total or a note; --skip-footer 1 omits it, and --skip-footer 0 keeps it";
    } else if (line.number == unitsLine) {
      return "the row looks like units, an underline or a second header; --header yes keeps it as data";
    } else if (values.size() < minValues && !options.fillsShortRows()) {
      return countOf(values, columns)
          + "quote values with a line break, or add --fill-short-rows if the others are null";
    } else if (values.size() > maxValues
        || values.stream().skip(columns).anyMatch(value -> !value.isEmpty())) {
      return countOf(values, columns)
          + "quote values with the delimiter, name every column, or try --delimiter, or --skip-lines for a title";
    }
    return null;
  }

  private static String countOf(List<String> values, int columns) {
    return "the row has %s, but the file has %s; "
        .formatted(Terminal.count(values.size(), "value"), Terminal.count(columns, "column"));
  }

  private boolean isFooter(List<String> values) {
    List<String> filled = values.stream().filter(value -> !value.isBlank()).toList();
    return filled.size() == 1
        ? ROW_COUNT.matcher(filled.getFirst()).matches()
            || (previous.size() > 1
                && CsvHeader.isTyped(previous.getFirst())
                && !values.getFirst().isBlank()
                && !CsvHeader.isTyped(values.getFirst()))
        : !filled.isEmpty()
            && TOTAL.matcher(filled.getFirst().strip()).matches()
            && filled.stream().anyMatch(CsvHeader::isTyped);
  }

  /// Returns whether a value has as many tabs as its line breaks would bring if they ended rows.
  private static boolean spansRows(String value, int columns) {
    return columns > 1
        && value.indexOf('\n') >= 0
        && count(value, '\t') == count(value, '\n') * (columns - 1);
  }

  private static long count(String text, char character) {
    return text.chars().filter(each -> each == character).count();
  }

  /// Returns the names of the columns.
  private List<String> readHeader() {
    for (long size = 0;
        probed.size() < HEADER_PROBE_ROWS && size < HEADER_PROBE_CHARS && probe(); ) {
      size += probed.getLast().size();
    }
    if (probed.isEmpty()) {
      return List.of();
    }
    List<String> first = probed.element().values;
    List<List<String>> rows = probed.stream().skip(1).map(Line::values).toList();
    int widest = probed.stream().mapToInt(line -> line.values.size()).max().orElseThrow();
    if (widest > ColumnTypes.MAX_COLUMNS) {
      throw Row.invalid(file, 1, "a row has more than " + ColumnTypes.MAX_COLUMNS + " values");
    } else if (String.join("", first).indexOf(CountingInput.MALFORMED) >= 0) {
      throw Row.invalid(file, probed.element().number, input.malformed());
    } else if (!Objects.requireNonNullElseGet(
        options.hasHeader(), () -> CsvHeader.isHeader(first, rows, notes))) {
      minValues = options.fillsShortRows() ? widest : first.size();
      maxValues = minValues;
      return CsvHeader.names(List.of(), minValues, notes);
    }
    probed.remove();
    if (options.hasHeader() == null
        && !rows.isEmpty()
        && CsvHeader.continuesHeader(first, rows.getFirst(), rows.subList(1, rows.size()))) {
      unitsLine = probed.element().number;
    }
    // A row could equal a header with fewer names by chance.
    header = first.stream().filter(name -> !name.isEmpty()).count() > 1 ? first : List.of();
    List<String> columns = CsvHeader.names(first, first.size(), notes);
    for (int i = 0; i < first.size(); i++) {
      if (first.get(i).isBlank()) {
        unnamed.add(columns.get(i));
      } else {
        minValues = i + 1;
      }
    }
    maxValues = rows.stream().allMatch(row -> row.size() == widest) ? widest : first.size();
    return columns;
  }

  /// Adds the next line to [#probed], or returns false at the end. Skips empty lines and rows, but
  /// counts them.
  private boolean probe() {
    while (true) {
      long number = skippedLines + parser.getCurrentLineNumber() + 1;
      input.beginRow();
      try {
        if (!records.hasNext()) {
          return false;
        }
      } catch (UncheckedIOException e) {
        IOException cause = Objects.requireNonNull(e.getCause());
        throw Row.invalid(
            file,
            number,
            cause.getMessage()
                + (cause instanceof CSVException
                    ? "; if quotes are ordinary characters in this file, add --quotes=no"
                    : ""));
      }
      CSVRecord record = records.next();
      // A table of one column has `""` for a row without a value.
      if (record.stream().anyMatch(value -> value != null && !value.isBlank())
          || (record.size() == 1 && "".equals(record.get(0)))) {
        List<String> values = new ArrayList<>();
        record.forEach(value -> values.add(Objects.requireNonNullElse(value, "")));
        // Concatenated files keep their byte order marks.
        if (values.getFirst().startsWith("\uFEFF")) {
          values.set(0, values.getFirst().substring(1));
        }
        return probed.add(new Line(number, values));
      }
    }
  }
}
