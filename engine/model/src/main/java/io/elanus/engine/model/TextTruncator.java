package io.elanus.engine.model;

/// Shortens a text to the part that can contribute tokens, because a tokenizer needs hundreds of
/// bytes per character and truncates only afterwards.
///
/// Spaces and invisible characters are tokens for some models and are ignored by others. They
/// therefore have an allowance of their own, which fills the token limit of the former. Beyond it,
/// they are reduced to what separates words, so that the latter still see the words that follow.
///
/// @param keepsEnd whether the tokenizer truncates on the left
record TextTruncator(int maxTokens, boolean keepsEnd) {
  /// An average token has four or five characters.
  private static final int VISIBLE_CHARS_PER_TOKEN = 32;

  private static final int BLANK_CHARS_PER_TOKEN = 64;

  /// Keeps a model with a tiny limit from seeing a cut word.
  private static final int MIN_TOKENS = 128;

  /// Returns at most 128 code points per token.
  String truncate(String text) {
    int visible = VISIBLE_CHARS_PER_TOKEN * Math.max(MIN_TOKENS, maxTokens);
    int blank = BLANK_CHARS_PER_TOKEN * Math.max(MIN_TOKENS, maxTokens);
    if (text.length() <= visible) {
      return text;
    }
    StringBuilder kept = new StringBuilder();
    boolean followsSpace = false;
    int read = 0;
    while (read < text.length() && visible > 0) {
      int c = keepsEnd ? text.codePointBefore(text.length() - read) : text.codePointAt(read);
      read += Character.charCount(c);
      boolean isSpace = c == '\t' || c == '\n' || c == '\r' || Character.isSpaceChar(c);
      if (!isSpace && !isInvisible(c)) {
        visible--;
      } else if (blank > 0) {
        blank--;
      } else if (!isSpace || followsSpace) {
        continue;
      }
      kept.appendCodePoint(c);
      followsSpace = isSpace;
    }
    return (keepsEnd ? kept.reverse() : kept).toString();
  }

  private static boolean isInvisible(int c) {
    int type = Character.getType(c);
    return type == Character.CONTROL || type == Character.FORMAT;
  }
}
