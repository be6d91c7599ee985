package io.elanus.role.data.bulkimport;

import java.io.IOException;
import java.io.Reader;

/// Filters the input of Commons CSV to enforce the rules for which it has no option.
///
/// - Memory is reserved for each value before the parser allocates it.
/// - A quote inside an unquoted value and whitespace after a closing quote are rejected.
/// - A bare CR is escaped, because it is data and not a line break.
///
/// A read never crosses a line break. The parser therefore buffers nothing beyond its current
/// record, and errors are attributed to the right row.
///
/// Not thread-safe.
final class CsvInputGuard extends Reader {
  /// The heap size of a value without its characters.
  static final int VALUE_BYTES = 48;

  /// The parser's escape character. It cannot be a separator, and is doubled where a file has it.
  static final char ESCAPE = '\0';

  private final Reader in;
  private final char separator;
  private final BatchMemory memory;
  private long position;
  private char previous = '\n';
  private boolean inQuotes;

  /// Whether the escape for [#previous] has been returned, but not yet the character itself.
  private boolean escapePending;

  CsvInputGuard(Reader in, char separator, BatchMemory memory) {
    this.in = in;
    this.separator = separator;
    this.memory = memory;
  }

  /// Returns the number of characters consumed from the file.
  long position() {
    return position;
  }

  @Override
  public int read(char[] target, int offset, int length) throws IOException {
    int count = 0;
    int next = 0;
    while (count < length && next != '\n' && (next = read()) >= 0) {
      target[offset + count++] = (char) next;
    }
    return count == 0 && length > 0 ? -1 : count;
  }

  @Override
  public int read() throws IOException {
    if (escapePending) {
      escapePending = false;
      return previous;
    }
    int next = in.read();
    if (next < 0) {
      return next;
    }
    position++;
    boolean isBareCr = !inQuotes && next == '\r' && peek() != '\n';
    if (!inQuotes) {
      if (next == '"' && !mayAdjoinQuote(previous)) {
        throw new MalformedFileException("an unquoted value contains a quote");
      }
      if (previous == '"' && !mayAdjoinQuote(next) && (next != '\r' || isBareCr)) {
        throw new MalformedFileException("unexpected character after a closing quote");
      }
      if (next == separator) {
        memory.add(VALUE_BYTES);
      }
    }
    inQuotes ^= next == '"';
    previous = (char) next;
    escapePending = isBareCr || next == ESCAPE;
    return escapePending ? ESCAPE : next;
  }

  /// Returns whether `character` may precede an opening quote or follow a closing one. A quote may,
  /// because `""` within a value is seen as a closing and an opening quote.
  private boolean mayAdjoinQuote(int character) {
    return character == separator || character == '\n' || character == '"';
  }

  private int peek() throws IOException {
    in.mark(1);
    int next = in.read();
    in.reset();
    return next;
  }

  @Override
  public void close() throws IOException {
    in.close();
  }
}
