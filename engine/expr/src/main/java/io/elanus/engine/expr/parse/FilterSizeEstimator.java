package io.elanus.engine.expr.parse;

import io.elanus.base.schema.CollectionSchema;
import io.elanus.engine.expr.tree.Expr;
import io.elanus.engine.expr.tree.ExprAnalysis;
import io.elanus.engine.expr.tree.Value;
import java.util.List;

/// Estimates the heap memory needed to parse and compile a filter.
///
/// Thread-safe.
public final class FilterSizeEstimator {
  /// The allowance per character for the copies made of the text, such as token strings and decoded
  /// literals.
  private static final int CHAR_BYTES = 6;

  /// The size of a token plus the literal or node created from it.
  private static final int TOKEN_BYTES = 80;

  private FilterSizeEstimator() {}

  /// Returns the estimated bytes for `text`, excluding regular expressions and template values.
  public static long of(String text) {
    long tokens = 0;
    boolean inWord = false;
    for (int i = 0; i < text.length(); i++) {
      char c = text.charAt(i);
      boolean isWord = Character.isLetterOrDigit(c) || c == '"' || c == '\'' || c == '_';
      if (isWord ? !inWord : c != ' ' && c != ',') {
        tokens++;
      }
      inWord = isWord;
    }
    return tokens * TOKEN_BYTES + (long) text.length() * CHAR_BYTES;
  }

  /// Returns the estimated bytes for the text and the tree of a cached filter. They include its
  /// fields, because it can outlive their schema.
  public static long ofCached(String text, Expr expr, CollectionSchema schema) {
    return of(text)
        + ExprAnalysis.referencedFields(expr).stream()
            .map(schema::field)
            .mapToLong(field -> field == null ? 0 : field.heapBytes())
            .sum();
  }

  /// Returns the estimated bytes for one use of a template value, including its formatted literal.
  static long of(Value value) {
    return TOKEN_BYTES
        + switch (value) {
          case Value.Text(String text) -> (long) text.length() * CHAR_BYTES;
          case Value.ListOf(List<Value> elements) ->
              elements.stream().mapToLong(FilterSizeEstimator::of).sum();
          case Value.Bool _, Value.Int _, Value.Real _ -> 0;
        };
  }

  /// Returns whether the filter may contain `=~` or `!~`. The size of a regular expression is not
  /// bounded by its length.
  public static boolean mayHaveRegex(String text) {
    return text.indexOf('~') >= 0;
  }
}
