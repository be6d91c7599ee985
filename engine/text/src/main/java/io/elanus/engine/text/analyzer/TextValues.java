package io.elanus.engine.text.analyzer;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.elanus.base.column.Column;
import io.elanus.base.work.WorkScope;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.ArrayList;
import java.util.List;

/// Decodes stored strings for analysis. A long one is reserved in the current [WorkScope], which
/// should be temporary.
///
/// Thread-safe.
public final class TextValues {
  private static final int PIECE_BYTES = 1 << 16;

  private TextValues() {}

  /// Returns the value of a row, or an empty string if it is null.
  public static String read(Column column, int row) {
    return column.isNull(row)
        ? ""
        : decode(column.data(column.offsetAt(row), column.lengthBytesAt(row)));
  }

  /// Decodes UTF-8. A long value is decoded in pieces, because decoding it at once takes up to five
  /// times its size.
  public static String decode(MemorySegment utf8) {
    long size = utf8.byteSize();
    if (size <= PIECE_BYTES) {
      return new String(utf8.toArray(ValueLayout.JAVA_BYTE), UTF_8);
    }
    List<String> pieces = new ArrayList<>();
    long chars = 0;
    long pieceBytes = 0;
    int bytesPerChar = 1;
    for (long from = 0, to; from < size; from = to) {
      to = Math.min(size, from + PIECE_BYTES);
      // A character has up to three continuation bytes.
      for (int i = 0;
          i < 3 && to < size && (utf8.get(ValueLayout.JAVA_BYTE, to) & 0xc0) == 0x80;
          i++) {
        to--;
      }
      String piece = decode(utf8.asSlice(from, to - from));
      // The JVM stores a string with one byte per character if all of them are Latin-1.
      int width = piece.chars().allMatch(c -> c <= 0xff) ? 1 : 2;
      WorkScope.reserve((long) width * piece.length());
      pieces.add(piece);
      pieceBytes += (long) width * piece.length();
      chars += piece.length();
      bytesPerChar = Math.max(bytesPerChar, width);
    }
    WorkScope.reserve(bytesPerChar * chars);
    String text = String.join("", pieces);
    WorkScope.release(pieceBytes);
    return text;
  }
}
