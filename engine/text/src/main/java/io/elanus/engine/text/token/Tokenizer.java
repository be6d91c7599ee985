package io.elanus.engine.text.token;

import java.util.function.Consumer;

/// Splits text into tokens.
///
/// Thread-safe.
@FunctionalInterface
public interface Tokenizer {
  /// The length up to which a text, such as any VARCHAR value, is analyzed as a whole. Working
  /// memory does not grow beyond it, and longer terms are truncated to it.
  int MAX_PIECE_CHARS = 1 << 16;

  /// Passes the tokens of `text` to `out` on the calling thread. Positions ascend, except among
  /// overlapping tokens.
  void tokenize(String text, Consumer<Token> out);

  /// Returns the tokenizer for the text of a query, which may omit tokens that only stored texts
  /// need. For most tokenizers, that is the same one.
  default Tokenizer forQueries() {
    return this;
  }

  /// Returns whether the output can be disproportionately larger than the input.
  default boolean canExpand() {
    return false;
  }
}
