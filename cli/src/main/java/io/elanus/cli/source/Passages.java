package io.elanus.cli.source;

import java.util.ArrayDeque;
import java.util.Queue;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// Splits the texts of a table, and the documents of a collection that [Sections] has not filled. A
/// passage ends at a Markdown heading, and otherwise at a paragraph, line or word where possible.
///
/// Not thread-safe.
public final class Passages implements Splitter {
  /// About 250 tokens of English.
  private static final int MAX_CHARS = 1000;

  /// A passage of this length ends with its paragraph.
  private static final int MIN_CHARS = 300;

  /// Beyond this line, short sections are merged, so that one file cannot make millions of rows.
  private static final int MAX_FINE_LINES = 100_000;

  private static final Pattern HEADING = Pattern.compile("#{1,6} +(.*)");

  private final boolean isMarkdown;
  private final StringBuilder passage = new StringBuilder();
  private final Queue<Passage> ready = new ArrayDeque<>();
  private int maxChars = MAX_CHARS;
  private int page;
  private long lineNumber;
  private long firstLine;
  private String heading = "";
  private boolean hasBody;
  private boolean inCodeBlock;

  Passages(boolean isMarkdown) {
    this.isMarkdown = isMarkdown;
  }

  /// Returns whether `text` is longer than a passage.
  public static boolean isLong(String text) {
    return text.length() > maxCharsOf(text);
  }

  /// An ideograph is a token of its own, and a model reads at most 512.
  static int maxCharsOf(String text) {
    return text.codePoints().anyMatch(Character::isIdeographic) ? MAX_CHARS / 2 : MAX_CHARS;
  }

  @Override
  public @Nullable Passage poll() {
    return ready.poll();
  }

  @Override
  public void startPage() {
    endPassage();
    page++;
    lineNumber = 0;
  }

  @Override
  public void add(String rawLine) {
    lineNumber++;
    String line = rawLine.stripTrailing();
    maxChars = Math.min(maxChars, maxCharsOf(line));
    inCodeBlock ^= line.startsWith("```") || line.startsWith("~~~");
    Matcher title = HEADING.matcher(line);
    boolean isHeading = isMarkdown && !inCodeBlock && title.matches() && line.length() <= MAX_CHARS;
    // A heading stays with the text that follows it.
    if (hasBody
        && ((isHeading && (lineNumber < MAX_FINE_LINES || passage.length() >= MIN_CHARS))
            || (line.isEmpty() && passage.length() >= MIN_CHARS)
            || passage.length() + line.length() > maxChars)) {
      endPassage();
    }
    heading = isHeading ? title.group(1) : heading;
    int from = 0;
    while (passage.length() + line.length() - from > maxChars) {
      int limit = from + Math.max(0, maxChars - passage.length());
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

  @Override
  public void endPassage() {
    String text = passage.toString().strip();
    if (!text.isEmpty()) {
      ready.add(new Passage(page, firstLine, heading, text));
    }
    passage.setLength(0);
    hasBody = false;
  }
}
