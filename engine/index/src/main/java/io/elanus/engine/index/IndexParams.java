package io.elanus.engine.index;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.IndexParamKeys;
import io.elanus.base.schema.MetricType;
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

/// Checks and reads users' index and search parameters (index contract, section 2). Keys that an
/// index doesn't know are ignored.
///
/// Build values are texts as the wire carries them (`16`). Search values are JSON texts: `32`,
/// `"32"`, `32.0`, `true`, `null`, `[32]`; a quoted integer counts as integer.
///
/// Thread-safe: stateless.
public final class IndexParams {

  private IndexParams() {}

  /// Code 1100 when a parameter is of the wrong type or out of range, when the metric is missing or
  /// doesn't fit, or when the type can't carry vectors of this data type.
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

  /// The build parameters with their defaults; errors as in [#validateBuild].
  public static BuildParams parseBuild(IndexType type, Map<String, String> params) {
    return IndexFamilies.of(type).parseBuild(type, params);
  }

  /// Adds the effective build parameters to `params`, to be persisted in the index metadata.
  public static void fillDefaults(IndexType type, Map<String, String> params) {
    IndexFamily family = IndexFamilies.of(type);
    params.putAll(family.persistedParams(family.parseBuild(type, params)));
    // These parameters belong to the metric, so they also apply to AUTOINDEX.
    switch (params.getOrDefault("metric_type", "")) {
      case "BM25" -> SparseFamily.fillBm25Defaults(params);
      case "MHJACCARD" -> MinHashFamily.fillDefaults(params);
      default -> {}
    }
  }

  /// Search parameters of an index of this type for `k` hits. Knows `ef` (HNSW), `nprobe`
  /// (IVF_FLAT), `drop_ratio_search` (sparse), `mh_search_with_jaccard` (MinHash signatures),
  /// `radius` and `range_filter` (all others), for lists of vectors `retrieval_ann_ratio`, for BM25
  /// the `bm25_k1`, `bm25_b` and `bm25_avgdl` that the server adds, and for signatures its
  /// `mh_lsh_band` and `mh_element_bit_width`.
  ///
  /// Code 65535, blamed on the caller, for a wrong type or range and for `ef < k`; code 2000 for
  /// range bounds in the wrong order or a `range_filter` alone.
  public static SearchParams parseSearch(
      IndexType type, MetricType metric, int k, Map<String, String> params) {
    return parseSearch(type, metric, k, k, params);
  }

  /// The same, but with `minEf` as the least `ef` that is taken.
  public static SearchParams parseSearch(
      IndexType type, MetricType metric, int k, int minEf, Map<String, String> params) {
    try {
      IndexFamily family = IndexFamilies.of(type);
      int ef = family.parseEf(type, k, minEf, params);
      int nprobe = family.parseNprobe(params);
      if (metric == MetricType.MHJACCARD) {
        return MinHashFamily.parseSearch(params);
      }
      float radius = IndexParamParser.searchFloat(params, "radius");
      float rangeFilter = IndexParamParser.searchFloat(params, "range_filter");
      checkRange(metric, radius, rangeFilter);
      float refineK = family.parseRefineK(type, k, minEf, params);
      if (metric.isMaxSim()) {
        refineK = parseRetrievalRatio(params);
      }
      SparseParams sparse = SparseFamily.parseSearch(metric, params);
      return new SearchParams(
          ef, nprobe, radius, rangeFilter, refineK, sparse, MinHashParams.DEFAULT);
    } catch (InvalidParamException e) {
      throw e.toSearchError();
    }
  }

  /// How many times `k` vectors near to one of a list's are looked at; 0 when it isn't said.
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
    return DbException.verbatim(ErrorCode.SEGCORE, message).asInput();
  }
}
