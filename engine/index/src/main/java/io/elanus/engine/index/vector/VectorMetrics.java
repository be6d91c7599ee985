package io.elanus.engine.index.vector;

import io.elanus.base.schema.DataType;
import io.elanus.base.schema.MetricType;
import org.jspecify.annotations.Nullable;

/// Defines which metrics apply to which vector types, independently of the index type. The error
/// messages use Milvus's wording.
public final class VectorMetrics {
  private VectorMetrics() {}

  /// Returns whether vectors of `dataType` can be compared with `metric`.
  public static boolean supports(DataType dataType, MetricType metric) {
    return switch (dataType) {
      case FLOAT_VECTOR, FLOAT16_VECTOR, BFLOAT16_VECTOR, INT8_VECTOR ->
          metric == MetricType.L2 || metric == MetricType.IP || metric == MetricType.COSINE;
      case BINARY_VECTOR ->
          metric == MetricType.HAMMING
              || metric == MetricType.JACCARD
              || metric == MetricType.SUBSTRUCTURE
              || metric == MetricType.SUPERSTRUCTURE
              || metric == MetricType.MHJACCARD;
      case SPARSE_FLOAT_VECTOR -> metric == MetricType.IP || metric == MetricType.BM25;
      default -> false;
    };
  }

  /// Returns the client-visible error message if the named metric does not apply to `dataType`,
  /// otherwise null. The name is case-insensitive.
  public static @Nullable String validationError(DataType dataType, String name) {
    for (MetricType metric : MetricType.values()) {
      if (metric.name().equalsIgnoreCase(name) && supports(dataType, metric)) {
        return null;
      }
    }
    return switch (dataType) {
      case SPARSE_FLOAT_VECTOR -> "only IP&BM25 is the supported metric type for sparse index";
      case BINARY_VECTOR -> "binary vector index does not support metric type: " + name;
      case INT8_VECTOR -> "int vector index does not support metric type: " + name;
      default -> "float vector index does not support metric type: " + name;
    };
  }

  /// Returns whether `metric` is SUBSTRUCTURE or SUPERSTRUCTURE, which are predicates rather than
  /// distances and therefore cannot guide an approximate search.
  public static boolean isStructure(MetricType metric) {
    return metric == MetricType.SUBSTRUCTURE || metric == MetricType.SUPERSTRUCTURE;
  }
}
