package io.elanus.engine.index.vector.dense;

import io.elanus.base.column.Column;
import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.vector.VectorIndex;
import org.jspecify.annotations.Nullable;

/// An index over fixed-width vectors that are scored through [VectorRows].
///
/// Thread-safe.
public interface DenseIndex extends VectorIndex {
  /// Returns the original vectors with their metric and norms.
  VectorRows vectorRows();

  /// Returns bounds for one search, or null if the index has no codes with a known error.
  default @Nullable CodeBounds openCodeBounds() {
    return null;
  }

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
