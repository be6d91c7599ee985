package io.elanus.engine.text.filter;

import io.elanus.engine.text.token.Token;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;

/// A step of an analyzer. Tokens that are left keep their positions.
///
/// Thread-safe.
@FunctionalInterface
public interface TokenFilter {
  /// Where the tokens of one text go in; what is left of them goes to `next`.
  Consumer<Token> wrap(Consumer<Token> next);

  /// Returns whether one token can become many, or a much longer one.
  default boolean canExpand() {
    return false;
  }

  static TokenFilter filtering(Predicate<String> accept) {
    return next ->
        token -> {
          if (accept.test(token.term())) {
            next.accept(token);
          }
        };
  }

  static TokenFilter mapping(UnaryOperator<String> mapper) {
    return next -> token -> next.accept(token.withTerm(mapper.apply(token.term())));
  }
}
