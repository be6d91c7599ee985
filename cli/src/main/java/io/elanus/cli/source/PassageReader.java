package io.elanus.cli.source;

import java.io.BufferedReader;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;

/// Splits a text or Markdown file into passages that fit the input of a small embedding model. A
/// passage ends at a Markdown heading, and otherwise at a paragraph, line or word where possible.
/// Its row has the columns `path`, `line`, `heading` and `text`.
///
/// Not thread-safe.
final class PassageReader implements FileReader {
  static final String TEXT = "text";

  /// About 250 tokens of English.
  private static final int MAX_CHARS = 1000;

  /// A passage of this length ends with its paragraph.
  private static final int MIN_CHARS = 300;

  private static final Pattern HEADING = Pattern.compile("#{1,6} +(.*)");

  private final Path file;
  private final String name;
  private final boolean isMarkdown;
  private final CountingInput input;
  private final BufferedReader lines;
  private final StringBuilder passage = new StringBuilder();
  private final Queue<Row> ready = new ArrayDeque<>();
  private long lineNumber;
  private long firstLine;
  private String heading = "";
  private boolean hasBody;
  private boolean inCodeBlock;

  /// Creates a reader whose rows have the `path` `name`.
  PassageReader(Path file, String name) throws IOException {
    this.file = file;
    this.name = name;
    this.isMarkdown = !Format.extension(file).equals("txt");
    this.input = new CountingInput(file);
    this.lines = new BufferedReader(input.reader());
  }

  @Override
  public @Nullable Row next() throws IOException {
    while (ready.isEmpty()) {
      input.beginRow();
      String line = lines.readLine();
      if (line == null) {
        endPassage();
        break;
      }
      lineNumber++;
      if (line.contains(CountingInput.MALFORMED)) {
        throw Row.invalid(file, lineNumber, "the line is not valid UTF-8");
      }
      add(line.stripTrailing());
    }
    return ready.poll();
  }

  private void add(String line) {
    inCodeBlock ^= line.startsWith("```") || line.startsWith("~~~");
    Matcher title = HEADING.matcher(line);
    boolean isHeading = isMarkdown && !inCodeBlock && title.matches() && line.length() <= MAX_CHARS;
    // A heading stays with the text that follows it.
    if (hasBody
        && (isHeading
            || (line.isEmpty() && passage.length() >= MIN_CHARS)
            || passage.length() + line.length() > MAX_CHARS)) {
      endPassage();
    }
    heading = isHeading ? title.group(1) : heading;
    int from = 0;
    while (passage.length() + line.length() - from > MAX_CHARS) {
      int limit = from + Math.max(0, MAX_CHARS - passage.length());
      int space = line.substring(from, limit).lastIndexOf(' ');
      int end =
          space > 0
              ? from + space + 1
              : limit > from && Character.isLowSurrogate(line.charAt(limit)) ? limit - 1 : limit;
      append(line.substring(from, end));
      endPassage();
      from = end;
    }
    append(line.substring(from));
    hasBody |= !isHeading && !line.isEmpty();
  }

  private void append(String text) {
    if (passage.isEmpty()) {
      firstLine = lineNumber;
    }
    if (!passage.isEmpty() || !text.isBlank()) {
      passage.append(text).append('\n');
    }
  }

  private void endPassage() {
    String text = passage.toString().strip();
    if (!text.isEmpty()) {
      ObjectNode row =
          JsonNodeFactory.instance
              .objectNode()
              .put("path", name)
              .put("line", firstLine)
              .put("heading", heading)
              .put(TEXT, text);
      ready.add(new Row(row, file, firstLine, text.length()));
    }
    passage.setLength(0);
    hasBody = false;
  }

  @Override
  public double fraction() {
    return input.fraction();
  }

  @Override
  public void close() throws IOException {
    lines.close();
  }
}
