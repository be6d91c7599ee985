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
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// A vector search: the best `k` rows for each row of `queries`, a column of the field's type. With
/// queries of the type of a list's elements, the best elements.
///
/// `params` are the user's; each kind of index reads what it knows and checks it, once a search.
///
/// Thread-safe: immutable, parsed parameters are cached.
public final class SearchSpec {
  private final FieldId field;
  private final MetricType metric;
  private final Column queries;
  private final Limits limits;
  private final Map<String, String> params;
  private final DataType elementType;
  private final @Nullable ElementFilter elementFilter;
  private volatile @Nullable Parsed parsed;

  /// How many hits are looked for, how many the user asked for, and the least `ef` that is no
  /// mistake; `exhaustive` if no row may be missed.
  private record Limits(int k, int requestedK, int minEf, boolean exhaustive) {}

  /// Parameters as one type reads them, and those of other types.
  private record Parsed(IndexType type, SearchParams params, @Nullable Parsed next) {}

  public SearchSpec(
      FieldId field, MetricType metric, Column queries, int k, Map<String, String> params) {
    this(field, metric, queries, new Limits(k, k, k, false), params, DataType.FLOAT_VECTOR, null);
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

  /// The same search for more hits than its user asked for, by whose `k` parameters are checked.
  public SearchSpec withK(int newK) {
    return new SearchSpec(
        field,
        metric,
        queries,
        new Limits(newK, limits.requestedK, limits.minEf, limits.exhaustive),
        params,
        elementType,
        elementFilter);
  }

  /// The same search with `k` as a number of groups. These are looked for until there are enough,
  /// so an `ef` below `k` is no mistake.
  public SearchSpec forGrouping() {
    return new SearchSpec(
        field,
        metric,
        queries,
        new Limits(limits.k, limits.requestedK, 1, limits.exhaustive),
        params,
        elementType,
        elementFilter);
  }

  /// Returns this search with exact results and reproducible scores, whatever index a segment has.
  public SearchSpec exhaustive() {
    Limits exact = new Limits(limits.k, limits.requestedK, limits.minEf, true);
    return new SearchSpec(field, metric, queries, exact, params, elementType, elementFilter);
  }

  public boolean isExhaustive() {
    return limits.exhaustive;
  }

  /// Returns the index to search in place of a segment's own.
  public VectorIndex searcher(VectorIndex index) {
    return limits.exhaustive ? index.exhaustive() : index;
  }

  /// The same among the elements that pass the filter's test of them, if it has one.
  public SearchSpec withElementFilter(@Nullable SegmentFilter filter) {
    return filter == null || filter.elementFilter() == null
        ? this
        : new SearchSpec(
            field, metric, queries, limits, params, elementType, filter.elementFilter());
  }

  /// The same in a collection: there a field of lists has vectors of another type than float32.
  public SearchSpec withSchema(CollectionSchema schema) {
    FieldSchema searched = schema.field(field);
    return searched == null || searched.type() != DataType.ARRAY_OF_VECTOR
        ? this
        : new SearchSpec(
            field, metric, queries, limits, params, searched.arrayElement(), elementFilter);
  }

  /// The type of the vectors in lists.
  public DataType elementType() {
    return elementType;
  }

  @Nullable ElementFilter elementFilter() {
    return elementFilter;
  }

  /// Whether the search finds single elements of a field of lists.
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

  /// Refuses queries that are not of a field's type and dimension.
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

  public int nq() {
    return queries.rows();
  }

  /// The parameters as an index of this type reads them; errors as in
  /// [io.elanus.engine.index.IndexParams#parseSearch].
  public SearchParams paramsFor(IndexType type) {
    for (Parsed entry = parsed; entry != null; entry = entry.next) {
      if (entry.type == type) {
        return entry.params;
      }
    }
    SearchParams params =
        IndexParams.parseSearch(type, metric, limits.requestedK, limits.minEf, this.params);
    if (params.ef() > 0 && params.ef() < limits.k) {
      params = params.withEf(limits.k);
    }
    if (limits.exhaustive) {
      params = params.withReproducibleScores();
    }
    parsed = new Parsed(type, params, parsed);
    return params;
  }
}
