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
  private final CountingInput input;
  private final CSVParser parser;
  private final Iterator<CSVRecord> records;
  private @Nullable List<String> header;
  private long line;

  CsvFileReader(Path file) throws IOException {
    this.file = file;
    char separator = separator(file);
    this.input = new CountingInput(file);
    this.parser = CSVFormat.RFC4180.builder().setDelimiter(separator).get().parse(input.reader());
    this.records = parser.iterator();
  }

  private static char separator(Path file) throws IOException {
    try (InputStream in = Files.newInputStream(file)) {
      String first =
          new String(in.readNBytes(HEADER_PROBE_BYTES), StandardCharsets.ISO_8859_1)
              .lines()
              .findFirst()
              .orElse("");
      return Stream.of(Format.extension(file).equals("tsv") ? '\t' : ',', ',', ';', '\t')
          .max(Comparator.comparingLong(each -> first.chars().filter(c -> c == each).count()))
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
      row.put(names.get(i), values.get(i).isEmpty() ? null : values.get(i));
      size += values.get(i).length() + 1;
    }
    return new Row(row, file, line, size);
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
        throw Row.invalid(
            file, line, String.valueOf(Objects.requireNonNull(e.getCause()).getMessage()));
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
