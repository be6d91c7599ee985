package io.elanus.engine.index;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.IndexParamKeys;
import io.elanus.base.schema.MetricType;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.engine.index.vector.BuildParams;
import io.elanus.engine.index.vector.IndexType;
import io.elanus.engine.index.vector.MinHashParams;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.SparseParams;
import io.elanus.engine.index.vector.VectorMetrics;
import io.elanus.engine.index.vector.minhash.MinHashFamily;
import io.elanus.engine.index.vector.sparse.SparseFamily;
import io.elanus.engine.index.vector.spi.IndexFamily;
import io.elanus.engine.index.vector.spi.IndexParamParser;
import io.elanus.engine.index.vector.spi.InvalidParamException;
import java.util.Locale;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Validates and parses the build and search parameters of vector indexes, with the error codes and
/// messages of Milvus. This class applies the rules that all types share and delegates the rest to
/// each [IndexFamily]. Unknown keys are ignored.
///
/// The parameters are listed in docs/reference/indexes.md.
public final class IndexParams {
  private IndexParams() {}

  /// Checks that an index can be built on a field.
  ///
  /// @param dim the vector dimension; ignored for sparse vectors
  /// @param params the build parameters as plain strings, including `metric_type`
  /// @throws DbException PARAMETER_INVALID if the data type or metric is unsupported, the metric is
  ///   missing, or a parameter is malformed or out of range
  public static void validateBuild(
      IndexType type, DataType dataType, int dim, Map<String, String> params) {
    IndexFamily family = IndexFamilies.of(type);
    if (!family.supports(type, dataType)) {
      throw DbException.invalid(
          "data type " + dataType.wireName() + " can't build with this index " + type);
    }
    checkMetric(type, dataType, params.get(IndexParamKeys.METRIC_TYPE));
    if (dim < 1 && dataType != DataType.SPARSE_FLOAT_VECTOR) {
      throw DbException.invalid(
          "failed to check vector dimension, should be larger than 0 and smaller than math.MaxInt");
    }
    family.resolve(family.parseBuild(type, params), dim);
  }

  private static void checkMetric(IndexType type, DataType dataType, @Nullable String name) {
    if (name == null || name.isEmpty()) {
      throw DbException.invalid(
          "metric type not set for vector index", "valid index params", "invalid index params");
    }
    String error = VectorMetrics.validationError(dataType, name);
    if (error != null) {
      throw DbException.invalid(error);
    }
    MetricType metric = MetricType.valueOf(name.toUpperCase(Locale.ROOT));
    if (!IndexFamilies.of(type).supportsMetric(type, metric)) {
      // Only binary metrics depend on the index type. Like Milvus, suggest the other group.
      boolean isBitDistance = metric == MetricType.HAMMING || metric == MetricType.JACCARD;
      throw DbException.invalid(
          "metric type "
              + name
              + " not found or not supported, supported: "
              + (isBitDistance ? "[MHJACCARD]" : "[HAMMING JACCARD]"));
    }
  }

  /// Parses build parameters and applies their defaults.
  ///
  /// @throws DbException PARAMETER_INVALID if a parameter is malformed or out of range
  public static BuildParams parseBuild(IndexType type, Map<String, String> params) {
    return IndexFamilies.of(type).parseBuild(type, params);
  }

  /// Adds the effective build parameters to `params`, to be persisted in the index metadata.
  public static void fillDefaults(IndexType type, Map<String, String> params) {
    IndexFamily family = IndexFamilies.of(type);
    params.putAll(family.persistedParams(family.parseBuild(type, params)));
    // These parameters belong to the metric, so they also apply to AUTOINDEX.
    switch (params.getOrDefault(IndexParamKeys.METRIC_TYPE, "")) {
      case "BM25" -> SparseFamily.fillBm25Defaults(params);
      case "MHJACCARD" -> MinHashFamily.fillDefaults(params);
      default -> {}
    }
  }

  /// Parses search parameters.
  ///
  /// @throws DbException UNEXPECTED if a parameter is invalid, or SEGCORE if the range is
  public static SearchParams parseSearch(
      IndexType type, MetricType metric, Map<String, String> params) {
    try {
      IndexFamily family = IndexFamilies.of(type);
      int ef = family.parseEf(type, params);
      int nprobe = family.parseNprobe(params);
      if (metric == MetricType.MHJACCARD) {
        return MinHashFamily.parseSearch(params);
      }
      float radius = IndexParamParser.searchFloat(params, "radius");
      float rangeFilter = IndexParamParser.searchFloat(params, "range_filter");
      checkRange(metric, radius, rangeFilter);
      float refineK = family.parseRefineK(type, params);
      // For MAX_SIM, this component carries retrieval_ann_ratio instead of refine_k.
      if (metric.isMaxSim()) {
        refineK = parseRetrievalRatio(params);
      }
      SparseParams sparse = SparseFamily.parseSearch(metric, params);
      return new SearchParams(
              ef, nprobe, radius, rangeFilter, refineK, sparse, MinHashParams.DEFAULT)
          .withEffort(parseEffort(params));
    } catch (InvalidParamException e) {
      throw e.toSearchError();
    }
  }

  /// Returns the [SearchParams#effort] for the recall target, which the proxy has validated.
  private static float parseEffort(Map<String, String> params) throws InvalidParamException {
    float recall = IndexParamParser.searchFloat(params, PropertyKeys.SEARCH_RECALL);
    return recall > 0
        ? SearchParams.DEFAULT_MISS_RATE / Math.max(0, 1 - recall)
        : SearchParams.LITERAL;
  }

  /// Returns the multiple of `k` neighbors to retrieve per vector of a MAX_SIM query, or 0 if it is
  /// not set.
  private static float parseRetrievalRatio(Map<String, String> params)
      throws InvalidParamException {
    String key = "retrieval_ann_ratio";
    float ratio = IndexParamParser.searchFloat(params, key);
    if (ratio < 0.01f || ratio > 100) {
      throw IndexParamParser.outOfRange(params, key, "[0.010000, 100.000000]");
    }
    return Float.isNaN(ratio) ? 0 : ratio;
  }

  private static void checkRange(MetricType metric, float radius, float rangeFilter) {
    if (Float.isNaN(rangeFilter)) {
      return;
    }
    if (Float.isNaN(radius)) {
      throw rangeError("range_filter needs a radius");
    }
    boolean larger = metric.isLargerBetter();
    if (larger ? rangeFilter <= radius : rangeFilter >= radius) {
      String relation = larger ? "greater" : "less";
      throw rangeError(
          String.format(
              Locale.ROOT,
              "metric type (%s), range_filter(%f) must be %s than radius(%f)",
              metric,
              rangeFilter,
              relation,
              radius));
    }
  }

  private static DbException rangeError(String message) {
    return DbException.withExactMessage(ErrorCode.SEGCORE, message).asInput();
  }
}
