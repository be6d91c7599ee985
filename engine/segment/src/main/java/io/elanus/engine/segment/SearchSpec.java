package io.elanus.engine.segment;

import io.elanus.base.column.Column;
import io.elanus.base.error.DbException;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.MetricType;
import io.elanus.engine.expr.eval.ElementFilter;
import io.elanus.engine.index.IndexParams;
import io.elanus.engine.index.vector.IndexType;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.VectorIndex;
import java.util.List;
import java.util.Map;
import java.util.StringJoiner;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// Specifies a vector search that runs on many segments. The client's parameters are parsed once
/// for each index type that the segments have.
///
/// Thread-safe: immutable except for the cache of parsed parameters.
public final class SearchSpec {
  private static final List<String> EFFORT_KEYS =
      List.of("ef", "search_list", "search_list_size", "nprobe", "reorder_k", "refine_k");
  private static final int MAX_NUMBER_LENGTH = 24;

  private final FieldId field;
  private final MetricType metric;
  private final Column queries;
  private final Limits limits;
  private final Map<String, String> params;
  private final DataType elementType;
  private final @Nullable ElementFilter elementFilter;
  private volatile @Nullable Parsed parsed;

  /// The limits of the search.
  ///
  /// @param k the number of hits to retrieve
  /// @param exhaustive whether approximate indexes are bypassed
  /// @param minK see [#minK]
  /// @param effortFactor see [SearchParams#withEffortFactor]
  private record Limits(int k, boolean exhaustive, int minK, float effortFactor) {
    Limits(int k, boolean exhaustive, float effortFactor) {
      this(k, exhaustive, /* minK= */ 0, effortFactor);
    }
  }

  /// A node in the linked list of parameters parsed per index type.
  private record Parsed(IndexType type, SearchParams params, @Nullable Parsed next) {}

  /// Specifies a search for the best `k` hits of each query.
  ///
  /// @param queries one row per query, of the field's type; plain vectors against a field of
  ///   embedding lists request an element-level search
  /// @param params the client's search parameters as JSON values
  public SearchSpec(
      FieldId field, MetricType metric, Column queries, int k, Map<String, String> params) {
    this(
        field,
        metric,
        queries,
        new Limits(k, /* exhaustive= */ false, /* effortFactor= */ 1),
        params,
        DataType.FLOAT_VECTOR,
        null);
  }

  private SearchSpec(
      FieldId field,
      MetricType metric,
      Column queries,
      Limits limits,
      Map<String, String> params,
      DataType elementType,
      @Nullable ElementFilter elementFilter) {
    this.field = field;
    this.metric = metric;
    this.queries = queries;
    this.limits = limits;
    this.params = params;
    this.elementType = elementType;
    this.elementFilter = elementFilter;
  }

  /// Returns a copy that retrieves `newK` hits.
  public SearchSpec withK(int newK) {
    return new SearchSpec(
        field,
        metric,
        queries,
        new Limits(newK, limits.exhaustive, limits.effortFactor),
        params,
        elementType,
        elementFilter);
  }

  /// Returns a copy of an exhaustive search for one query that retrieves `maxK` hits, or only
  /// `minK` if the codes of an index make that much cheaper. [io.elanus.engine.index.vector.TopK#k]
  /// of the result tells which.
  ///
  /// @param minK 0 to leave the codes unused
  public SearchSpec withKBetween(int minK, int maxK) {
    Limits window = new Limits(maxK, limits.exhaustive, minK, limits.effortFactor);
    return new SearchSpec(field, metric, queries, window, params, elementType, elementFilter);
  }

  /// Returns the lower limit of [#withKBetween], or 0 if there is none.
  public int minK() {
    return limits.minK;
  }

  /// Returns a copy whose effort is [corrected][SearchParams#withEffortFactor] by `factor`.
  public SearchSpec withEffortFactor(float factor) {
    Limits corrected = new Limits(limits.k, limits.exhaustive, limits.minK, factor);
    return new SearchSpec(field, metric, queries, corrected, params, elementType, elementFilter);
  }

