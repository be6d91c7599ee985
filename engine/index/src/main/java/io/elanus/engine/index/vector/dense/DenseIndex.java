package io.elanus.engine.index.vector.dense;

import io.elanus.base.column.Column;
import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.vector.VectorIndex;

/// An index over fixed-width vectors that are scored through [VectorRows].
///
/// Thread-safe.
public interface DenseIndex extends VectorIndex {
  /// Returns the original vectors with their metric and norms.
  VectorRows vectorRows();

  @Override
  default MetricType metric() {
    return vectorRows().metric();
  }

  @Override
  default int dim() {
    return vectorRows().dim();
  }

  @Override
  default int rows() {
    return vectorRows().count();
  }

  @Override
  default Column vectors() {
    return vectorRows().column();
  }
}
