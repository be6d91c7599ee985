package io.elanus.engine.expr.tree;

/// The variants of `json_contains` and `array_contains`.
public enum ContainsMode {
  /// The array must contain the single given value.
  ONE("json_contains", "Contains"),
  ALL("json_contains_all", "ContainsAll"),
  ANY("json_contains_any", "ContainsAny");

  private final String function;
  private final String displayName;

  ContainsMode(String function, String displayName) {
    this.function = function;
    this.displayName = displayName;
  }

  public String function() {
    return function;
  }

  /// Returns the name used in error messages.
  public String displayName() {
    return displayName;
  }
}
