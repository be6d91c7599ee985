package io.elanus.role.proxy.task;

import io.elanus.base.column.Column;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.PartitionId;
import io.elanus.base.random.Rng;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.StructSchema;
import io.elanus.engine.expr.tree.Analysis;
import io.elanus.engine.expr.tree.Expr;
import io.elanus.engine.text.function.TextFunction;
import io.elanus.role.proxy.api.ReadTarget;
import io.elanus.role.proxy.api.SearchRequest;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.check.Limits;
import io.elanus.role.proxy.check.Names;
import io.elanus.role.proxy.plan.FilterPlan;
import io.elanus.role.proxy.plan.OutputPlan;
import io.elanus.role.proxy.plan.PinnedKeys;
import io.elanus.role.proxy.plan.TenantIsolation;
import io.elanus.wire.meta.PartitionMeta;
import io.elanus.wire.rows.Hashing;
import io.elanus.wire.service.ReadRequest;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/// A search after all checks that need no index: what to ask of every shard, and how to merge.
///
/// Immutable.
record SearchPlan(
    FieldSchema field,
    Column queries,
    FilterPlan filter,
    Window window,
    Options options,
    @Nullable SearchIterator iterator,
    @Nullable GroupPlan grouping) {

  /// Names one of several analyzers for the texts of a query.
  static final String ANALYZER_NAME = "analyzer_name";

  /// `topK` hits (or groups of hits) behind the first `offset`, scores rounded to `roundDigits`
  /// (-1: not).
  record Window(int topK, int offset, int roundDigits) {
    int depth() {
      return topK + offset;
    }
  }

  /// `metric` is what the client claims, empty when nothing; `params` go to the index.
  record Options(
      List<PartitionId> partitions,
      boolean ignoreGrowing,
      boolean iterating,
      String metric,
      Map<String, String> params,
      ReadRequest.@Nullable Boosting boosting) {}

  /// The same with boosts of scores, null for none.
  SearchPlan boosted(ReadRequest.@Nullable Boosting boosting) {
    if (boosting == null) {
      return this;
    }
    if (isOfElements()) {
      throw DbException.of(
          ErrorCode.UNIMPLEMENTED, "boosts of single elements of structs are not supported yet");
    }
    if (grouping != null || options.iterating) {
      throw DbException.of(
          ErrorCode.QUERY_PLAN,
          "don't support use segment scorer with group_by or search_iterator");
    }
    return new SearchPlan(
        field,
        queries,
        filter,
        window,
        new Options(
            options.partitions,
            options.ignoreGrowing,
            false,
            options.metric,
            options.params,
            boosting),
        iterator,
        grouping);
  }

  /// The same without an offset and unrounded, for a ranking that is still to come.
  SearchPlan unranked() {
    Window whole = new Window(window.depth(), 0, -1);
    return new SearchPlan(field, queries, filter, whole, options, iterator, grouping);
  }

  /// The same for the best `topK` hits of an iterator's read.
  SearchPlan paged(SearchIterator by, int topK) {
    Window page = new Window(topK, 0, window.roundDigits);
    return new SearchPlan(field, queries, filter, page, options, by, grouping);
  }

  /// The same with the queries of a BM25 search weighed, and the average length of all rows.
  SearchPlan weighed(Column weights, double averageLength) {
    Map<String, String> params = new TreeMap<>(options.params);
    params.put("bm25_avgdl", Double.toString(averageLength));
    return new SearchPlan(
        field,
        weights,
        filter,
        window,
        new Options(
            options.partitions,
            options.ignoreGrowing,
            options.iterating,
            options.metric,
            params,
            options.boosting),
        iterator,
        grouping);
  }

  int nq() {
    return queries.rows();
  }

  /// Returns how many hits there are at most if each query has `count` hits, or groups of hits.
  long hits(int count) {
    return (long) nq() * count * (grouping == null ? 1 : grouping.size());
  }

  /// Whether the hits are elements of structs, not rows.
  boolean isOfElements() {
    return field.type() == DataType.ARRAY_OF_VECTOR && queries.type() != field.type();
  }

  /// Makes plans.
  static final class Maker {
    private final ProxyConfig config;
    private static final Set<String> HINTS = Set.of("iterative_filter", "disable");

    private final SearchParamsCache texts;
    private final Rng rng;

    Maker(ProxyConfig config, SearchParamsCache texts, Rng rng) {
      this.config = config;
      this.texts = texts;
      this.rng = rng;
    }

    /// The plan of a search of its own.
    SearchPlan make(CachedCollection collection, SearchRequest request) {
      GroupPlan grouping =
          GroupPlan.read(request.params(), collection.schema(), config.requests().maxGroupSize());
      return make(collection, request, 0, grouping);
    }

    /// `outerDepth` is limit + offset of the hybrid search that this one belongs to, 0 for none;
    /// only such a search has its grouping from elsewhere.
    SearchPlan make(
        CachedCollection collection,
        SearchRequest request,
        long outerDepth,
        @Nullable GroupPlan grouping) {
      Map<String, String> params = request.params();
      checkSupported(params, outerDepth > 0);
      Limits limits = limits(config, collection);
      List<PartitionId> partitions = partitions(collection, request.target());
      checkCollectionId(collection, params);
      int blobs = request.queries().values().size();
      limits.checkNq(
          request.queries().claimedCount() == 0 ? blobs : request.queries().claimedCount());
      boolean iterating = Params.flag(params, "iterator");
      Window window = window(params, limits, iterating, outerDepth);
      SearchIterator iterator =
          SearchIterator.read(params, iterating, window.offset(), limits, rng);
      if (iterator != null) {
        window = new Window(iterator.batchSize(), 0, window.roundDigits());
      }
      FieldSchema field = annsField(collection, params);
      if (grouping != null) {
        checkGrouping(params, iterating, field);
        grouping.checkTypes();
      }
      boolean isOfElements =
          field.type() == DataType.ARRAY_OF_VECTOR
              && request.queries().type() != DataType.ARRAY_OF_VECTOR;
      if (isOfElements) {
        checkElements(collection, iterating && iterator == null, grouping);
      } else if (field.type() == DataType.ARRAY_OF_VECTOR) {
        checkLists(params, iterating, grouping);
      }
      FilterPlan filter =
          collection
              .filters()
              .in(TimeView.of(collection, params).zone())
              .forQuery(request.target().filter(), request.target().templates());
      checkElementFilter(filter, isOfElements ? collection.schema().structOf(field) : null);
      checkIsolation(collection, filter);
      partitions = pruned(collection, filter, partitions);
      TextFunction function = collection.functions().of(field);
      Column queries =
          function == null
              ? QueryVectors.read(request.queries(), field)
              : function.queries(
                  QueryVectors.texts(request.queries(), function.type()),
                  Params.text(params, ANALYZER_NAME));
      long claimed = request.queries().claimedCount();
      if (claimed != 0 && claimed != blobs) {
        throw DbException.invalid("nq does not match the number of query vectors", claimed, blobs);
      }
      Map<String, String> searchParams =
          new TreeMap<>(texts.members(Params.text(params, "params")));
      checkHints(params, searchParams);
      if (searchParams.containsKey("element_scope")) {
        throw DbException.of(ErrorCode.UNIMPLEMENTED, "element_scope is not supported yet");
      }
      boolean ignoreGrowing = ignoresGrowing(params, searchParams);
      return new SearchPlan(
          field,
          queries,
          filter,
          window,
          new Options(
              partitions,
              ignoreGrowing,
              iterating,
              Params.text(params, "metric_type"),
              searchParams,
              null),
          iterator,
          grouping);
    }

    private static void checkGrouping(
        Map<String, String> params, boolean iterating, FieldSchema field) {
      if (iterating) {
        throw DbException.invalid("Not allowed to do groupBy when doing iteration");
      }
      if (Params.text(params, "params").contains("radius")) {
        throw DbException.invalid("Not allowed to do range-search when doing search-group-by");
      }
      if (field.type() == DataType.BINARY_VECTOR) {
        throw DbException.verbatim(
                ErrorCode.SEGCORE,
                "not support search_group_by operation based on binary vector column")
            .asInput();
      }
    }

    /// What searches by lists of vectors may not ask for.
    private static void checkLists(
        Map<String, String> params, boolean iterating, @Nullable GroupPlan grouping) {
      boolean isRange = Params.text(params, "params").contains("radius");
      String what = isRange ? "range search" : iterating ? "search iterator" : "group by";
      if (isRange || iterating || grouping != null) {
        throw DbException.invalid(
            what + " is not supported for multi-search-multi on embedding list fields", "", "");
      }
    }

    /// What searches by single elements of structs may not ask for.
    private static void checkElements(
        CachedCollection collection, boolean isLegacyIterator, @Nullable GroupPlan grouping) {
      if (isLegacyIterator) {
        throw DbException.invalid(
            "legacy search iterator is not supported for element-level search; use search iterator"
                + " v2",
            "",
            "");
      }
      if (grouping != null && !grouping.key().fields().equals(List.of(collection.primaryKey()))) {
        throw DbException.invalid(
            "only group by primary key is supported for element-level search", "", "");
      }
    }

    /// `struct` has the elements that are searched; null when rows are.
    private static void checkElementFilter(FilterPlan filter, @Nullable StructSchema struct) {
      Expr.Match test = Analysis.elementFilter(filter.expr());
      if (test != null && (struct == null || !struct.name().equals(test.struct()))) {
        throw DbException.invalid(
            "element_filter is only supported for element-level search on vector sub-fields of the"
                + " same struct array; use MATCH_ANY/MATCH_* for row-level vector search");
      }
    }

    /// The planner chooses how to filter; the hints of the contract are accepted, others refused.
    private static void checkHints(Map<String, String> params, Map<String, String> searchParams) {
      String outer = Params.text(params, "hints");
      String inner = searchParams.remove("hints");
      String hints = !outer.isEmpty() || inner == null ? outer : inner.replace("\"", "");
      if (!hints.isEmpty() && !HINTS.contains(hints) && !searchParams.containsKey("radius")) {
        throw DbException.invalid("hints: " + hints + " not supported");
      }
    }

    private static boolean ignoresGrowing(
        Map<String, String> params, Map<String, String> searchParams) {
      String inner = searchParams.remove("ignore_growing");
      return Params.flag(params, "ignore_growing")
          || (inner != null && inner.replace("\"", "").equalsIgnoreCase("true"));
    }

    private static void checkSupported(Map<String, String> params, boolean inHybrid) {
      if (inHybrid && !Params.text(params, "order_by_fields").isEmpty()) {
        throw DbException.invalid(
            "order_by_fields belongs to the hybrid search, not to one of its searches");
      }
    }
  }

  static Limits limits(ProxyConfig config, CachedCollection collection) {
    Limits limits = config.requests().limits();
    return collection.isProperty("query_mode", "large_topk") ? limits.large() : limits;
  }

  static OutputPlan outputs(CachedCollection collection, ReadTarget target) {
    for (String name : target.outputFields()) {
      if (name.strip().equalsIgnoreCase("count(*)")) {
        throw DbException.invalid("aggregates are not supported in search request");
      }
    }
    return OutputPlan.of(target.outputFields(), collection.schema());
  }

  private static Window window(
      Map<String, String> params, Limits limits, boolean iterating, long outerDepth) {
    String text = params.get("topk");
    Long topK = text == null ? null : Params.tryNumber(text);
    if (topK == null && outerDepth <= 0) {
      throw text == null
          ? DbException.of(ErrorCode.PARAMETER_MISSING, "topk is required")
          : DbException.invalid("topk [" + text + "] is invalid");
    }
    if (topK == null) {
      topK = outerDepth;
    }
    if (!limits.isTopKFine(topK)) {
      if (!iterating) {
        limits.checkTopK("topk", topK);
      }
      topK = limits.maxTopK();
    }
    long offset = 0;
    if (outerDepth <= 0) {
      Long given = Params.number(params, "offset");
      offset = given == null ? 0 : given;
      if (offset != 0) {
        limits.checkTopK("offset", offset);
      }
    }
    limits.checkTopK("offset+topk", topK + offset);
    return new Window(topK.intValue(), (int) offset, roundDigits(params));
  }

  static int roundDigits(Map<String, String> params) {
    String text = params.get("round_decimal");
    if (text == null) {
      return -1;
    }
    Long digits = Params.tryNumber(text);
    if (digits == null || digits < -1 || digits > 6) {
      throw DbException.invalid(
          "round_decimal [" + text + "] is invalid, should be -1 or an integer in range [0, 6]");
    }
    return digits.intValue();
  }

  static FieldSchema annsField(CachedCollection collection, Map<String, String> params) {
    String name = Params.text(params, "anns_field");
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

  /// Ids of the partitions that a read names; empty for all.
  static List<PartitionId> partitions(CachedCollection collection, ReadTarget target) {
    if (target.partitions().isEmpty()) {
      return List.of();
    }
    if (collection.partitionKey() != null) {
      throw DbException.invalid(
          "not support manually specifying the partition names if partition key mode is used");
    }
    List<PartitionId> ids = new ArrayList<>();
    for (String name : target.partitions()) {
      Names.partition(name, false);
      var partition = collection.meta().partition(name);
      if (partition == null) {
        throw DbException.invalid("partition name " + name + " not found");
      }
      if (!ids.contains(partition.id())) {
        ids.add(partition.id());
      }
    }
    return ids;
  }

  /// With a partition key, the partitions that can hold matches of a filter that pins its values;
  /// else `partitions` as they are.
  static List<PartitionId> pruned(
      CachedCollection collection, FilterPlan filter, List<PartitionId> partitions) {
    FieldSchema key = collection.partitionKey();
    PrimaryKeys pinned = key == null ? null : PinnedKeys.of(filter.expr(), key);
    if (pinned == null || pinned.size() == 0) {
      return partitions;
    }
    List<PartitionMeta> hashed = collection.hashedPartitions();
    Set<PartitionId> ids = new TreeSet<>();
    for (int bucket : Hashing.buckets(pinned, hashed.size())) {
      ids.add(hashed.get(bucket).id());
    }
    return List.copyOf(ids);
  }

  private static void checkIsolation(CachedCollection collection, FilterPlan filter) {
    FieldSchema key = collection.partitionKey();
    if (key == null || !collection.isEnabled("partitionkey.isolation")) {
      return;
    }
    TenantIsolation.check(filter.expr(), key);
  }

  /// Iterators name the collection that their first page came from.
  static void checkCollectionId(CachedCollection collection, Map<String, String> params) {
    String text = Params.text(params, "collection_id");
    if (text.isEmpty()) {
      return;
    }
    Long id = Params.tryNumber(text);
    if (id == null) {
      throw DbException.invalid(
          "parse collection_id failed", "int value for collection_id", "collection_id");
    }
    if (id > 0 && id != collection.id().value()) {
      throw DbException.invalid(
          "collection id:"
              + id
              + " in the request is not consistent to that in the context, alias or database may"
              + " have been changed: "
              + collection.id());
    }
  }
}
