package io.elanus.base.schema;

import java.util.Map;

/// The keys of the index parameters that several modules read. The parameters of a single index
/// type, such as HNSW's `M`, are declared with that type.
public final class IndexParamKeys {
  /// The name of the index type, for example `HNSW`.
  public static final String INDEX_TYPE = "index_type";

  /// The name of a vector index's [MetricType]. Also a search parameter.
  public static final String METRIC_TYPE = "metric_type";

  /// The indexed path within a JSON field. Also a parameter of grouping searches.
  public static final String JSON_PATH = "json_path";

  /// The type as which the values at [#JSON_PATH] are indexed.
  public static final String JSON_CAST_TYPE = "json_cast_type";

  /// The conversion of the values at [#JSON_PATH]. Validation admits only `STRING_TO_DOUBLE`.
  public static final String JSON_CAST_FUNCTION = "json_cast_function";

  /// Milvus's offset cache switch. Only valid on `BITMAP` indexes.
  public static final String OFFSET_CACHE = "indexoffsetcache.enabled";

  /// The value of [#INDEX_TYPE] that lets the server choose the structure.
  public static final String AUTOINDEX = "AUTOINDEX";

  private IndexParamKeys() {}

  /// Returns [#INDEX_TYPE] without normalizing its case, or an empty string if it is not set.
  public static String indexType(Map<String, String> params) {
    return params.getOrDefault(INDEX_TYPE, "");
  }

  /// Parses [#METRIC_TYPE].
  ///
  /// @throws io.elanus.base.error.DbException `PARAMETER_INVALID` if it is missing or unknown
  public static MetricType metricType(Map<String, String> params) {
    return MetricType.ofName(params.getOrDefault(METRIC_TYPE, ""));
  }
}
