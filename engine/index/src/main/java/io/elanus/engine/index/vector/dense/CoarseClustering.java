package io.elanus.engine.index.vector.dense;

/// Partitions rows into lists around centroids, so that a quantizer can encode residuals. A
/// *position* is an index into the concatenation of all lists.
///
/// Immutable.
public interface CoarseClustering {
  /// Returns the number of lists.
  int listCount();

  /// Returns the first position of a list, or the number of rows if `list` equals [#listCount].
  int start(int list);

  /// Returns the row at a position.
  int rowIdAt(int position);

  /// Returns the native address of a list's centroid.
  long centroidAddress(int list);
}
