package io.elanus.cli.source;

import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;

/// Recognizes a file that was cut off, or is still being written. The parsers would return the part
/// that they can recover, and a synchronization would then remove the rows of the rest.
final class Truncation {
  /// The end record of a ZIP archive can be followed by a comment of 64 KiB.
  private static final int TAIL_BYTES = 66 << 10;

  /// Readers accept a little garbage after the end marker of a PDF file.
  private static final int PDF_TAIL_CHARS = 2 << 10;

  private Truncation() {}

  /// Returns whether a PDF file, an RTF file or a ZIP archive such as a Word file lacks its end.
  static boolean isCutOff(Path file) throws IOException {
    String start = read(file, /* offset= */ 0, /* length= */ 5);
    if (start.equals("{\\rtf")) {
      return hasOpenGroup(file);
    }
    String tail = read(file, Math.max(0, Files.size(file) - TAIL_BYTES), TAIL_BYTES);
    if (start.equals("%PDF-")) {
      String unpadded = tail.replace('\0', ' ').stripTrailing();
      return unpadded.indexOf("%%EOF", unpadded.length() - PDF_TAIL_CHARS) < 0;
    }
    return start.startsWith("PK\3\4") && !tail.contains("PK\5\6");
  }

  /// Returns whether the last line of an uncompressed text file has no line break.
  static boolean endsWithinLine(Path file) throws IOException {
    String end = read(file, Math.max(0, Files.size(file) - 2), /* length= */ 2);
    return !Format.isCompressed(file) && !end.contains("\n") && !end.contains("\r");
  }

  /// The whole of an RTF file is one group. One with binary data, which may contain braces, is
  /// accepted.
  private static boolean hasOpenGroup(Path file) throws IOException {
    try (InputStream in = new BufferedInputStream(Files.newInputStream(file))) {
      int depth = 0;
      for (int next = in.read(); next >= 0; next = in.read()) {
        if (next == '\\') {
          in.mark(3);
          if (new String(in.readNBytes(3), StandardCharsets.ISO_8859_1).equals("bin")) {
            return false;
          }
          in.reset();
          in.read();
        } else if (next == '{') {
          depth++;
        } else if (next == '}' && --depth == 0) {
          return false;
        }
      }
      return true;
    }
  }

  private static String read(Path file, long offset, int length) throws IOException {
    try (InputStream in = Files.newInputStream(file)) {
      in.skipNBytes(offset);
      return new String(in.readNBytes(length), StandardCharsets.ISO_8859_1);
    }
  }
}
