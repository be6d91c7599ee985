package io.elanus.role.proxy.api;

import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.schema.DataType;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// A vector or full-text search.
///
/// @param params the unvalidated `search_params`, such as `anns_field`, `topk`, `offset`,
///   `metric_type` and the JSON object `params`
/// @param keys primary keys whose stored vectors replace `queries`, or null
/// @param highlighter the parameters of a lexical highlighter, or null for none
/// @param buckets a search aggregation, or null to return hits
public record SearchRequest(
    ReadTarget target,
    Queries queries,
    Map<String, String> params,
    Consistency consistency,
    FunctionScore functionScore,
    @Nullable PrimaryKeys keys,
    @Nullable Map<String, String> highlighter,
    @Nullable BucketRequest buckets) {

  /// Creates a plain search without reranking, highlighting or aggregation.
  public SearchRequest(
      ReadTarget target, Queries queries, Map<String, String> params, Consistency consistency) {
    this(
        target,
        queries,
        params,
        consistency,
        FunctionScore.NONE,
        /* keys= */ null,
        /* highlighter= */ null,
        /* buckets= */ null);
  }

  /// Returns a copy that searches with `newQueries` and has no primary keys.
  public SearchRequest withQueries(Queries newQueries) {
    return new SearchRequest(
        target,
        newQueries,
        params,
        consistency,
        functionScore,
        /* keys= */ null,
        highlighter,
        buckets);
  }

  /// The queries of a search, corresponding to Milvus's placeholder group.
  ///
  /// @param type a vector type, or VARCHAR for query strings
  /// @param elementType the vector type of an ARRAY_OF_VECTOR query; null to assume that of the
  ///   field
  /// @param values one vector, embedding list or UTF-8 string per query. A dense vector is its
  ///   little-endian elements, a sparse vector its uint32 index and float32 value pairs, and an
  ///   embedding list its concatenated vectors.
  /// @param declaredCount the `nq` of the request, or 0 if it is not set
  public record Queries(
      DataType type, @Nullable DataType elementType, List<byte[]> values, long declaredCount) {
    /// Creates queries without an element type.
    public Queries(DataType type, List<byte[]> values, long declaredCount) {
      this(type, /* elementType= */ null, values, declaredCount);
    }

    /// The placeholder for a search by primary keys.
    public static final Queries NONE =
        new Queries(DataType.FLOAT_VECTOR, List.of(), /* declaredCount= */ 0);
  }
}
