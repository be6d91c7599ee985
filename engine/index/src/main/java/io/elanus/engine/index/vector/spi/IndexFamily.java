package io.elanus.engine.index.vector.spi;

import io.elanus.base.column.Column;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.BuildParams;
import io.elanus.engine.index.vector.IndexType;
import io.elanus.engine.index.vector.VectorIndex;
import io.elanus.engine.index.vector.VectorMetrics;
import java.util.Map;

/// The service provider interface of vector indexes, comparable to Lucene's `KnnVectorsFormat`. A
/// family serves the [IndexType]s that share one data structure, and supplies their parameters,
/// their builder and their codec.
///
/// Every `type` argument is a type that the registry maps to this family. Unknown parameters are
/// ignored.
///
/// Thread-safe: implementations are stateless.
public interface IndexFamily {
  /// Returns whether `type` can index vectors of `dataType`.
  boolean supports(IndexType type, DataType dataType);

  /// Returns whether `type` supports `metric`, which is valid for the field's data type. By
  /// default, every metric is supported except MHJACCARD and the structure metrics.
  default boolean supportsMetric(IndexType type, MetricType metric) {
    return metric != MetricType.MHJACCARD && !VectorMetrics.isStructure(metric);
  }

  /// Returns whether `type` supports grouping search.
  default boolean supportsGroupBy(IndexType type) {
    return true;
  }

  /// Returns whether the index scores every row, so that building one does not speed up searches.
  default boolean isBruteForce() {
    return false;
  }

  /// Parses build parameters and applies their defaults.
  ///
  /// @throws io.elanus.base.error.DbException PARAMETER_INVALID if a value is malformed or out of
  ///   range
  BuildParams parseBuild(IndexType type, Map<String, String> params);

  /// Validates parameters against the vector dimension and fills in those that derive from it.
  ///
  /// @throws io.elanus.base.error.DbException PARAMETER_INVALID if the parameters do not fit `dim`
  default BuildParams resolve(BuildParams params, int dim) {
    return params;
  }

  /// Returns the effective parameters to persist in the index metadata, so that a later change of
  /// the defaults does not affect existing indexes.
  default Map<String, String> persistedParams(BuildParams params) {
    return Map.of();
  }

  /// Parses the search parameter for `SearchParams.ef`; returns 0 if the family has none.
  default int parseEf(IndexType type, Map<String, String> params) throws InvalidParamException {
    return 0;
  }

  /// Parses the search parameter for `SearchParams.nprobe`; returns 0 if the family has none.
  default int parseNprobe(Map<String, String> params) throws InvalidParamException {
    return 0;
  }

  /// Parses the search parameter for `SearchParams.refineK`; returns 1 if `type` has none.
  default float parseRefineK(IndexType type, Map<String, String> params)
      throws InvalidParamException {
    return 1;
  }

  /// Builds an index, blocking until it is complete.
  ///
  /// @param params the result of [#parseBuild]
  /// @param vectors the vectors to index; dense vectors must not contain nulls
  /// @return an index whose memory belongs to the context's workspace
  VectorIndex build(BuildParams params, MetricType metric, Column vectors, BuildContext context);

  /// Returns the codec for the indexes whose [VectorIndex#type] belongs to this family.
  IndexCodec codec();
}
