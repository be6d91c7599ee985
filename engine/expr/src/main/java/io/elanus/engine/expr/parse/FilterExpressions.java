package io.elanus.engine.expr.parse;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.expr.tree.Expr;
import io.elanus.engine.expr.tree.ExprAnalysis;
import io.elanus.engine.expr.tree.Value;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.util.Map;

/// Parses filter strings into typed expression trees.
///
/// All methods throw [DbException] with `PARAMETER_INVALID` if the filter is invalid, and with
/// `UNIMPLEMENTED` if it is valid but not supported.
///
/// Thread-safe.
public final class FilterExpressions {
  /// The start of Milvus's error message for an invalid query or search filter.
  public static final String QUERY_PREFIX = "failed to create query plan: ";

  /// The start of Milvus's error message for an invalid delete filter.
  public static final String DELETE_PREFIX = "failed to create delete plan: ";

  private FilterExpressions() {}

  /// Parses the filter of a query or search in UTC. Error messages start with [#QUERY_PREFIX].
  public static Expr parseForQuery(
      String text, CollectionSchema schema, Map<String, Value> templates) {
    return parse(text, schema, templates, QUERY_PREFIX);
  }

  /// Parses the filter of a delete, with `zone` for timestamps without an offset. Empty and
  /// always-true filters are rejected.
  public static Expr parseForDelete(
      String text, CollectionSchema schema, Map<String, Value> templates, ZoneId zone) {
    Expr expr = parse(text, schema, templates, zone, DELETE_PREFIX);
    if (ExprAnalysis.isAlwaysTrue(expr)) {
      throw DbException.invalid("delete plan can't be empty or always true : " + text);
    }
    return expr;
  }

  /// Parses a filter, reading timestamps without an offset as UTC.
  public static Expr parse(
      String text, CollectionSchema schema, Map<String, Value> templates, String errorPrefix) {
    return parse(text, schema, templates, ZoneOffset.UTC, errorPrefix);
  }

  /// Parses a filter.
  ///
  /// @param text the filter; a blank string is always true
  /// @param templates the values of `{name}` template variables
  /// @param zone the time zone of timestamp literals without an offset
  /// @param errorPrefix the start of every error message, such as [#QUERY_PREFIX]
  public static Expr parse(
      String text,
      CollectionSchema schema,
      Map<String, Value> templates,
      ZoneId zone,
      String errorPrefix) {
    Expr expr;
    try {
      expr = parseInner(text, schema, templates, zone);
    } catch (ParseFailure failure) {
      String inner = failure.getMessage();
      throw DbException.invalid(
          errorPrefix
              + (failure.isInsideExpression() ? "cannot parse expression: " + text + ": " : "")
              + inner);
    }
    String unsupported = ExprAnalysis.unsupported(expr);
    if (unsupported != null) {
      throw DbException.withMessagePrefix(
          ErrorCode.UNIMPLEMENTED, errorPrefix + unsupported + " is not supported yet");
    }
    return expr;
  }

  /// Returns whether a filter passes `fuzziness` or `prefix` to `text_match`, with any value. Its
  /// tree does not show a default value, or a condition that was folded away.
  public static boolean hasToleranceOption(String text) {
    // The test spares other filters the tokenizing.
    if (!text.contains("text_match") && !text.contains("TEXT_MATCH")) {
      return false;
    }
    TokenBuffer tokens;
    try {
      tokens = Lexer.tokenize(text);
    } catch (ParseFailure _) {
      return false; // Reporting that is up to the parser.
    }
    for (int i = 1; tokens.kind(i) != TokenKind.END; i++) {
      if (tokens.kind(i) == TokenKind.ASSIGN
          && (tokens.text(i - 1).equalsIgnoreCase("fuzziness")
              || tokens.text(i - 1).equalsIgnoreCase("prefix"))) {
        return true;
      }
    }
    return false;
  }

  private static Expr parseInner(
      String text, CollectionSchema schema, Map<String, Value> templates, ZoneId zone) {
    if (text.isBlank()) {
      return Expr.TRUE;
    }
    WorkScope.reserve(FilterSizeEstimator.of(text));
    TokenBuffer tokens = Lexer.tokenize(text);
    Operand operand = new Parser(tokens, schema, templates, zone).parseToEnd(text);
    Expr expr = LogicalChain.asPredicate(operand);
    if (expr == null) {
      String reason =
          "predicate is not a boolean expression: " + text + ", data type: " + operand.typeName();
      // Milvus accepts only ASCII identifiers, so clients expect a parse error for other input.
      throw text.chars().allMatch(c -> c < 128)
          ? ParseFailure.wholeFilterError(reason)
          : ParseFailure.planError(reason);
    }
    return expr;
  }
}
