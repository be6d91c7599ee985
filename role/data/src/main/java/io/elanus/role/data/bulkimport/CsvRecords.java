package io.elanus.role.data.bulkimport;

import java.io.IOException;
import java.io.Reader;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.exc.JacksonIOException;

/// The records of a CSV text (RFC 4180, any separator, UTF-8). Empty lines are no records; a line
/// may end with CR LF. Line breaks inside quotes are kept as they are.
///
/// Confined to the caller.
final class CsvRecords implements AutoCloseable {
  /// The heap size of a value without its characters.
  static final int VALUE_BYTES = 48;

  private static final int END = -1;

  private final Reader in;
  private final char separator;
  private final BatchMemory memory;
  private StringBuilder value = new StringBuilder();

  CsvRecords(Reader in, char separator, BatchMemory memory) {
    this.in = in;
    this.memory = memory;
    this.separator = separator;
  }

  /// The values of the next record; null at the end. Throws [MalformedFileException].
  @Nullable List<String> next() {
    int first = read();
    while (first == '\n') {
      first = read();
    }
    if (first == END) {
      return null;
    }
    List<String> values = new ArrayList<>();
    int after = value(first);
    values.add(value.toString());
    while (after == separator) {
      after = value(read());
      values.add(value.toString());
    }
    return values;
  }

  /// Reads a value that begins with `first`; answers what ended it.
  private int value(int first) {
    memory.add(VALUE_BYTES);
    value = new StringBuilder(); // A reused one would keep the size of the longest value.
    if (first == '"') {
      return quoted();
    }
    int next = first;
    while (!ends(next)) {
      if (next == '"') {
        throw new MalformedFileException("a quote stands within a value that has none around it");
      }
      value.append((char) next);
      next = read();
    }
    return next;
  }

  private int quoted() {
    while (true) {
      int next = read(true);
      if (next == END) {
        throw new MalformedFileException("a quoted value has no end");
      }
      if (next == '"') {
        next = read();
        if (ends(next)) {
          return next;
        }
        if (next != '"') {
          throw new MalformedFileException("a quoted value goes on behind its last quote");
        }
      }
      value.append((char) next);
    }
  }

  private boolean ends(int next) {
    return next == separator || next == '\n' || next == END;
  }

  /// One character; CR LF counts as LF.
  private int read() {
    return read(false);
  }

  private int read(boolean quoted) {
    try {
      int next = in.read();
      if (quoted || next != '\r') {
        return next;
      }
      in.mark(1);
      if (in.read() == '\n') {
        return '\n';
      }
      in.reset();
      return next;
    } catch (IOException e) {
      throw JacksonIOException.construct(e);
    }
  }

  @Override
  public void close() {
    try {
      in.close();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
