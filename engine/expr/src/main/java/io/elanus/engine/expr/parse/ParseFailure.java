package io.elanus.engine.expr.parse;

import io.elanus.base.error.ErrorCode;

/// An internal parse error, which [FilterExpressions] converts to a Milvus-compatible error. It has
/// no stack trace.
///
/// Immutable.
final class ParseFailure extends RuntimeException {
  private static final long serialVersionUID = 1;

  private final boolean insideExpression;

  private ParseFailure(String message, boolean insideExpression) {
    super(
        message,
        /* cause= */ null,
        /* enableSuppression= */ false,
        /* writableStackTrace= */ false);
    this.insideExpression = insideExpression;
  }

  /// Returns an error in a subexpression, with the suffix `query plan failed`.
  static ParseFailure planError(String message) {
    return new ParseFailure(
        message + ": " + ErrorCode.QUERY_PLAN.text(), /* insideExpression= */ true);
  }

  /// Returns an error in a subexpression, with the suffix `invalid parameter`.
  static ParseFailure parameterError(String message) {
    return new ParseFailure(
        message + ": " + ErrorCode.PARAMETER_INVALID.text(), /* insideExpression= */ true);
  }

  /// Returns an error about the whole filter or a template value, with the suffix `query plan
  /// failed`.
  static ParseFailure wholeFilterError(String message) {
    return new ParseFailure(
        message + ": " + ErrorCode.QUERY_PLAN.text(), /* insideExpression= */ false);
  }

  /// Returns whether the message needs the prefix `cannot parse expression: <text>: `.
  boolean isInsideExpression() {
    return insideExpression;
  }
}
