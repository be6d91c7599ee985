package io.elanus.engine.expr.index;

import java.util.List;

/// The rows of a sealed column by their keys, and what the keys are made of. Immutable.
///
/// @param path where in a JSON column the values lie; empty for the column itself
/// @param detail of values, 1 when they are elements of arrays; of grams, their characters; of
///   JSON, which types of values are there, a bit each; of cells, the finest level
/// @param extent of shapes, the smallest and largest x and y that are divided into cells; else
///   empty
public record ScalarIndex(
    Kind kind, List<String> path, int detail, List<Double> extent, ValueIndex values) {
  public ScalarIndex {
    path = List.copyOf(path);
    extent = List.copyOf(extent);
  }

  /// What a key is.
  public enum Kind {
    /// A value of the column, or an element of its arrays.
    VALUES(1),
    /// Some characters in a row of a text.
    GRAMS(2),
    /// A value at the path of a JSON document.
    JSON(3),
    /// A cell of the plane that a shape touches.
    CELLS(4);

    final int code;

    Kind(int code) {
      this.code = code;
    }
  }

  /// An index of a column's own values.
  public static ScalarIndex ofValues(ValueIndex values) {
    return new ScalarIndex(Kind.VALUES, List.of(), 0, List.of(), values);
  }

  /// Whether a row has one key at most.
  public boolean isSingleValued() {
    return kind == Kind.VALUES && detail == 0;
  }

  /// Memory held, most of it mapped.
  public long sizeBytes() {
    return values.sizeBytes();
  }
}
