package io.elanus.engine.documents;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.SequenceInputStream;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.poi.util.ReplacingInputStream;

/// Rewrites the constructs of an RTF file whose text Tika would drop.
final class RtfInput {
  private static final int MAX_HEADER_BYTES = 1 << 16;

  /// The control words and the tables before the first text. A Unicode escape is text.
  private static final Pattern HEADER =
      Pattern.compile(
          """
          \\{ (?: \\s++ | \\\\ (?!u-?\\d) [a-z]++ -?\\d*+
                | \\{ \\\\ (?:\\*|fonttbl|colortbl|stylesheet|info) (?: [^{}]++ | \\{ [^{}]*+ \\} )*+ \\} )*+
          """,
          Pattern.COMMENTS);

  private RtfInput() {}

  /// Returns the rewritten content of `file`, and closes that when it is closed.
  static InputStream of(InputStream file) throws IOException {
    byte[] start =
        endHeader(new String(file.readNBytes(MAX_HEADER_BYTES), ISO_8859_1)).getBytes(ISO_8859_1);
    InputStream all = new SequenceInputStream(new ByteArrayInputStream(start), file);
    // LibreOffice marks a footnote as optional. The space separates it from the preceding word.
    InputStream required = new ReplacingInputStream(all, "{\\*\\footnote", "{\\footnote");
    return new ReplacingInputStream(required, "{\\footnote", "{ }{\\footnote");
  }

  /// Tika discards text until it has seen the format of a paragraph, which a program may omit.
  private static String endHeader(String start) {
    Matcher header = HEADER.matcher(start);
    if (start.contains("\\pard")
        || !header.lookingAt()
        || start.indexOf("\\fonttbl", header.end()) >= 0) {
      return start;
    }
    return header.group() + "\\pard " + start.substring(header.end());
  }
}
