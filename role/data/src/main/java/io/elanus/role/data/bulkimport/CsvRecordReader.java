package io.elanus.role.data.bulkimport;

import java.io.IOException;
import java.io.Reader;
import java.io.UncheckedIOException;
import java.util.Arrays;
import java.util.Iterator;
import java.util.List;
import org.apache.commons.csv.CSVException;
import org.apache.commons.csv.CSVFormat;
import org.apache.commons.csv.CSVRecord;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.exc.JacksonIOException;

/// Reads RFC 4180 records with Apache Commons CSV, within the import's memory budget.
///
/// Lines end with LF or CRLF, and empty lines are skipped. Line breaks inside quotes are preserved.
///
/// Not thread-safe.
final class CsvRecordReader implements AutoCloseable {
  /// A parser's buffers grow to fit the longest record and are not reserved beyond its batch, so
  /// the parser is replaced after this much input.
  private static final int CHARS_PER_PARSER = 64 << 10;

  private final CsvInputGuard input;
  private final CSVFormat format;
  private final BatchMemory memory;
  private @Nullable Iterator<CSVRecord> records;

  /// The input position at which the current parser was created.
  private long parserStart;

  /// Takes ownership of `in`, which must support `mark`.
  CsvRecordReader(Reader in, char separator, BatchMemory memory) {
    this.input = new CsvInputGuard(in, separator, memory);
    this.format =
        CSVFormat.DEFAULT.builder().setDelimiter(separator).setEscape(CsvInputGuard.ESCAPE).get();
    this.memory = memory;
  }

  /// Returns the values of the next record, or null at the end of the file.
  ///
  /// @throws MalformedFileException if the quoting is invalid
  @Nullable List<String> next() {
    try {
      if (records == null || input.position() - parserStart > CHARS_PER_PARSER) {
        parserStart = input.position();
        records = format.parse(input).iterator();
      }
      if (!records.hasNext()) {
        return null;
      }
      memory.add(CsvInputGuard.VALUE_BYTES); // The guard has reserved one value per separator.
      return Arrays.asList(records.next().values());
    } catch (UncheckedIOException e) {
      // The guard rejects all other syntax errors before the parser sees them.
      throw e.getCause() instanceof CSVException
          ? new MalformedFileException("a quoted value is not terminated", e)
          : JacksonIOException.construct(e.getCause());
    } catch (IOException e) {
      throw JacksonIOException.construct(e);
    }
  }

  @Override
  public void close() {
    try {
      input.close();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
