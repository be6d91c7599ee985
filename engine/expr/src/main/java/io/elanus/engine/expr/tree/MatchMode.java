package io.elanus.engine.expr.tree;

/// The quantifiers that define how many elements of a struct array must match for the row to match.
public enum MatchMode {
  /// At least one element. An element-level search also returns only the matching elements.
  FILTER("element_filter"),
  /// Every element. An empty array matches.
  ALL("match_all"),
  ANY("match_any"),
  /// At least `threshold` elements.
  LEAST("match_least"),
  /// At most `threshold` elements.
  MOST("match_most"),
  /// Exactly `threshold` elements.
  EXACT("match_exact");

  private final String function;

  MatchMode(String function) {
    this.function = function;
  }

  public String function() {
    return function;
  }

  public boolean hasThreshold() {
    return this == LEAST || this == MOST || this == EXACT;
  }

  /// Returns whether a row matches if `hits` of its `count` elements do.
  public boolean holds(int hits, int count, long threshold) {
    return switch (this) {
      case FILTER, ANY -> hits > 0;
      case ALL -> hits == count;
      case LEAST -> hits >= threshold;
      case MOST -> hits <= threshold;
      case EXACT -> hits == threshold;
    };
  }
}
