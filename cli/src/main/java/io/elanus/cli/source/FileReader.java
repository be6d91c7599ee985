package io.elanus.cli.source;

import java.io.Closeable;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/// Reads the rows of one file. A malformed row causes a `CommandException` with its location.
///
/// Not thread-safe.
interface FileReader extends Closeable {
  /// The limit on a row's size, which keeps a file without delimiters from filling the heap. It
  /// leaves room for the longest TEXT value.
  int MAX_ROW_BYTES = 32 << 20;

  /// Returns the next row, or null at the end of the file.
  @Nullable Row next() throws IOException;

  /// Returns the share of the file that has been read, from 0 to 1.
  double fraction();
}
