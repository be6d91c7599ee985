package io.elanus.role.proxy.api;

import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.schema.DataType;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// A vector search. `params` are the key-value pairs of `search_params` (`anns_field`, `topk`,
/// `params` JSON, `metric_type`, `offset`, iterator keys ...), unchecked. With `keys` the vectors
/// stored under them are the queries. `highlighter` holds the parameters of a lexical one, null for
/// none; `buckets` say how hits are summed up, null to answer them.
///
/// Immutable.
public record SearchRequest(
    ReadTarget target,
    Queries queries,
    Map<String, String> params,
    Consistency consistency,
    FunctionScore functionScore,
    @Nullable PrimaryKeys keys,
    @Nullable Map<String, String> highlighter,
    @Nullable BucketRequest buckets) {

  /// A search by vectors whose hits keep their scores.
  public SearchRequest(
      ReadTarget target, Queries queries, Map<String, String> params, Consistency consistency) {
    this(target, queries, params, consistency, FunctionScore.NONE, null, null, null);
  }

  /// The same search by vectors.
  public SearchRequest withQueries(Queries newQueries) {
    return new SearchRequest(
        target, newQueries, params, consistency, functionScore, null, highlighter, buckets);
  }

  /// The query vectors: `type` as the placeholder says (FLOAT_VECTOR, VARCHAR for texts ...), one
  /// blob a query; `elementType` is the vectors' type when it is ARRAY_OF_VECTOR. `declaredCount`
  /// is the request's `nq`, 0 when it said none.
  public record Queries(
      DataType type, @Nullable DataType elementType, List<byte[]> values, long declaredCount) {
    /// Queries that are no lists.
    public Queries(DataType type, List<byte[]> values, long declaredCount) {
      this(type, null, values, declaredCount);
    }

    /// For searches by keys.
    public static final Queries NONE = new Queries(DataType.FLOAT_VECTOR, List.of(), 0);
  }
}
