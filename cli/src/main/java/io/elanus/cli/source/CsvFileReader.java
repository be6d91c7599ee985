package io.elanus.cli.source;

import io.elanus.cli.client.CommandException;
import io.elanus.cli.terminal.Terminal;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.CharBuffer;
import java.nio.charset.Charset;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.Iterator;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.apache.commons.csv.CSVException;
import org.apache.commons.csv.CSVFormat;
import org.apache.commons.csv.CSVParser;
import org.apache.commons.csv.CSVRecord;
import org.apache.commons.csv.QuoteMode;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;

/// Reads a CSV file. The separator is the comma, semicolon, tab or vertical bar that is most
/// frequent in the first line below the [CsvPreamble]. An empty or missing value is null.
///
/// Not thread-safe.
final class CsvFileReader implements FileReader {
  private static final int PEEK_CHARS = 1 << 16;
  private static final int HEADER_PROBE_ROWS = 100;
  private static final int HEADER_PROBE_CHARS = 4 << 20;

  /// The server's limit on dynamic keys is far lower. This one keeps the search for names short.
  private static final int MAX_COLUMNS = 10_000;

  /// Matches the start of HTML, XML, JSON, a Git LFS pointer or binary content.
  private static final Pattern OTHER_FORMAT =
      Pattern.compile(
          "(?i)\\s*+(<!doctype|<html|<\\?xml|\\[?\\s*+\\{\\s*+\"[^\"]*+\"\\s*+:|version https://git-lfs|%PDF-|.{0,16}[\\x00\\x03\\x15])");

  private record Line(long number, List<String> values) {
    long size() {
      return values.stream().mapToLong(value -> value.length() + 1).sum();
    }
  }

  private final Path file;
  private final ReadOptions options;
  private final Charset encoding;
  private final Consumer<String> notes;
  private final int skippedLines;
  private final boolean suspectsQuotes;
  private final CountingInput input;
  private final CSVParser parser;
  private final Iterator<CSVRecord> records;

  /// The rows that were read to recognize the header.
  private final Deque<Line> probed = new ArrayDeque<>();

  /// The header, if lines that repeat it are skipped.
  private List<String> header = List.of();

  private @Nullable List<String> names;
  private boolean hasShortRows;
  private long repeatedHeaders;

  /// Creates a reader that passes its guesses to `notes`.
  CsvFileReader(Path file, ReadOptions options, Charset encoding, Consumer<String> notes)
      throws IOException {
    this.file = file;
    this.options = options;
    this.encoding = encoding;
    this.notes = note -> notes.accept(file + ": " + note);
    this.input = new CountingInput(file);
    BufferedReader text = new BufferedReader(input.reader(encoding));
    if (options.delimiter() == null && OTHER_FORMAT.matcher(peek(text)).lookingAt()) {
      String start = Terminal.cell(firstLine(peek(text)));
      text.close();
      throw new IOException(
          "expected CSV, but it starts with '" + start + "'; --delimiter reads it anyway");
    }
    this.skippedLines =
        options.skippedLines() == null ? preambleLines(peek(text)) : options.skippedLines();
    for (int i = 0; i < skippedLines && text.readLine() != null; i++) {
      input.beginRow();
    }
    char separator = separator(peek(text));
    if (options.delimiter() == null && separator != usualSeparator()) {
      this.notes.accept(
          "the delimiter is %s; --delimiter overrides that"
              .formatted(separator == '\t' ? "tab" : "'" + separator + "'"));
    }
    this.suspectsQuotes = separator == '\t' && options.quoted() == null;
    this.parser =
        format(separator)
            // Tells a quoted empty value, which is a row, from an empty line.
            .setNullString("")
            .setQuoteMode(QuoteMode.ALL_NON_NULL)
            .get()
            .parse(text);
    this.records = parser.iterator();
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
    CharBuffer probe = CharBuffer.allocate(PEEK_CHARS);
    text.mark(PEEK_CHARS + 1);
    for (int count = 0; count >= 0 && probe.hasRemaining(); ) {
      count = text.read(probe);
    }
    text.reset();
    return probe.flip().toString();
  }

