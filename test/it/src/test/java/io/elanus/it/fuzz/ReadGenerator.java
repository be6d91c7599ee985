package io.elanus.it.fuzz;

import static java.util.stream.Collectors.joining;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import com.google.protobuf.UnknownFieldSet;
import io.elanus.it.fuzz.IndexedCollections.Target;
import io.elanus.wire.proto.common.ConsistencyLevel;
import io.elanus.wire.proto.common.Highlighter;
import io.elanus.wire.proto.common.KeyValuePair;
import io.elanus.wire.proto.common.PlaceholderGroup;
import io.elanus.wire.proto.common.PlaceholderValue;
import io.elanus.wire.proto.milvus.HybridSearchRequest;
import io.elanus.wire.proto.milvus.QueryRequest;
import io.elanus.wire.proto.milvus.SearchRequest;
import io.elanus.wire.proto.newer.MetricAggSpec;
import io.elanus.wire.proto.newer.OrderSpec;
import io.elanus.wire.proto.newer.SearchAggregationSpec;
import io.elanus.wire.proto.newer.SearchRequestPart;
import io.elanus.wire.proto.newer.TopHitsSpec;
import io.elanus.wire.proto.schema.FunctionSchema;
import io.elanus.wire.proto.schema.FunctionScore;
import io.elanus.wire.proto.schema.FunctionType;
import io.elanus.wire.proto.schema.LongArray;
import io.elanus.wire.proto.schema.TemplateArrayValue;
import io.elanus.wire.proto.schema.TemplateValue;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import java.util.stream.LongStream;

/// Generates legal reads of the [IndexedCollections]. Every count and length is drawn on its own,
/// so some requests combine several large ones.
///
/// Not thread-safe.
final class ReadGenerator {
  private static final int MAX_TOP_K = 16_384;

  /// Predicates in which `#` stands for a number, and the text between two `@` is repeated.
  private static final List<String> NUMBER_PREDICATES =
      List.of("n != #", "n > #", "n not in [@#,@0]", "id in [@#,@0]", "n in {list}", "n % 7 != #");

  private static final List<String> OTHER_PREDICATES =
      List.of(
          "grams like '%@a @%'",
          "grams like '@a%@'",
          "grams like '%@a_@%'",
          "text like '%#@%@'",
          "text != '@a@#'",
          "text =~ '@a?@#'",
          "text_match(text, '@a @#')",
          "phrase_match(text, '@a @', #)",
          "doc@['a']@ != #",
          "json_contains_any(doc['a'], [@#,@0])",
          "not array_contains_all(tags, [@#,@0])",
          "st_intersects(shape, 'LINESTRING(@0 0, # 9, @1 1)')",
          "extra != #");

  private final FuzzValues values;
  private final Target target;
  private final boolean isTall;

  /// The length to which each part of the request is limited.
  private final int maxBytes;

  ReadGenerator(FuzzValues values, int maxBytes) {
    this.values = values;
    this.maxBytes = maxBytes;
    this.target =
        values.pick(
            values.oneIn(6)
                ? IndexedCollections.targetsOf(IndexedCollections.TALL)
                : IndexedCollections.TARGETS);
    this.isTall = target.collection().equals(IndexedCollections.TALL);
  }

  /// Returns a search, a hybrid search or a query.
  Message request() {
    return switch (values.nextInt(5)) {
      case 0 -> hybridSearch();
      case 1, 2 -> query();
      default -> searchWithOptions();
    };
  }

  static KeyValuePair pair(String key, Object value) {
    return KeyValuePair.newBuilder().setKey(key).setValue(value.toString()).build();
  }

  private String field() {
    return values.pick(isTall ? List.of("n", "id") : List.of("n", "id", "text", "grams"));
  }

  /// Joins `part(0)`, `part(1)` and so on, up to a random count or until they reach `limit` chars.
  private String repeated(String separator, int limit, IntFunction<String> part) {
    StringBuilder out = new StringBuilder(part.apply(0));
    int count = values.size(limit / Math.max(1, out.length()));
    for (int i = 1; i < count && out.length() < limit; i++) {
      out.append(separator).append(part.apply(i));
    }
    return out.toString();
  }

  private String filter() {
    String[] parts =
        values
            .pick(isTall || values.oneIn(5) ? NUMBER_PREDICATES : OTHER_PREDICATES)
            .split("@", -1);
    String predicate =
        parts.length == 1 ? parts[0] : parts[0] + repeated("", maxBytes, _ -> parts[1]) + parts[2];
    return repeated(
        values.oneIn(2) ? " and " : " or ",
        maxBytes,
        i -> predicate.replace("#", Integer.toString(i)));
  }

