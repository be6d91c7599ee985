package io.elanus.cli.source;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;
import org.apache.commons.csv.CSVException;
import org.apache.commons.csv.CSVFormat;
import org.apache.commons.csv.CSVParser;
import org.apache.commons.csv.CSVRecord;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;

/// Reads a CSV file with a header row. The separator is the comma, semicolon or tab that is most
/// frequent in the header. An empty value is null.
///
/// Not thread-safe.
final class CsvFileReader implements FileReader {
  private static final int HEADER_PROBE_BYTES = 1 << 16;

  private final Path file;
  private final boolean suspectsQuotes;
  private final CountingInput input;
  private final CSVParser parser;
  private final Iterator<CSVRecord> records;
  private @Nullable List<String> header;
  private long line;

  CsvFileReader(Path file, CsvDialect dialect) throws IOException {
    this.file = file;
    char separator = dialect.delimiter() == null ? separator(file) : dialect.delimiter();
    this.suspectsQuotes = separator == '\t' && dialect.quoted() == null;
    this.input = new CountingInput(file);
    CSVFormat.Builder format = CSVFormat.RFC4180.builder().setDelimiter(separator);
    if (Boolean.FALSE.equals(dialect.quoted())) {
      format.setQuote((Character) null);
    }
    this.parser = format.get().parse(input.reader());
    this.records = parser.iterator();
  }

  private static char separator(Path file) throws IOException {
    try (InputStream in = Files.newInputStream(file)) {
      String first =
          new String(in.readNBytes(HEADER_PROBE_BYTES), StandardCharsets.ISO_8859_1)
              .replaceAll("\"[^\"\\r\\n]*\"", "")
              .lines()
              .findFirst()
              .orElse("");
      return Stream.of(Format.extension(file).equals("tsv") ? '\t' : ',', ',', ';', '\t')
          .max(Comparator.comparingLong(each -> count(first, each)))
          .orElseThrow();
    }
  }

  @Override
  public @Nullable Row next() {
    List<String> names = header == null ? readHeader() : header;
    header = names;
    List<String> values = nextRecord();
    if (values == null) {
      return null;
    }
    if (values.size() != names.size()) {
      throw Row.invalid(
          file,
          line,
          "the row has %d values, but the header has %d columns"
              .formatted(values.size(), names.size()));
    }
    ObjectNode row = JsonNodeFactory.instance.objectNode();
    long size = 0;
    for (int i = 0; i < values.size(); i++) {
      if (suspectsQuotes && spansRows(values.get(i), names.size())) {
        throw Row.invalid(
            file,
            line,
            "a quoted value seems to contain whole rows; add --quotes=no if quotes are ordinary characters in this file, or else --quotes=yes");
      }
      row.put(names.get(i), values.get(i).isEmpty() ? null : values.get(i));
      size += values.get(i).length() + 1;
    }
    return new Row(row, file, line, size);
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

  private List<String> readHeader() {
    List<String> names = Objects.requireNonNullElse(nextRecord(), List.of());
    Set<String> seen = new HashSet<>();
    for (String name : names) {
      if (!seen.add(name)) {
        throw Row.invalid(file, line, "the header has two columns named '" + name + "'");
      }
    }
    return names;
  }

  /// Skips empty lines, but counts them.
  private @Nullable List<String> nextRecord() {
    while (true) {
      line = parser.getCurrentLineNumber() + 1;
      input.beginRow();
      try {
        if (!records.hasNext()) {
          return null;
        }
      } catch (UncheckedIOException e) {
        IOException cause = Objects.requireNonNull(e.getCause());
        throw Row.invalid(
            file,
            line,
            cause.getMessage()
                + (cause instanceof CSVException
                    ? "; if quotes are ordinary characters in this file, add --quotes=no"
                    : ""));
      }
      List<String> values = records.next().toList();
      if (values.stream().anyMatch(value -> value.contains(CountingInput.MALFORMED))) {
        throw Row.invalid(file, line, "the row is not valid UTF-8");
      }
      if (!values.equals(List.of(""))) {
        return values;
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
