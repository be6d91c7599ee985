package io.elanus.engine.text.filter;

import io.elanus.engine.text.token.Token;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;

/// A stage of an analyzer that transforms, removes or adds tokens. Removing a token leaves a gap in
/// the positions.
///
/// Thread-safe.
@FunctionalInterface
public interface TokenFilter {
  /// Returns a consumer that filters the tokens of one text and passes the result to `next`. The
  /// consumer is not thread-safe.
  Consumer<Token> wrap(Consumer<Token> next);

  /// Returns whether one token can become many, or a much longer one.
  default boolean canExpand() {
    return false;
  }

  /// Returns a filter that keeps only tokens whose term satisfies `accept`.
  static TokenFilter filtering(Predicate<String> accept) {
    return next ->
        token -> {
          if (accept.test(token.term())) {
            next.accept(token);
          }
        };
  }

  /// Returns a filter that replaces each term with the result of `mapper`.
  static TokenFilter mapping(UnaryOperator<String> mapper) {
    return next -> token -> next.accept(token.withTerm(mapper.apply(token.term())));
  }
}
