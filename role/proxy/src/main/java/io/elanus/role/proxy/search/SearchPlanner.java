package io.elanus.role.proxy.search;

import io.elanus.base.column.Column;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.PartitionId;
import io.elanus.base.memory.SharedCache;
import io.elanus.base.random.Rng;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.IndexParamKeys;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.base.schema.StructSchema;
import io.elanus.engine.expr.tree.Expr;
import io.elanus.engine.expr.tree.ExprAnalysis;
import io.elanus.engine.text.function.Bm25Function;
import io.elanus.engine.text.function.TextFunction;
import io.elanus.engine.text.fuzzy.Tolerance;
import io.elanus.role.proxy.api.ReadTarget;
import io.elanus.role.proxy.api.SearchRequest;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.context.ProxyConfig;
import io.elanus.role.proxy.plan.FilterPlan;
import io.elanus.role.proxy.plan.OutputPlan;
import io.elanus.role.proxy.read.AsOf;
import io.elanus.role.proxy.read.ReadScopes;
import io.elanus.role.proxy.read.RequestFilters;
import io.elanus.role.proxy.read.TimestampOptions;
import io.elanus.role.proxy.rerank.BoostParser;
import io.elanus.role.proxy.validation.ReadLimits;
import io.elanus.role.proxy.validation.RequestParams;
import io.elanus.role.proxy.validation.UnsupportedOptionValidator;
import io.elanus.wire.meta.History;
import io.elanus.wire.service.ReadRequest;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// Validates search requests and turns them into [SearchPlan]s.
///
/// Thread-safe.
public final class SearchPlanner {
  private static final Set<String> KNOWN_HINTS = Set.of("iterative_filter", "disable");

  private static final List<String> RANGE_BOUNDS = List.of("radius", "range_filter");

  private final ProxyConfig config;
  private final SearchParamsCache paramsCache;
  private final Rng rng;

  public SearchPlanner(ProxyConfig config, Rng rng, SharedCache cache) {
    this.paramsCache = new SearchParamsCache(cache);
    this.config = config;

    this.rng = rng;
  }

  /// Plans a search that is not part of a hybrid search.
  SearchPlan plan(CachedCollection collection, SearchRequest request) {
    GroupPlan grouping =
        GroupPlan.parse(request.params(), collection.schema(), config.requests().maxGroupSize());
    return plan(collection, request, /* hybridDepth= */ 0, grouping);
  }

