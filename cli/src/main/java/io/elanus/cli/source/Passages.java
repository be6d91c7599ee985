package io.elanus.cli.source;

import io.elanus.cli.source.Sections.Passage;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;

/// Limits passages to the input of a small embedding model.
public final class Passages {
  /// About 250 tokens of English.
  private static final int MAX_CHARS = 1000;

  private Passages() {}

  /// Splits the text of a table as [Sections] does a plain document.
  static List<String> split(String text) {
    Sections sections = new Sections(Sections.Syntax.PLAIN);
    text.lines().forEach(sections::add);
    sections.endPassage();
    return Stream.generate(sections::poll).takeWhile(Objects::nonNull).map(Passage::text).toList();
  }

  /// Returns whether `text` is longer than a passage.
  public static boolean isLong(String text) {
    return text.length() > maxCharsOf(text);
  }

  /// An ideograph is a token of its own, and a model reads at most 512.
  static int maxCharsOf(String text) {
    return text.codePoints().anyMatch(Character::isIdeographic) ? MAX_CHARS / 2 : MAX_CHARS;
  }
}
