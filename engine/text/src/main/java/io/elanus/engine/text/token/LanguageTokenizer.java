package io.elanus.engine.text.token;

import java.util.Map;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;

/// The `language_identifier` tokenizer. It detects the language of each text and delegates to that
/// language's analyzer, or to `default`.
///
/// Immutable.
public final class LanguageTokenizer implements Tokenizer {
  /// The name of the fallback analyzer, which is also reported for an undetected language.
  public static final String DEFAULT = "default";

  private final UnaryOperator<String> identifier;
  private final Map<String, Tokenizer> analyzers;
  private final Map<String, String> names;

  /// Creates a tokenizer.
  ///
  /// @param identifier returns the language name of a text
  /// @param analyzers the analyzers by name, including [#DEFAULT]
  /// @param names maps language names to analyzer names; an unmapped language uses its own name
  public LanguageTokenizer(
      UnaryOperator<String> identifier,
      Map<String, Tokenizer> analyzers,
      Map<String, String> names) {
    this.identifier = identifier;
    this.analyzers = Map.copyOf(analyzers);
    this.names = Map.copyOf(names);
  }

  @Override
  public boolean canExpand() {
    return analyzers.values().stream().anyMatch(Tokenizer::canExpand);
  }

  @Override
  public void tokenize(String text, Consumer<Token> out) {
    String language = identifier.apply(text);
    Tokenizer analyzer = analyzers.get(names.getOrDefault(language, language));
    if (analyzer == null) {
      analyzer = Objects.requireNonNull(analyzers.get(DEFAULT));
    }
    analyzer.tokenize(text, out);
  }
}