  /// Plans a search with the given grouping. On a struct array, plain query vectors search its
  /// elements (*element-level*), and embedding lists search whole rows.
  ///
  /// @param hybridDepth the limit plus offset of the enclosing hybrid search, which is the default
  ///   top-k; 0 if there is none
  SearchPlan plan(
      CachedCollection collection,
      SearchRequest request,
      long hybridDepth,
      @Nullable GroupPlan grouping) {
    Map<String, String> params = request.params();
    UnsupportedOptionValidator.checkSearch(params);
    TimestampOptions _ = TimestampOptions.of(collection, params); // Fails before shards are read.
    ReadLimits limits = config.limits(collection);
    List<PartitionId> partitions = ReadScopes.resolvePartitions(collection, request.target());
    ReadScopes.checkCollectionId(collection, params);
    int queryCount = request.queries().values().size();
    limits.checkNq(
        request.queries().declaredCount() == 0 ? queryCount : request.queries().declaredCount());
    boolean iterating = RequestParams.getBoolean(params, "iterator");
    SearchPlan.Window window = window(params, limits, iterating, hybridDepth);
    SearchIterator iterator = SearchIterator.parse(params, iterating, window.offset(), limits, rng);
    if (iterator != null) {
      window = new SearchPlan.Window(iterator.batchSize(), /* offset= */ 0, window.roundDigits());
    }
    FieldSchema field = annsField(collection, params);
    if (grouping != null) {
      checkGrouping(params, iterating, field);
      grouping.checkTypes();
    }
    boolean elementLevel =
        field.type() == DataType.ARRAY_OF_VECTOR
            && request.queries().type() != DataType.ARRAY_OF_VECTOR;
    if (elementLevel) {
      checkElementSearch(collection, iterating && iterator == null, grouping);
    } else if (field.type() == DataType.ARRAY_OF_VECTOR) {
      checkEmbeddingListSearch(params, iterating, grouping);
    }
    RequestFilters filters = new RequestFilters(collection, params, request.target().templates());
    FilterPlan filter = filterOf(collection, filters, request.target().filter());
    checkElementFilter(filter, elementLevel ? collection.schema().structOf(field) : null);
    partitions = ReadScopes.prunePartitions(collection, filter, partitions);
    Column queries = queries(collection, request, field);
    long declared = request.queries().declaredCount();
    if (declared != 0 && declared != queryCount) {
      throw DbException.invalid(
          "nq does not match the number of query vectors", declared, queryCount);
    }
    Map<String, String> searchParams = indexParams(params);
    FuzzyQueries fuzzy = fuzzyQueries(collection, request, field, searchParams);
    double inherited = RecallTarget.inherited(collection, config.recall().target());
    RecallTarget recall = RecallTarget.resolve(params, searchParams, inherited);
    return new SearchPlan(
            field,
            queries,
            filter,
            window,
            new SearchPlan.Options(
                partitions,
                ignoresGrowing(params, searchParams),
                iterating,
                RequestParams.getString(params, IndexParamKeys.METRIC_TYPE),
                searchParams,
                ReadRequest.Search.InternalOptions.DEFAULT,
                recall,
                /* boosting= */ null,
                fuzzy),
            iterator,
            grouping)
        .withBoosting(BoostParser.parse(request.functionScore(), collection, filters));
  }

  /// Returns the query vectors, which the function of the field, if any, derives from texts.
  private static Column queries(
      CachedCollection collection, SearchRequest request, FieldSchema field) {
    TextFunction function = collection.functions().of(field);
    return function == null
        ? QueryVectors.decode(request.queries(), field)
        : function.encodeQueries(
            QueryVectors.decodeStrings(request.queries(), function.type()),
            RequestParams.getString(request.params(), SearchPlan.ANALYZER_NAME));
  }

  /// Returns the queries if they tolerate typos or a prefix, and removes the parameters for that
  /// from `searchParams`, which go to the index.
  private static @Nullable FuzzyQueries fuzzyQueries(
      CachedCollection collection,
      SearchRequest request,
      FieldSchema field,
      Map<String, String> searchParams) {
    FuzzyQueries fuzzy = null;
    if (collection.functions().of(field) instanceof Bm25Function function) {
      Tolerance tolerance = ToleranceParams.resolve(collection, request.params(), searchParams);
      if (!tolerance.equals(Tolerance.NONE)) {
        String analyzer = RequestParams.getString(request.params(), SearchPlan.ANALYZER_NAME);
        fuzzy =
            FuzzyQueries.analyze(
                QueryVectors.decodeStrings(request.queries(), function.type()),
                function.queryAnalyzer(analyzer),
                tolerance);
      }
    } else {
      ToleranceParams.checkAbsent(request.params(), searchParams);
    }
    searchParams.remove(PropertyKeys.FUZZINESS);
    searchParams.remove(PropertyKeys.PREFIX);
    return fuzzy;
  }

