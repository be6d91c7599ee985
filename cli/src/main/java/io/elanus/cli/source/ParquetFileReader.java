package io.elanus.cli.source;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.Workspace;
import io.elanus.cli.client.CommandException;
import io.elanus.common.ingest.parquet.ParquetException;
import io.elanus.common.ingest.parquet.ParquetReader;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.function.Predicate;
import org.apache.commons.io.RandomAccessFiles;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.node.ObjectNode;

/// Reads a Parquet file with one page per column in memory.
///
/// Not thread-safe.
final class ParquetFileReader implements FileReader {
  private final Path file;
  private final RandomAccessFile input;
  private final Workspace workspace =
      Workspace.open(MemoryBudget.unlimited(), "reading a file", new Cancellation());
  private final ParquetReader reader;
  private final long totalRows;
  private long rows;

  /// The heap size of the current row, which the reader announces value by value.
  private long rowBytes;

  ParquetFileReader(Path file, Predicate<String> isOmitted) throws IOException {
    this.file = file;
    Files.size(file); // Fails with a more specific exception than the next line.
    this.input = new RandomAccessFile(file.toFile(), "r");
    try {
      reader = new ParquetReader(this::read, input.length(), workspace, this::reserve);
      reader.columns().stream()
          .filter(column -> !isOmitted.test(column.name()))
          .forEach(reader::select);
      totalRows = reader.declaredRows();
    } catch (ParquetException e) {
      workspace.close();
      input.close();
      throw new IOException("cannot read the Parquet file: " + e.getMessage(), e);
    }
  }

  private byte[] read(long offset, int length) {
    try {
      return RandomAccessFiles.read(input, offset, length);
    } catch (IOException e) {
      throw CommandException.of(file, e);
    }
  }

  private void reserve(long bytes) {
    rowBytes += bytes;
    if (rowBytes > 8L * MAX_ROW_BYTES) {
      throw Row.invalid(file, rows + 1, "the row is too large");
    }
  }

  @Nullable String metadata(String key) {
    return reader.metadata(key);
  }

  @Override
  public @Nullable Row next() {
    rowBytes = 0;
    try {
      ObjectNode row = reader.next();
      // The tree takes about four times the space of the same values as text.
      return row == null ? null : new Row(row, file, ++rows, rowBytes / 4);
    } catch (ParquetException e) {
      throw Row.invalid(file, rows + 1, String.valueOf(e.getMessage()));
    }
  }

  @Override
  public double fraction() {
    return (double) rows / Math.max(1, totalRows);
  }

  @Override
  public void close() throws IOException {
    reader.close();
    workspace.close();
    input.close();
  }
}
