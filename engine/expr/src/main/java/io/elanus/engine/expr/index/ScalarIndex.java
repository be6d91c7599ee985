package io.elanus.engine.expr.index;

import java.util.List;

/// An inverted index over a sealed column, with the metadata needed to interpret its keys.
///
/// @param path the indexed path of a JSON column; empty for the column itself
/// @param detail for `VALUES`, 1 if keys are array elements and otherwise 0; for `GRAMS`, the gram
///   length; for `JSON`, the flags of the indexed types; for `CELLS`, the finest grid level
/// @param extent for `CELLS`, the grid's minimum x, maximum x, minimum y and maximum y; otherwise
///   empty
public record ScalarIndex(
    Kind kind, List<String> path, int detail, List<Double> extent, ValueIndex values) {
  public ScalarIndex {
    path = List.copyOf(path);
    extent = List.copyOf(extent);
  }

  /// The encoding of the keys. The codes are stored in index files.
  public enum Kind {
    /// Column values or array elements.
    VALUES(1),
    /// The n-grams of a string; see [NGrams].
    GRAMS(2),
    /// Typed values at or below a JSON path.
    JSON(3),
    /// The grid cells of a geometry; see [SpatialGrid].
    CELLS(4);

    final int code;

    Kind(int code) {
      this.code = code;
    }
  }

  /// Returns an index whose keys are the values of a non-array column.
  public static ScalarIndex ofValues(ValueIndex values) {
    return new ScalarIndex(Kind.VALUES, List.of(), /* detail= */ 0, List.of(), values);
  }

  /// Returns whether the keys are the values of the column, or those at `jsonPath`.
  public boolean hasValuesAt(List<String> jsonPath) {
    return kind == Kind.VALUES || (kind == Kind.JSON && path.equals(jsonPath));
  }

  /// Returns whether each row has at most one key.
  public boolean isSingleValued() {
    return kind == Kind.VALUES && detail == 0;
  }

  /// Returns the size of the index data, which is usually memory-mapped.
  public long sizeBytes() {
    return values.sizeBytes();
  }
}
