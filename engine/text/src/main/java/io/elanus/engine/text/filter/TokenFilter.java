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
  Consumer<Token> before(Consumer<Token> next);

  /// Returns whether one token can become many, or a much longer one.
  default boolean canExpand() {
    return false;
  }

  static TokenFilter keeping(Predicate<String> kept) {
    return next ->
        token -> {
          if (kept.test(token.term())) {
            next.accept(token);
          }
        };
  }

  static TokenFilter changing(UnaryOperator<String> change) {
    return next -> token -> next.accept(token.withTerm(change.apply(token.term())));
  }
}
