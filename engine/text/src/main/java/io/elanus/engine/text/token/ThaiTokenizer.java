package io.elanus.engine.text.token;

import java.util.function.Consumer;

/// The `thai` tokenizer: the tokens of the [IcuTokenizer] that contain a letter or digit.
///
/// Lucene's tokenizer of this name is not used, because it takes its dictionary from the Java
/// runtime. Stored terms would then depend on the runtime's version and modules.
///
/// Thread-safe.
public final class ThaiTokenizer implements Tokenizer {
  private final Tokenizer segments = new IcuTokenizer();

  @Override
  public void tokenize(String text, Consumer<Token> out) {
    segments.tokenize(
        text,
        token -> {
          if (token.term().codePoints().anyMatch(CharTokenizer::isLetterOrDigit)) {
            out.accept(token);
          }
        });
  }
}