  /// Returns the members of the JSON object `params` in a modifiable map.
  private Map<String, String> indexParams(Map<String, String> params) {
    Map<String, String> searchParams =
        new TreeMap<>(paramsCache.parse(RequestParams.getString(params, "params")));
    UnsupportedOptionValidator.checkSearch(searchParams);
    searchParams.remove(PropertyKeys.CANDIDATES);
    searchParams.remove(History.AS_OF);
    searchParams.remove(AsOf.TRAVEL_TIMESTAMP);
    if (!UnsupportedOptionValidator.asksForRecall(searchParams)) {
      searchParams.remove(UnsupportedOptionValidator.CALCULATE_RECALL);
    }
    if (UnsupportedOptionValidator.asksForRecall(params)) {
      searchParams.put(UnsupportedOptionValidator.CALCULATE_RECALL, "true");
    }
    addRangeBounds(params, searchParams);
    checkHints(params, searchParams);
    if (searchParams.containsKey("element_scope")) {
      throw DbException.withMessagePrefix(
          ErrorCode.UNIMPLEMENTED, "element_scope is not supported yet");
    }
    return searchParams;
  }

  private static void checkGrouping(
      Map<String, String> params, boolean iterating, FieldSchema field) {
    if (iterating) {
      throw DbException.invalid("Not allowed to do groupBy when doing iteration");
    }
    if (isRangeSearch(params)) {
      throw DbException.invalid("Not allowed to do range-search when doing search-group-by");
    }
    if (field.type() == DataType.BINARY_VECTOR) {
      throw DbException.withExactMessage(
              ErrorCode.SEGCORE,
              "not support search_group_by operation based on binary vector column")
          .asInput();
    }
  }

  /// Rejects the options that a search by embedding lists does not support.
  private static void checkEmbeddingListSearch(
      Map<String, String> params, boolean iterating, @Nullable GroupPlan grouping) {
    boolean isRange = isRangeSearch(params);
    String subject = isRange ? "range search" : iterating ? "search iterator" : "group by";
    if (isRange || iterating || grouping != null) {
      throw DbException.invalid(
          subject + " is not supported for multi-search-multi on embedding list fields",
          /* expected= */ "",
          /* actual= */ "");
    }
  }

  /// Rejects the options that an element-level search does not support.
  private static void checkElementSearch(
      CachedCollection collection, boolean isLegacyIterator, @Nullable GroupPlan grouping) {
    if (isLegacyIterator) {
      throw DbException.invalid(
          "legacy search iterator is not supported for element-level search; use search iterator"
              + " v2",
          /* expected= */ "",
          /* actual= */ "");
    }
    if (grouping != null && !grouping.key().fields().equals(List.of(collection.primaryKey()))) {
      throw DbException.invalid(
          "only group by primary key is supported for element-level search",
          /* expected= */ "",
          /* actual= */ "");
    }
  }

  /// Allows `element_filter` only on the searched `struct`, which is null for a row-level search.
  private static void checkElementFilter(FilterPlan filter, @Nullable StructSchema struct) {
    Expr.Match elementFilter = ExprAnalysis.elementFilter(filter.expr());
    if (elementFilter != null
        && (struct == null || !struct.name().equals(elementFilter.struct()))) {
      throw DbException.invalid(
          "element_filter is only supported for element-level search on vector sub-fields of the"
              + " same struct array; use MATCH_ANY/MATCH_* for row-level vector search");
    }
  }

  /// Adds the bounds that are given only outside `params`, as the Go SDK allows.
  private static void addRangeBounds(Map<String, String> params, Map<String, String> searchParams) {
    for (String bound : RANGE_BOUNDS) {
      String value = RequestParams.getString(params, bound);
      if (!value.isEmpty()) {
        searchParams.putIfAbsent(bound, value);
      }
    }
  }

  private static boolean isRangeSearch(Map<String, String> params) {
    return params.containsKey("radius")
        || RequestParams.getString(params, "params").contains("radius");
  }

  /// Accepts Milvus's hints without acting on them, because QueryNodes choose the filter strategy.
  /// Rejects unknown hints, except in a range search.
  private static void checkHints(Map<String, String> params, Map<String, String> searchParams) {
    String outer = RequestParams.getString(params, "hints");
    String inner = searchParams.remove("hints");
    String hints = !outer.isEmpty() || inner == null ? outer : inner.replace("\"", "");
    if (!hints.isEmpty() && !KNOWN_HINTS.contains(hints) && !searchParams.containsKey("radius")) {
      throw DbException.invalid("hints: " + hints + " not supported");
    }
  }

