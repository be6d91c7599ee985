package io.elanus.engine.documents;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.BufferedInputStream;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.SequenceInputStream;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.poi.util.ReplacingInputStream;
import org.apache.tika.exception.TikaException;
import org.apache.tika.metadata.Metadata;
import org.apache.tika.parser.ParseContext;
import org.apache.tika.parser.Parser;
import org.apache.tika.parser.microsoft.rtf.RTFParser;
import org.xml.sax.ContentHandler;
import org.xml.sax.SAXException;

/// Rewrites the constructs of an RTF file whose text Tika would drop.
final class RtfInput {
  private static final int FIRST_BLOCK_BYTES = 1 << 16;

  /// White space, or a control word other than a Unicode escape.
  private static final Pattern CONTROL = Pattern.compile("\\s+|\\\\(?!u-?\\d)([a-z]+)-?\\d* ?");

  /// The control words that Tika evaluates only in the header.
  private static final Pattern SETTING = Pattern.compile("rtf|ansi|ansicpg|mac|pca?|deff");

  /// The start of a group of the header. The capture has those that Tika evaluates only there.
  private static final Pattern TABLE =
      Pattern.compile(
          "\\{\\s*\\\\(?:(fonttbl|colortbl|stylesheet|info|list[a-z]*table)|\\*|[a-z]+tbl"
              + "|mmathPr|generator|userprops|docvar|title|subject|author)");

  private RtfInput() {}

  /// Returns a parser that rewrites its input, and so every RTF document, whatever its name is.
  static Parser newParser() {
    return new RTFParser() {
      @Override
      public void parseInline(
          InputStream content, ContentHandler handler, Metadata metadata, ParseContext context)
          throws TikaException, IOException, SAXException {
        super.parseInline(of(content), handler, metadata, context);
      }
    };
  }

  /// Returns the rewritten content of `file`, and closes that when it is closed.
  static InputStream of(InputStream file) throws IOException {
    byte[] start = readStart(file).getBytes(ISO_8859_1);
    // The replacements read single bytes, and photographs make a file tens of megabytes long.
    InputStream all =
        new BufferedInputStream(new SequenceInputStream(new ByteArrayInputStream(start), file));
    // Tika skips a footnote that is marked as optional, as LibreOffice's are, and joins any other
    // with the words around it. It keeps an annotation, and writes a space after it.
    InputStream required = new ReplacingInputStream(all, "\\*\\footnote", " \\annotation");
    return new ReplacingInputStream(required, "{\\footnote", "{ \\annotation");
  }

  /// Reads and rewrites the header, whatever its length, and at least as many bytes of the body.
  private static String readStart(InputStream file) throws IOException {
    String start = "";
    while (true) {
      int wanted = Math.max(FIRST_BLOCK_BYTES, start.length());
      byte[] block = file.readNBytes(wanted);
      start += new String(block, ISO_8859_1);
      if (block.length < wanted) {
        return endHeader(start, start.length()).orElse(start);
      }
      Optional<String> rewritten = endHeader(start, start.length() / 2);
      if (rewritten.isPresent()) {
        return rewritten.get();
      }
    }
  }

  /// Tika discards text until it has seen the format of a paragraph, which a program may omit.
  ///
  /// @return `start` with such a format after its header, or empty if the header does not end
  ///   before the offset `limit`
  private static Optional<String> endHeader(String start, int limit) {
    Matcher control = CONTROL.matcher(start);
    Matcher table = TABLE.matcher(start);
    int end = 0;
    for (int next = 1; next < limit; ) {
      if (table.region(next, start.length()).lookingAt()) {
        next = endOfGroup(start, next);
        end = next;
      } else if (!control.region(next, start.length()).lookingAt()) {
        // An unknown group can precede further tables, which must remain in the header.
        boolean isBody =
            end > 0
                && TABLE
                    .matcher(start.substring(next))
                    .results()
                    .allMatch(each -> each.group(1) == null);
        return Optional.of(
            isBody ? start.substring(0, end) + "\\pard " + start.substring(end) : start);
      } else if ("pard".equals(control.group(1))) {
        return Optional.of(start);
      } else {
        next = control.end();
        end = SETTING.matcher(String.valueOf(control.group(1))).matches() ? next : end;
      }
    }
    return Optional.empty();
  }

  /// Returns the offset after the group that opens at `offset`, or at least the length of `text`.
  private static int endOfGroup(String text, int offset) {
    int end = offset;
    int depth = 0;
    do {
      switch (text.charAt(end++)) {
        case '{' -> depth++;
        case '}' -> depth--;
        case '\\' -> end++;
        default -> {}
      }
    } while (depth > 0 && end < text.length());
    return end;
  }
}
