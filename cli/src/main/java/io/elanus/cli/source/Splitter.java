package io.elanus.cli.source;

import org.jspecify.annotations.Nullable;

/// Splits lines of text into passages that fit the input of a small embedding model.
interface Splitter {
  /// A passage with the 1-based number of its first `line`, and the `heading` of its section. The
  /// `page` is 0 in a text without pages.
  record Passage(int page, long line, String heading, String text) {}

  void add(String line);

  void startPage();

  /// Completes the current passage, as at the end of the text.
  void endPassage();

  /// Removes and returns the next complete passage, or returns null if there is none yet.
  @Nullable Passage poll();
}