  private TemplateValue list() {
    LongArray.Builder numbers = LongArray.newBuilder();
    LongStream.range(0, values.size(maxBytes / 4)).forEach(numbers::addData);
    return TemplateValue.newBuilder()
        .setArrayVal(TemplateArrayValue.newBuilder().setLongData(numbers))
        .build();
  }

  private List<String> outputs() {
    return switch (values.nextInt(4)) {
      case 0 -> List.of("*");
      case 1 -> IntStream.range(0, values.size(maxBytes / 8)).mapToObj(i -> "key" + i).toList();
      case 2 -> Collections.nCopies(values.size(maxBytes / 8), field());
      default -> List.of();
    };
  }

  private String fieldList() {
    String field = field();
    return repeated(",", maxBytes, _ -> field);
  }

  private QueryRequest query() {
    QueryRequest.Builder query =
        QueryRequest.newBuilder()
            .setCollectionName(target.collection())
            .setConsistencyLevel(ConsistencyLevel.Eventually)
            .setExpr(values.oneIn(4) ? "id >= 0" : filter())
            .addQueryParams(pair("limit", values.size(MAX_TOP_K)));
    if (query.getExpr().contains("{list}")) {
      query.putExprTemplateValues("list", list());
    }
    switch (values.nextInt(6)) {
      case 0 ->
          query
              .addQueryParams(pair("group_by_fields", fieldList()))
              .addAllOutputFields(
                  Collections.nCopies(values.size(maxBytes / 12), "max(" + field() + ")"));
      case 2 -> query.addQueryParams(pair("time_fields", repeated(" ", maxBytes, _ -> "day")));
      case 1 ->
          query.addQueryParams(pair("order_by_fields", fieldList())).addAllOutputFields(outputs());
      default -> query.addAllOutputFields(outputs());
    }
    return query.build();
  }

  private ByteString queryVector(int limit) {
    int floats =
        switch (target.type()) {
          case BinaryVector -> target.dim() / Float.SIZE;
          case EmbListFloatVector -> target.dim() * values.size(limit / 8);
          case SparseFloatVector, VarChar -> 2 * values.size(limit / 8);
          default -> target.dim();
        };
    ByteBuffer out = ByteBuffer.allocate(Float.BYTES * floats).order(ByteOrder.LITTLE_ENDIAN);
    for (int i = 0; out.hasRemaining(); i++) {
      switch (target.type()) {
        case SparseFloatVector -> out.putInt(i).putFloat(1);
        case VarChar ->
            out.put(
                (byte) (i % 8 == 1 || i % 8 == 7 ? ' ' : 'a' + (i < 2 ? 0 : values.nextInt(26))));
        default -> out.putFloat(values.nextInt(100));
      }
    }
    return ByteString.copyFrom(out.array());
  }

  private String indexParams(int topK) {
    List<String> members = new ArrayList<>();
    for (String name : List.of("ef", "search_list", "reorder_k", "refine_k")) {
      if (values.oneIn(3)) {
        members.add("\"" + name + "\":" + (topK + values.size(Integer.MAX_VALUE - topK)));
      }
    }
    members.add("\"nprobe\":" + values.size(65_536));
    if (topK % 2 == 0) {
      // With a target, so few rows are scanned without their graph or lists.
      members.add("\"elanus.search.recall\":0");
    }
    if (values.oneIn(8)) {
      members.add("\"radius\":" + values.size(Integer.MAX_VALUE));
    }
    if (values.oneIn(4)) {
      members.add("\"retrieval_ann_ratio\":" + values.size(Integer.MAX_VALUE));
    }
    return members.stream().collect(joining(",", "{", "}"));
  }

  private SearchRequest.Builder search() {
    ByteString vector = queryVector(maxBytes);
    int nq = values.size(Math.min(MAX_TOP_K, maxBytes / vector.size()));
    int topK = values.size(MAX_TOP_K);
    PlaceholderValue.Builder queries =
        PlaceholderValue.newBuilder()
            .setTag("$0")
            .setType(target.type())
            .addAllValues(Collections.nCopies(nq, vector));
    SearchRequest.Builder search =
        SearchRequest.newBuilder()
            .setCollectionName(target.collection())
            .setConsistencyLevel(ConsistencyLevel.Eventually)
            .setDsl(values.oneIn(3) ? filter() : "")
            .setNq(nq)
            .setPlaceholderGroup(
                PlaceholderGroup.newBuilder().addPlaceholders(queries).build().toByteString())
            .addSearchParams(pair("anns_field", target.field()))
            .addSearchParams(pair("metric_type", target.metric()))
            .addSearchParams(pair("topk", topK))
            .addSearchParams(pair("params", indexParams(topK)));
    return search.getDsl().contains("{list}")
        ? search.putExprTemplateValues("list", list())
        : search;
  }

