package io.elanus.engine.text.token;

import java.util.Map;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;

/// Finds out a text's language and has it analysed by the analyzer of that name, or by `default`.
///
/// Immutable.
public final class LanguageTokenizer implements Tokenizer {
  public static final String DEFAULT = "default";

  private final UnaryOperator<String> identifier;
  private final Map<String, Tokenizer> analyzers;
  private final Map<String, String> names;

  /// `identifier` gives the name of a text's language; `names` maps such names to analyzers, one of
  /// which is [#DEFAULT].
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