  /// Returns a copy that bypasses approximate indexes and computes reproducible scores.
  public SearchSpec exhaustive() {
    Limits exact = new Limits(limits.k, /* exhaustive= */ true, limits.effortFactor);
    return new SearchSpec(field, metric, queries, exact, params, elementType, elementFilter);
  }

  /// Returns a copy of a range search whose range continues to the worst score.
  public SearchSpec withoutRadius() {
    Map<String, String> widened = new TreeMap<>(params);
    widened.put("radius", metric.isLargerBetter() ? "-Infinity" : "Infinity");
    return new SearchSpec(field, metric, queries, limits, widened, elementType, elementFilter);
  }

  public boolean isExhaustive() {
    return limits.exhaustive;
  }

  /// Returns the structure of `index` that serves this search. Fails as [#paramsFor] does.
  public VectorIndex searcher(VectorIndex index) {
    if (limits.exhaustive) {
      return index.exhaustive();
    }
    VectorIndex literal = index.literal();
    return literal == null || paramsFor(index.type()).hasTarget() ? index : literal;
  }

  /// Returns a copy restricted by the `element_filter` of `filter`, if it has one.
  public SearchSpec withElementFilter(@Nullable SegmentFilter filter) {
    return filter == null || filter.elementFilter() == null
        ? this
        : new SearchSpec(
            field, metric, queries, limits, params, elementType, filter.elementFilter());
  }

  /// Returns a copy that takes the element type of an embedding list field from `schema`. The
  /// default is FLOAT_VECTOR.
  public SearchSpec withSchema(CollectionSchema schema) {
    FieldSchema searched = schema.field(field);
    return searched == null || searched.type() != DataType.ARRAY_OF_VECTOR
        ? this
        : new SearchSpec(
            field, metric, queries, limits, params, searched.arrayElement(), elementFilter);
  }

  /// Returns the vector type of the field's embedding lists.
  public DataType elementType() {
    return elementType;
  }

  @Nullable ElementFilter elementFilter() {
    return elementFilter;
  }

  /// Returns whether the hits are individual elements of embedding lists.
  public boolean isElementLevel(DataType fieldType) {
    return fieldType == DataType.ARRAY_OF_VECTOR && queries.type() != fieldType;
  }

  public FieldId field() {
    return field;
  }

  public MetricType metric() {
    return metric;
  }

  public Column queries() {
    return queries;
  }

  /// Checks the queries against the searched vectors.
  ///
  /// @throws DbException PARAMETER_INVALID if the type or the dimension differs
  public void checkQueries(DataType type, int dim) {
    if (queries.type() != type) {
      throw DbException.invalid("vector type mismatch", type, queries.type());
    }
    if (queries.dim() != dim) {
      throw DbException.invalid("vector dimension mismatch", dim, queries.dim());
    }
  }

  public int k() {
    return limits.k;
  }

  /// Returns the number of queries.
  public int nq() {
    return queries.rows();
  }

  /// Describes the parameters with which the client has tuned the index, such as `ef=10`.
  public String describeRequestedEffort() {
    StringJoiner text = new StringJoiner(", ").setEmptyValue("default");
    for (String key : EFFORT_KEYS) {
      String value = params.get(key);
      // The index ignores the parameters of other types, so these can have any length.
      if (value != null && value.length() <= MAX_NUMBER_LENGTH) {
        text.add(key + "=" + value);
      }
    }
    return text.toString();
  }

  /// Returns the parameters for an index of `type`. Fails as [IndexParams#parseSearch] does.
  public SearchParams paramsFor(IndexType type) {
    for (Parsed entry = parsed; entry != null; entry = entry.next) {
      if (entry.type == type) {
        return entry.params;
      }
    }
    SearchParams params =
        IndexParams.parseSearch(type, metric, this.params).withEffortFactor(limits.effortFactor);
    if (limits.exhaustive) {
      params = params.withReproducibleScores();
    }
    parsed = new Parsed(type, params, parsed);
    return params;
  }
}