  private List<KeyValuePair> grouping() {
    return List.of(pair("group_by_fields", fieldList()), pair("group_size", values.size(10)));
  }

  private SearchRequest searchWithOptions() {
    SearchRequest.Builder search = search().addAllOutputFields(outputs());
    switch (values.nextInt(9)) {
      case 0, 1 -> search.addAllSearchParams(grouping());
      case 2 -> search.addSearchParams(pair("order_by_fields", fieldList()));
      case 3 -> search.setHighlighter(highlighter());
      case 4 -> search.setFunctionScore(boosts());
      case 5, 6 ->
          search
              .clearOutputFields()
              .setUnknownFields(
                  UnknownFieldSet.newBuilder()
                      .mergeLengthDelimitedField(
                          SearchRequestPart.SEARCH_AGGREGATION_FIELD_NUMBER,
                          aggregation(search.getNq()).toByteString())
                      .build());
      case 7 ->
          search
              .addSearchParams(pair("iterator", true))
              .addSearchParams(pair("search_iter_v2", true))
              .addSearchParams(pair("search_iter_batch_size", values.size(MAX_TOP_K)));
      default -> {}
    }
    return search.build();
  }

  private Highlighter highlighter() {
    String terms = repeated(" ", maxBytes, i -> i == 0 ? "a" : "t" + i);
    return Highlighter.newBuilder()
        .addParams(
            pair(
                "highlight_query",
                "[{\"type\":\"TextMatch\",\"field\":\"text\",\"text\":\"" + terms + "\"}]"))
        .addParams(pair("pre_tags", "[\"" + repeated("", maxBytes, _ -> "<") + "\"]"))
        .addParams(pair("fragment_size", values.size(65_536)))
        .addParams(pair("fragment_offset", values.size(65_536)))
        .addParams(pair("num_of_fragments", values.size(65_536)))
        .build();
  }

  private FunctionScore boosts() {
    FunctionSchema boost =
        FunctionSchema.newBuilder()
            .setName("boost")
            .setType(FunctionType.Rerank)
            .addParams(pair("reranker", "boost"))
            .addParams(pair("weight", 2))
            .addParams(pair("filter", filter()))
            .build();
    int count = values.size(maxBytes / boost.getSerializedSize());
    return FunctionScore.newBuilder().addAllFunctions(Collections.nCopies(count, boost)).build();
  }

  private SearchAggregationSpec aggregation(long nq) {
    // The server allows 10,000 hits in all.
    int hits = (int) (10_000 / nq);
    int size = values.oneIn(2) ? Math.max(1, hits) : values.size(hits);
    OrderSpec order = OrderSpec.newBuilder().setKey(field()).build();
    SearchAggregationSpec.Builder spec =
        SearchAggregationSpec.newBuilder()
            .addFields(field())
            .setSize(size)
            .setTopHits(
                TopHitsSpec.newBuilder()
                    .setSize(values.size(hits / size))
                    .addAllSort(Collections.nCopies(values.size(maxBytes / 10), order)));
    String alias = repeated("", maxBytes, _ -> "m");
    for (int i = values.size(maxBytes / (20 + alias.length())); i > 0; i--) {
      spec.putMetrics(
          alias + i, MetricAggSpec.newBuilder().setOp("max").setFieldName(field()).build());
    }
    return spec.build();
  }

  private HybridSearchRequest hybridSearch() {
    SearchRequest search = search().build();
    int count = values.size(Math.min(1024, maxBytes / search.getSerializedSize()));
    HybridSearchRequest.Builder hybrid =
        HybridSearchRequest.newBuilder()
            .setCollectionName(target.collection())
            .setConsistencyLevel(ConsistencyLevel.Eventually)
            .addAllRequests(Collections.nCopies(count, search))
            .addAllOutputFields(outputs())
            .addRankParams(pair("strategy", "rrf"))
            .addRankParams(pair("params", "{}"))
            .addRankParams(pair("limit", values.size(MAX_TOP_K)));
    switch (values.nextInt(4)) {
      case 0 -> hybrid.addAllRankParams(grouping());
      case 1 -> hybrid.setFunctionScore(boosts());
      default -> {}
    }
    return hybrid.build();
  }
}
