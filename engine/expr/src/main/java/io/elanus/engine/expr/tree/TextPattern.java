package io.elanus.engine.expr.tree;

/// A pattern that string values are matched against.
///
/// Immutable.
public sealed interface TextPattern permits LikePattern, RegexPattern {
  /// Returns the source text of the pattern.
  String text();

  /// Returns whether the UTF-8 string `value[from, to)` matches.
  boolean matches(byte[] value, int from, int to);
}
