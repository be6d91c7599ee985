package io.elanus.cli.source;

import java.util.ArrayList;
import java.util.List;

/// Splits the texts of a table into passages that fit the input of a small embedding model. A
/// passage ends at a paragraph, line or word where possible.
///
/// Not thread-safe.
public final class Passages {
  /// About 250 tokens of English.
  private static final int MAX_CHARS = 1000;

  /// A passage of this length ends with its paragraph.
  private static final int MIN_CHARS = 300;

  private final StringBuilder passage = new StringBuilder();
  private final List<String> ready = new ArrayList<>();
  private int maxChars = MAX_CHARS;
  private boolean hasBody;

  private Passages() {}

  static List<String> split(String text) {
    Passages passages = new Passages();
    text.lines().forEach(passages::add);
    passages.endPassage();
    return passages.ready;
  }

  /// Returns whether `text` is longer than a passage.
  public static boolean isLong(String text) {
    return text.length() > maxCharsOf(text);
  }

  /// An ideograph is a token of its own, and a model reads at most 512.
  static int maxCharsOf(String text) {
    return text.codePoints().anyMatch(Character::isIdeographic) ? MAX_CHARS / 2 : MAX_CHARS;
  }

  private void add(String rawLine) {
    String line = rawLine.stripTrailing();
    maxChars = Math.min(maxChars, maxCharsOf(line));
    if (hasBody
        && ((line.isEmpty() && passage.length() >= MIN_CHARS)
            || passage.length() + line.length() > maxChars)) {
      endPassage();
    }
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
    hasBody |= !line.isEmpty();
  }

  private void append(String text) {
    if (!passage.isEmpty() || !text.isBlank()) {
      passage.append(text).append('\n');
    }
  }

  private void endPassage() {
    String text = passage.toString().strip();
    if (!text.isEmpty()) {
      ready.add(text);
    }
    passage.setLength(0);
    hasBody = false;
  }
}