  /// Reads `ignore_growing` from either map, and removes it from `searchParams`, which go to the
  /// index.
  private static boolean ignoresGrowing(
      Map<String, String> params, Map<String, String> searchParams) {
    boolean outer = RequestParams.ignoresGrowing(params);
    boolean inner = RequestParams.ignoresGrowing(searchParams);
    searchParams.remove(RequestParams.IGNORE_GROWING);
    return outer || inner;
  }

  static OutputPlan outputs(CachedCollection collection, ReadTarget target) {
    for (String name : target.outputFields()) {
      if (name.strip().equalsIgnoreCase("count(*)")) {
        throw DbException.invalid("aggregates are not supported in search request");
      }
    }
    return OutputPlan.of(target.outputFields(), collection.schema());
  }

  /// Parses `topk`, `offset` and `round_decimal`. An iterator's out-of-range `topk` becomes the
  /// maximum. A sub-search, for which `hybridDepth` is positive, ignores its own offset.
  private static SearchPlan.Window window(
      Map<String, String> params, ReadLimits limits, boolean iterating, long hybridDepth) {
    String text = params.get("topk");
    Long topK = text == null ? null : RequestParams.tryParseLong(text);
    if (topK == null && hybridDepth <= 0) {
      throw text == null
          ? DbException.missing("topk is required")
          : DbException.invalid("topk [" + text + "] is invalid");
    }
    if (topK == null) {
      topK = hybridDepth;
    }
    if (!limits.isValidTopK(topK)) {
      if (!iterating) {
        limits.checkTopK("topk", topK);
      }
      topK = limits.maxTopK();
    }
    long offset = 0;
    if (hybridDepth <= 0) {
      Long supplied = RequestParams.getLong(params, "offset");
      offset = supplied == null ? 0 : supplied;
      if (offset != 0) {
        limits.checkTopK("offset", offset);
      }
    }
    limits.checkTopK("offset+topk", topK + offset);
    return new SearchPlan.Window(topK.intValue(), (int) offset, roundDigits(params));
  }

  /// Parses `round_decimal`. Returns -1 for no rounding.
  static int roundDigits(Map<String, String> params) {
    String text = params.get("round_decimal");
    if (text == null) {
      return -1;
    }
    Long digits = RequestParams.tryParseLong(text);
    if (digits == null || digits < -1 || digits > 6) {
      throw DbException.invalid(
          "round_decimal [" + text + "] is invalid, should be -1 or an integer in range [0, 6]");
    }
    return digits.intValue();
  }

  /// Returns the vector field to search. `anns_field` may be omitted if there is only one.
  static FieldSchema annsField(CachedCollection collection, Map<String, String> params) {
    String name = RequestParams.getString(params, "anns_field");
    if (name.isEmpty()) {
      List<FieldSchema> vectors = collection.vectorFields();
      if (vectors.size() > 1) {
        throw DbException.invalid(
            "multiple anns_fields exist, please specify a anns_field in search_params");
      }
      return vectors.get(0);
    }
    FieldSchema field = collection.schema().field(name);
    if (field == null) {
      throw DbException.invalid(
          "failed to create query plan: failed to get field schema by name: "
              + "fieldName("
              + name
              + ") not found");
    }
    if (!field.type().isVector()) {
      throw DbException.invalid(
          "failed to create query plan: field (" + name + ") to search is not of vector data type");
    }
    return field;
  }

  private static FilterPlan filterOf(
      CachedCollection collection, RequestFilters filters, String filter) {
    FieldSchema key = collection.partitionKey();
    return key != null && collection.isEnabled(PropertyKeys.PARTITION_KEY_ISOLATION)
        ? filters.forOneTenant(filter, key)
        : filters.forRead(filter);
  }
}
