package io.elanus.engine.text.token;

import java.util.function.Consumer;

/// Splits a text into tokens, in the order of their positions.
///
/// Thread-safe.
@FunctionalInterface
public interface Tokenizer {
  void tokenize(String text, Consumer<Token> out);

  /// Returns whether the size of the tokens can be out of proportion to the text.
  default boolean canExpand() {
    return false;
  }
}
