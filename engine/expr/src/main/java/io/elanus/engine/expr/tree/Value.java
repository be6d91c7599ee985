package io.elanus.engine.expr.tree;

import java.util.List;

/// A constant in a filter: a literal or the value of a template variable.
///
/// Immutable.
public sealed interface Value {
  record Bool(boolean value) implements Value {}

  record Int(long value) implements Value {}

  record Real(double value) implements Value {}

  record Text(String value) implements Value {}

  /// A list whose elements may have different types and may be lists themselves.
  record ListOf(List<Value> elements) implements Value {
    public ListOf {
      elements = List.copyOf(elements);
    }
  }

  static Value of(boolean value) {
    return new Bool(value);
  }

  static Value of(long value) {
    return new Int(value);
  }

  static Value of(double value) {
    return new Real(value);
  }

  static Value of(String value) {
    return new Text(value);
  }

  static Value of(List<Value> elements) {
    return new ListOf(elements);
  }

  /// Returns whether this is an integer or a floating-point number.
  default boolean isNumber() {
    return this instanceof Int || this instanceof Real;
  }

  /// Returns the number as a double, or 0 if this is not a number.
  default double asDouble() {
    return switch (this) {
      case Int(long v) -> v;
      case Real(double v) -> v;
      case Bool _, Text _, ListOf _ -> 0;
    };
  }

  /// Formats the value as Milvus does in error messages, for example `int64_val:7`.
  default String display() {
    return switch (this) {
      case Bool(boolean v) -> "bool_val:" + v;
      case Int(long v) -> "int64_val:" + v;
      case Real(double v) -> "float_val:" + number(v);
      case Text(String v) -> "string_val:\"" + v + "\"";
      case ListOf(List<Value> elements) -> {
        StringBuilder text = new StringBuilder("array_val:{");
        for (int i = 0; i < elements.size(); i++) {
          text.append(i == 0 ? "array:{" : " array:{")
              .append(elements.get(i).display())
              .append('}');
        }
        yield text.append('}').toString();
      }
    };
  }

  private static String number(double v) {
    return v == Math.rint(v) && Math.abs(v) < 1e15 ? Long.toString((long) v) : Double.toString(v);
  }
}