  @Override
  public @Nullable Row next() {
    List<String> columns = names == null ? readHeader() : names;
    names = columns;
    Line line = probed.isEmpty() ? nextLine() : probed.remove();
    while (line != null && line.values.equals(header)) {
      repeatedHeaders++;
      line = probed.isEmpty() ? nextLine() : probed.remove();
    }
    if (line == null) {
      if (repeatedHeaders > 0) {
        notes.accept("skipping the lines that repeat the header (" + repeatedHeaders + ")");
      }
      return null;
    }
    List<String> values = line.values;
    if (values.size() < columns.size() && !hasShortRows) {
      rejectIfCutOff(line);
      hasShortRows = true;
      notes.accept(
          "line %d has only %d of %d values; missing values are null"
              .formatted(line.number, values.size(), columns.size()));
    }
    ObjectNode row = JsonNodeFactory.instance.objectNode();
    for (int i = 0; i < columns.size(); i++) {
      String value = i < values.size() ? values.get(i) : "";
      if (suspectsQuotes && spansRows(value, columns.size())) {
        throw Row.invalid(
            file,
            line.number,
            "a quoted value seems to contain whole rows; add --quotes=no if quotes are ordinary characters in this file, or else --quotes=yes");
      }
      row.put(columns.get(i), value.isEmpty() ? null : value);
    }
    return new Row(
        row, file, line.number, line.size(), defectOf(values, columns.size()), /* isText= */ true);
  }

  /// Called for the first row that has too few values.
  private void rejectIfCutOff(Line line) {
    if (!options.rejectsTruncation() || !probed.isEmpty()) {
      return;
    }
    Line following = nextLine();
    try {
      if (following != null) {
        probed.add(following);
      } else if (Truncation.endsWithinLine(file)) {
        throw Row.invalid(
            file,
            line.number,
            "the file seems to be cut off in this row; if it is complete, end it with a line break");
      }
    } catch (IOException e) {
      throw CommandException.of(file, e);
    }
  }

  private @Nullable String defectOf(List<String> values, int columns) {
    if (values.stream().skip(columns).anyMatch(value -> !value.isEmpty())) {
      return "the row has %d values, but the file has %d columns; try --delimiter, or --skip-lines if the file starts with a title or comments"
          .formatted(values.size(), columns);
    }
    return values.stream().anyMatch(value -> value.indexOf(CountingInput.MALFORMED) >= 0)
        ? Row.malformed(encoding)
        : null;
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
    long size = 0;
    while (probed.size() < HEADER_PROBE_ROWS && size < HEADER_PROBE_CHARS) {
      Line line = nextLine();
      if (line == null) {
        break;
      }
      probed.add(line);
      size += line.size();
    }
    if (probed.isEmpty()) {
      return List.of();
    }
    List<String> first = probed.element().values;
    List<List<String>> rows = probed.stream().skip(1).map(Line::values).toList();
    int widest = probed.stream().mapToInt(line -> line.values.size()).max().orElseThrow();
    if (widest > MAX_COLUMNS) {
      throw Row.invalid(file, 1, "a row has more than " + MAX_COLUMNS + " values");
    }
    // R's write.table has no header above the row names.
    boolean lacksFirstName =
        rows.size() > 1
            && first.size() > 1
            && rows.stream().allMatch(row -> row.size() == first.size() + 1)
            && rows.stream().anyMatch(row -> !row.getLast().isEmpty());
    List<String> aligned =
        lacksFirstName ? Stream.concat(Stream.of(""), first.stream()).toList() : first;
    if (!Objects.requireNonNullElseGet(
        options.hasHeader(), () -> CsvHeader.isHeader(aligned, rows, notes))) {
      return CsvHeader.names(List.of(), widest, notes);
    }
    probed.remove();
    if (lacksFirstName) {
      notes.accept(
          "each row has one more value than the header, so the first is taken for a row name; if values contain the delimiter, quote them");
    }
    // A row could equal a header with fewer names by chance.
    header = first.stream().filter(name -> !name.isEmpty()).count() > 1 ? first : List.of();
    return CsvHeader.names(aligned, aligned.size(), notes);
  }

  /// Skips empty lines, but counts them.
  private @Nullable Line nextLine() {
    while (true) {
      long number = skippedLines + parser.getCurrentLineNumber() + 1;
      input.beginRow();
      try {
        if (!records.hasNext()) {
          return null;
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
      if (record.size() > 1 || record.get(0) != null) {
        List<String> values = new ArrayList<>();
        record.forEach(value -> values.add(Objects.requireNonNullElse(value, "")));
        // Concatenated files keep their byte order marks.
        if (values.getFirst().startsWith("\uFEFF")) {
          values.set(0, values.getFirst().substring(1));
        }
        return new Line(number, values);
      }
    }
  }

  @Override
  public double fraction() {
    return input.fraction();
  }

  @Override
  public void close() throws IOException {
    parser.close();
  }
}
