package io.elanus.engine.expr.tree;

/// The binary arithmetic and bitwise operators. Bitwise operators require integers.
public enum ArithOp {
  ADD("+", "add"),
  SUB("-", "subtract"),
  MUL("*", "multiply"),
  DIV("/", "divide"),
  MOD("%", "modulo"),
  BIT_AND("&", "bitand"),
  BIT_OR("|", "bitor"),
  BIT_XOR("^", "bitxor");

  private final String symbol;
  private final String displayName;

  ArithOp(String symbol, String displayName) {
    this.symbol = symbol;
    this.displayName = displayName;
  }

  public String symbol() {
    return symbol;
  }

  /// Returns whether this is `&`, `|` or `^`.
  public boolean isBitwise() {
    return this == BIT_AND || this == BIT_OR || this == BIT_XOR;
  }

  /// Returns the name used in error messages.
  public String displayName() {
    return displayName;
  }
}
