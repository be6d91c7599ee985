package io.elanus.role.proxy.read;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.NodeId;
import io.elanus.base.schema.ConsistencyLevel;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.time.HybridTs;
import io.elanus.role.proxy.api.Consistency;
import io.elanus.role.proxy.api.FunctionScore;
import io.elanus.role.proxy.api.HybridSearchRequest;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.role.proxy.api.QueryRequest;
import io.elanus.role.proxy.api.QueryResponse;
import io.elanus.role.proxy.api.ReadTarget;
import io.elanus.role.proxy.api.SearchRequest;
import io.elanus.role.proxy.api.SearchResponse;
import io.elanus.role.proxy.node.FakeCluster;
import io.elanus.role.proxy.node.ProxyNode;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.ProxyCacheService;
import io.elanus.wire.service.ReadRequest;
import io.elanus.wire.service.ReadRequest.Search.InternalOptions;
import io.elanus.wire.service.ReadResponse;
import io.elanus.wire.status.WireStatus;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/// Tests searches, hybrid searches and queries against fake shards.
///
/// By default, [FakeCluster] serves the collection `c` (id 7) with the INT64 key `id`, the
/// two-dimensional vector `v` (metric L2), the nullable INT64 `n` and a dynamic field. Its
/// partition `p1` is not loaded.
class ReadTasksTest {
  private static final CallContext CONTEXT = CallContext.background("test");
  private static final Consistency STRONG =
      new Consistency(
          /* useDefault= */ false, ConsistencyLevel.STRONG, /* guaranteeTimestamp= */ 0);

  private final FakeCluster cluster = new FakeCluster(FakeCluster.collection(/* shards= */ 1));
  private final ProxyNode node = cluster.node();
  private final ProxyApi proxy = node.clientApi();

  private static ReadTarget target(String filter, String... outputs) {
    return new ReadTarget("default", "c", List.of(), filter, Map.of(), List.of(outputs));
  }

  /// Returns `nq` vectors, of which vector `i` is `(i, 1)`.
  private static SearchRequest.Queries queries(int nq) {
    List<byte[]> blobs = new ArrayList<>();
    for (int i = 0; i < nq; i++) {
      blobs.add(
          ByteBuffer.allocate(8).order(ByteOrder.LITTLE_ENDIAN).putFloat(i).putFloat(1).array());
    }
    return new SearchRequest.Queries(DataType.FLOAT_VECTOR, blobs, nq);
  }

  /// Returns search parameters from alternating keys and values. `topk` defaults to 10.
  private static Map<String, String> params(String... pairs) {
    Map<String, String> params = new HashMap<>(Map.of("topk", "10"));
    for (int i = 0; i < pairs.length; i += 2) {
      params.put(pairs[i], pairs[i + 1]);
    }
    return params;
  }

  private static SearchRequest search(Map<String, String> params) {
    return new SearchRequest(target(""), queries(1), params, STRONG);
  }

  /// Returns a shard response in which the field `n` is ten times the primary key.
  private static ReadResponse hits(ReadRequest request, long[] keys, float... scores) {
    ColumnBuilder numbers = new ColumnBuilder(DataType.INT64, /* dim= */ 0, keys.length);
    ColumnBuilder dynamic = new ColumnBuilder(DataType.JSON, /* dim= */ 0, keys.length);
    for (long key : keys) {
      numbers.addInteger(key * 10);
      dynamic.addString("{\"color\":\"c" + key + "\",\"size\":" + key + "}");
    }
    return new ReadResponse.Hits(
        new int[] {keys.length},
        PrimaryKeys.of(keys),
        scores,
        new ColumnBatch(
            keys.length,
            Map.of(
                FakeCluster.NUMBER_ID, numbers.build(), FakeCluster.DYNAMIC_ID, dynamic.build())),
        keys.length,
        FakeCluster.cost(request));
  }

  private static long[] keys(long... keys) {
    return keys;
  }

  private void assertRejected(CompletableFuture<?> response, ErrorCode code, String message) {
    assertThatThrownBy(
            () -> {
              try {
                response.join();
              } catch (RuntimeException e) {
                throw WireStatus.classify(e);
              }
            })
        .hasMessageContaining(message)
        .extracting("code")
        .isEqualTo(code);
  }

  private void assertSearchRejected(Map<String, String> params, ErrorCode code, String message) {
    assertRejected(proxy.search(CONTEXT, search(params)), code, message);
  }

  @Test
  void forwardsSearchParametersToShard() {
    SearchRequest request =
        new SearchRequest(
            target("n > 1", "n"),
            queries(2),
            params("offset", "5", "metric_type", "l2", "params", "{\"ef\":64,\"radius\":\"3\"}"),
            STRONG);

    proxy.search(CONTEXT, request).join();

    ReadRequest.Search read = (ReadRequest.Search) cluster.reads.get(0);
    assertThat(read.filter()).isEqualTo("n > 1");
    // The search of the first page, and a deeper one that continues it.
    assertThat(cluster.reads)
        .extracting(each -> ((ReadRequest.Search) each).target().k())
        .containsExactly(10, 50);
    assertThat(read.target().queries().rows()).isEqualTo(2);
    assertThat(read.target().queries().floatVectorAt(0)).containsExactly(0, 1);
    assertThat(read.target().queries().floatVectorAt(1)).containsExactly(1, 1);
    assertThat(read.target().params())
        .containsExactly(
            Map.entry("ef", "64"),
            Map.entry("elanus.search.recall", "0.97"),
            Map.entry("radius", "\"3\""));
    assertThat(read.target().options()).isEqualTo(InternalOptions.DEFAULT.withEffort(2));
    assertThat(read.outputs()).containsExactly(FakeCluster.NUMBER_ID);
    assertThat(read.guarantee().readTs()).isEqualTo(new HybridTs(FakeCluster.FIRST_TS));
  }

  @Test
  void clientCannotSetInternalOptions() {
    String forged = "{\"elanus.exhaustive\":true,\"elanus.slice\":\"0/2\",\"elanus.page_size\":1}";

    assertThatThrownBy(() -> proxy.search(CONTEXT, search(params("params", forged))).join())
        .hasMessageContainingAll("unknown search parameter", "elanus.candidates");
    assertThat(cluster.reads).isEmpty();
  }

  @Test
  void mergesShardsAndAppliesOffsetAndLimit() {
    FakeCluster sharded = new FakeCluster(FakeCluster.collection(/* shards= */ 2));
    sharded.reader =
        request ->
            request.scope().vchannel().equals(sharded.meta.vchannels().get(0))
                ? hits(request, keys(1, 2), 0.1f, 0.4f)
                : hits(request, keys(3, 4), 0.2f, 0.3f);
    SearchRequest request =
        new SearchRequest(
            target("", "n", "id", "color"), queries(1), params("topk", "2", "offset", "1"), STRONG);

    SearchResponse response = sharded.proxy().search(CONTEXT, request).join();

    assertThat(response.keys()).isEqualTo(PrimaryKeys.of(3L, 4L));
    assertThat(response.scores()).containsExactly(0.2f, 0.3f);
    assertThat(response.counts()).containsExactly(2);
    assertThat(response.fields().outputNames()).containsExactly("n", "id", "color");
    assertThat(response.fields().columns())
        .extracting(column -> column.name())
        .containsExactly("id", "n", "$meta");
    assertThat(response.fields().columns().get(1).column().longAt(1)).isEqualTo(40);
    assertThat(response.fields().columns().get(2).column().stringAt(0))
        .isEqualTo("{\"color\":\"c3\"}");
    assertThat(response.stats().searchedRows()).isEqualTo(4);
  }

  @Test
  void returnsTypedEmptyColumnsWithoutHits() {
    SearchResponse response =
        proxy
            .search(CONTEXT, new SearchRequest(target("", "*"), queries(3), params(), STRONG))
            .join();

    assertThat(response.counts()).containsExactly(0, 0, 0);
    assertThat(response.fields().columns())
        .extracting(column -> column.column().type())
        .containsExactly(DataType.INT64, DataType.FLOAT_VECTOR, DataType.INT64, DataType.JSON);
    assertThat(response.fields().columns()).allMatch(column -> column.column().rows() == 0);
  }

  @Test
  void roundsScores() {
    cluster.reader = request -> hits(request, keys(1), 0.12345f);

    assertThat(proxy.search(CONTEXT, search(params("round_decimal", "2"))).join().scores())
        .containsExactly(0.12f);
  }

  @Test
  void allocatesTimestampOnlyIfLevelNeedsOne() {
    Consistency eventually =
        new Consistency(
            /* useDefault= */ false, ConsistencyLevel.EVENTUALLY, /* guaranteeTimestamp= */ 0);

    proxy.search(CONTEXT, new SearchRequest(target(""), queries(1), params(), eventually)).join();

    assertThat(cluster.nextTs).isEqualTo(FakeCluster.FIRST_TS);
    assertThat(cluster.reads.get(0).guarantee().guaranteeTs()).isEqualTo(cluster.meta.updateTs());
    assertThat(cluster.reads.get(0).guarantee().readTs()).isNull();
  }

  @Test
  void rejectsInvalidSearchParameters() {
    ErrorCode invalid = ErrorCode.PARAMETER_INVALID;
    assertSearchRejected(Map.of(), ErrorCode.PARAMETER_MISSING, "topk is required");
    assertSearchRejected(
        params("topk", "16385"),
        invalid,
        "topk [16385] is invalid, it should be in range [1, 16384], but got 16385");
    assertSearchRejected(params("topk", "0"), invalid, "topk [0] is invalid");
    assertSearchRejected(params("topk", "x"), invalid, "topk [x] is invalid");
    assertSearchRejected(params("offset", "-1"), invalid, "offset [-1] is invalid");
    assertSearchRejected(
        params("topk", "16384", "offset", "1"), invalid, "offset+topk [16385] is invalid");
    assertSearchRejected(
        params("round_decimal", "7"),
        invalid,
        "round_decimal [7] is invalid, should be -1 or an integer in range [0, 6]");
    assertSearchRejected(
        params("metric_type", "IP"),
        invalid,
        "metric type not match: invalid parameter[expected=L2][actual=IP]");
    assertSearchRejected(params("anns_field", "n"), invalid, "is not of vector data type");
    assertSearchRejected(
        params("group_by_fields", "n,extra"),
        invalid,
        "json path is not supported for multi-field group_by, field:extra");
    assertSearchRejected(params("hints", "magic"), invalid, "hints: magic not supported");
    assertSearchRejected(
        params("params", "{\"hints\": \"magic\"}"), invalid, "hints: magic not supported");
    assertSearchRejected(params("params", "[1]"), invalid, "failed to create query plan: ");
    assertRejected(
        proxy.search(
            CONTEXT,
            new SearchRequest(
                target(""),
                new SearchRequest.Queries(DataType.FLOAT_VECTOR, List.of(), 0),
                params(),
                STRONG)),
        invalid,
        "nq [0] is invalid, nq (number of search vector per search request) should be in range"
            + " [1, 16384], but got 0");
    assertRejected(
        proxy.search(
            CONTEXT,
            new SearchRequest(
                target(""),
                new SearchRequest.Queries(DataType.FLOAT_VECTOR, List.of(new byte[12]), 1),
                params(),
                STRONG)),
        invalid,
        "vector dimension mismatch, expected vector size(byte) 8, actual 12");
  }

  @Test
  void rejectsInvalidGrouping() {
    ErrorCode invalid = ErrorCode.PARAMETER_INVALID;
    assertSearchRejected(
        params("group_by_field", "v"),
        ErrorCode.SEGCORE,
        "unsupported data type VECTOR_FLOAT for group by operator");
    assertSearchRejected(
        params("group_by_field", "n", "group_size", "11"),
        invalid,
        "input group size:11 exceeds configured max group size:10");
    assertSearchRejected(
        params("group_by_field", "n", "group_size", "0"),
        invalid,
        "input group size:0 is negative, failed to do search_groupby");
    assertSearchRejected(
        params("group_by_field", "n", "group_size", "x"),
        invalid,
        "failed to parse input group size:x");
    assertSearchRejected(
        params("group_by_field", "n", "iterator", "True"),
        invalid,
        "Not allowed to do groupBy when doing iteration");
    assertSearchRejected(
        params("group_by_field", "n", "params", "{\"radius\": 1}"),
        invalid,
        "Not allowed to do range-search when doing search-group-by");
    assertSearchRejected(
        params("group_by_field", "color", "json_path", "n"),
        invalid,
        "fieldID not match with field name");
    FakeCluster strict =
        new FakeCluster(
            FakeCluster.collection(
                /* shards= */ 1,
                List.of(
                    FakeCluster.primaryKeyField(DataType.INT64, /* autoId= */ false),
                    FakeCluster.vectorField())));
    assertRejected(
        strict.proxy().search(CONTEXT, search(params("group_by_field", "color"))),
        ErrorCode.FIELD_NOT_FOUND,
        "groupBy field not found in schema");
    FieldSchema bits =
        FieldSchema.of(101, "v", DataType.BINARY_VECTOR).withTypeParams(Map.of("dim", "16"));
    FakeCluster binary =
        new FakeCluster(
            FakeCluster.collection(
                /* shards= */ 1,
                List.of(FakeCluster.primaryKeyField(DataType.INT64, /* autoId= */ false), bits)));
    assertRejected(
        binary.proxy().search(CONTEXT, search(params("group_by_field", "v"))),
        ErrorCode.SEGCORE,
        "not support search_group_by operation based on binary vector column");
  }

  @Test
  void rejectsGroupingOnIvfPq() {
    cluster.indexType = "IVF_PQ";

    assertSearchRejected(
        params("group_by_field", "n"),
        ErrorCode.SEGCORE,
        "Failed to group_by, current index:IVF_PQ doesn't support");
  }

  @Test
  void rejectsInvalidOrderBy() {
    ErrorCode invalid = ErrorCode.PARAMETER_INVALID;
    assertSearchRejected(
        params("order_by_fields", "v"),
        invalid,
        "order_by field 'v' has unsortable type FloatVector; supported types: bool,");
    assertSearchRejected(
        params("order_by_fields", "n:up"),
        invalid,
        "invalid order direction 'up' for field 'n', expected 'asc' or 'desc'");
    assertSearchRejected(
        params("order_by_fields", "n", "iterator", "True"),
        invalid,
        "order_by is not supported when using search iterator");
    assertSearchRejected(
        params("order_by_fields", "n[0]"),
        invalid,
        "order_by field 'n[0]' does not exist in collection schema");
  }

  @Test
  void requiresAnnsFieldWithSeveralVectorFields() {
    FieldSchema second =
        FieldSchema.of(105, "w", DataType.FLOAT_VECTOR).withTypeParams(Map.of("dim", "2"));
    cluster.meta =
        FakeCluster.collection(
            /* shards= */ 1,
            List.of(
                FakeCluster.primaryKeyField(DataType.INT64, /* autoId= */ false),
                FakeCluster.vectorField(),
                second));

    assertSearchRejected(
        params(),
        ErrorCode.PARAMETER_INVALID,
        "multiple anns_fields exist, please specify a anns_field in search_params");
  }

  @Test
  void rejectsUnknownOrUnloadedPartitions() {
    ReadTarget unknown = new ReadTarget("default", "c", List.of("nope"), "", Map.of(), List.of());
    ReadTarget unloaded = new ReadTarget("default", "c", List.of("p1"), "", Map.of(), List.of());

    assertRejected(
        proxy.search(CONTEXT, new SearchRequest(unknown, queries(1), params(), STRONG)),
        ErrorCode.PARAMETER_INVALID,
        "partition name nope not found");
    assertRejected(
        proxy.search(CONTEXT, new SearchRequest(unloaded, queries(1), params(), STRONG)),
        ErrorCode.PARTITION_NOT_LOADED,
        "partition not loaded");
    assertThat(cluster.routeLookups).isEqualTo(2);
  }

  @Test
  void refreshesRouteWhenShardMoves() {
    cluster.readFailures.add(DbException.of(ErrorCode.CHANNEL_NOT_AVAILABLE));

    CompletableFuture<SearchResponse> response = proxy.search(CONTEXT, search(params()));
    cluster.threads.await(response, Duration.ofSeconds(1));

    assertThat(cluster.routeLookups).isEqualTo(2);
    assertThat(cluster.reads).hasSize(1);
  }

  @Test
  void retriesWithCachedRouteWhileCoordinatorIsAway() {
    proxy.search(CONTEXT, search(params())).join();
    cluster.isCoordinatorAway = true;
    for (int i = 0; i < 3; i++) {
      cluster.readFailures.add(DbException.of(ErrorCode.NODE_NOT_AVAILABLE));
    }

    cluster.threads.await(proxy.search(CONTEXT, search(params())), Duration.ofSeconds(1));

    assertThat(cluster.routeLookups).isEqualTo(2);
  }

  @Test
  void readsRotateAmongReplicasAndFailOverWithoutDelay() {
    cluster.replicas = 2;
    proxy.search(CONTEXT, search(params())).join();
    proxy.search(CONTEXT, search(params())).join();
    assertThat(cluster.reads)
        .extracting(read -> read.scope().replica())
        .containsExactlyInAnyOrder(0, 1);

    cluster.readFailures.add(DbException.of(ErrorCode.NODE_NOT_AVAILABLE));
    assertThat(proxy.search(CONTEXT, search(params()))).isCompleted();
    assertThat(cluster.routeLookups).as("the replica may have moved").isEqualTo(2);
  }

  @Test
  void waitsBrieflyForLoadingCollection() {
    cluster.loadingUntilNanos =
        cluster.threads.clock().nanoTime() + Duration.ofSeconds(5).toNanos();
    CompletableFuture<SearchResponse> response = proxy.search(CONTEXT, search(params()));
    cluster.threads.await(response, Duration.ofSeconds(6));
    assertThat(cluster.reads).hasSize(1);

    node.invalidate(CONTEXT, ProxyCacheService.InvalidateCache.EVERYTHING).join();
    cluster.loadingUntilNanos = Long.MAX_VALUE;
    assertThatThrownBy(() ->
            cluster.threads.await(proxy.search(CONTEXT, search(params())), Duration.ofSeconds(12)))
        .hasMessageContaining("collection not fully loaded[collection=7]");
  }

  @Test
  void waitsForLoadingPartition() {
    cluster.loadingPartitions = List.of(FakeCluster.OTHER_PARTITION);
    ReadTarget loading = new ReadTarget("default", "c", List.of("p1"), "", Map.of(), List.of());

    CompletableFuture<SearchResponse> response =
        proxy.search(CONTEXT, new SearchRequest(loading, queries(1), params(), STRONG));
    cluster.threads.advance(Duration.ofSeconds(2));
    assertThat(response).isNotDone();

    cluster.loadedPartitions = List.of(FakeCluster.DEFAULT_PARTITION, FakeCluster.OTHER_PARTITION);
    cluster.loadingPartitions = List.of();
    cluster.threads.await(response, Duration.ofSeconds(1));
    assertThat(cluster.reads).hasSize(1);
  }

  @Test
  void refreshesRouteWhenLeaderIsOffline() {
    proxy.search(CONTEXT, search(params())).join();
    cluster.offlineNodes.add(cluster.leader);
    cluster.leader = new NodeId(2);

    CompletableFuture<SearchResponse> response = proxy.search(CONTEXT, search(params()));
    cluster.threads.await(response, Duration.ofSeconds(1));

    assertThat(cluster.routeLookups).isEqualTo(2);
  }

  @Test
  void usesRoutesAndSchemasUntilTheyAreInvalidated() {
    proxy.search(CONTEXT, search(params())).join();
    proxy.search(CONTEXT, search(params())).join();
    assertThat(cluster.routeLookups).isEqualTo(1);
    assertThat(cluster.collectionLookups).isEqualTo(1);

    node.invalidate(
            CONTEXT,
            new ProxyCacheService.InvalidateCache("default", List.of("c"), FakeCluster.COLLECTION))
        .join();
    proxy.search(CONTEXT, search(params())).join();

    assertThat(cluster.routeLookups).isEqualTo(2);
    assertThat(cluster.collectionLookups).isEqualTo(2);

    node.invalidate(CONTEXT, ProxyCacheService.InvalidateCache.EVERYTHING).join();
    proxy.search(CONTEXT, search(params())).join();

    assertThat(cluster.routeLookups).isEqualTo(3);
    assertThat(cluster.collectionLookups).isEqualTo(3);
  }

  @Test
  void iteratorResumesAfterBoundAtSameReadTimestamp() {
    cluster.reader = request -> hits(request, keys(1, 2), 0.5f, 0.75f);
    Map<String, String> first =
        params("iterator", "True", "search_iter_v2", "True", "search_iter_batch_size", "2");

    SearchResponse page = proxy.search(CONTEXT, search(first)).join();

    // The first timestamp pins the snapshot, and the page is read at the next.
    assertThat(page.paging().sessionTs()).isEqualTo(new HybridTs(FakeCluster.FIRST_TS + 1));
    assertThat(page.paging().token()).hasSize(36);
    assertThat(page.paging().lastBound()).isEqualTo(0.75f);

    Map<String, String> next = new HashMap<>(first);
    next.put("search_iter_id", String.valueOf(page.paging().token()));
    next.put("search_iter_last_bound", "0.75");
    Consistency session =
        new Consistency(
            /* useDefault= */ true, ConsistencyLevel.STRONG, page.paging().sessionTs().value());
    cluster.reader = FakeCluster::emptyResponse;
    SearchResponse end =
        proxy.search(CONTEXT, new SearchRequest(target(""), queries(1), next, session)).join();

    ReadRequest.Search read = (ReadRequest.Search) cluster.reads.get(1);
    // The batch size plus one hit to detect ties.
    assertThat(read.target().k()).isEqualTo(3);
    assertThat(Float.parseFloat(String.valueOf(read.target().params().get("range_filter"))))
        .isEqualTo(Math.nextUp(0.75f));
    assertThat(read.target().params()).containsKey("radius");
    assertThat(read.guarantee().readTs()).isEqualTo(page.paging().sessionTs());
    assertThat(end.paging().lastBound()).isEqualTo(0.75f);
    assertThat(end.paging().token()).isEqualTo(page.paging().token());
    assertThat(end.paging().sessionTs()).isEqualTo(HybridTs.ZERO);
  }

  @Test
  void iteratorPageNeverSplitsTies() {
    Map<String, String> params =
        params("iterator", "True", "search_iter_v2", "True", "search_iter_batch_size", "2");
    params.put("params", "{\"ef\": 2}");
    cluster.reader = request -> hits(request, keys(1, 2, 3), 0.5f, 0.75f, 0.75f);

    SearchResponse shorter = proxy.search(CONTEXT, search(params)).join();

    assertThat(shorter.keys()).isEqualTo(PrimaryKeys.of(1L));
    assertThat(shorter.paging().lastBound()).isEqualTo(0.5f);

    params.put("search_iter_last_bound", "0.5");
    cluster.reader =
        request ->
            ((ReadRequest.Search) request).target().k() == 3
                ? hits(request, keys(2, 3, 4), 0.75f, 0.75f, 0.75f)
                : hits(request, keys(2, 3, 4, 5), 0.75f, 0.75f, 0.75f, 0.75f);

    SearchResponse longer = proxy.search(CONTEXT, search(params)).join();

    assertThat(longer.keys()).isEqualTo(PrimaryKeys.of(2L, 3L, 4L, 5L));
    assertThat(longer.paging().lastBound()).isEqualTo(0.75f);
    ReadRequest.Search ties = (ReadRequest.Search) cluster.reads.getLast();
    assertThat(ties.target().params())
        .containsEntry("ef", "2")
        .containsEntry("range_filter", "0.75")
        .containsEntry("radius", Float.toString(Math.nextUp(0.75f)));
    assertThat(ties.guarantee().readTs()).isNotNull();
  }

  @Test
  void rejectsInvalidIteratorParameters() {
    Map<String, String> v2 = params("iterator", "True", "search_iter_v2", "True");
    assertSearchRejected(v2, ErrorCode.PARAMETER_MISSING, "batch size is required");
    Map<String, String> badToken = new HashMap<>(v2);
    badToken.put("search_iter_batch_size", "10");
    badToken.put("search_iter_id", "abc");
    assertSearchRejected(badToken, ErrorCode.PARAMETER_INVALID, "invalid token format");
    assertSearchRejected(
        params("collection_id", "8"),
        ErrorCode.PARAMETER_INVALID,
        "alias or database may have been changed");
  }

  @Test
  void fusesHybridSearches() {
    List<String> filters = new ArrayList<>();
    cluster.reader =
        request -> {
          filters.add(request.filter());
          return request.filter().equals("n > 1")
              ? hits(request, keys(1, 2), 0.1f, 0.2f)
              : hits(request, keys(2, 3), 0.1f, 0.2f);
        };
    SearchRequest one = new SearchRequest(target("n > 1"), queries(1), Map.of(), STRONG);
    SearchRequest two = new SearchRequest(target("n > 2"), queries(1), Map.of(), STRONG);
    HybridSearchRequest request =
        new HybridSearchRequest(
            target("", "n"),
            List.of(one, two),
            Map.of("limit", "2", "strategy", "rrf", "params", "{\"k\":60}"),
            STRONG,
            FunctionScore.NONE);

    SearchResponse response = proxy.hybridSearch(CONTEXT, request).join();

    assertThat(filters).containsExactly("n > 1", "n > 2");
    assertThat(response.keys()).isEqualTo(PrimaryKeys.of(2L, 1L));
    assertThat(response.fields().columns().get(0).column().longAt(0)).isEqualTo(20);
    assertThat(((ReadRequest.Search) cluster.reads.get(0)).target().k()).isEqualTo(2);
    assertThat(cluster.reads.get(0).guarantee()).isEqualTo(cluster.reads.get(1).guarantee());
  }

  @Test
  void rejectsInvalidRankParameters() {
    SearchRequest sub = new SearchRequest(target(""), queries(1), params(), STRONG);
    assertRejected(
        proxy.hybridSearch(
            CONTEXT,
            new HybridSearchRequest(
                target(""), List.of(sub), Map.of(), STRONG, FunctionScore.NONE)),
        ErrorCode.PARAMETER_MISSING,
        "limit not found in rank_params");
    assertRejected(
        proxy.hybridSearch(
            CONTEXT,
            new HybridSearchRequest(
                target(""),
                List.of(sub),
                Map.of("limit", "1", "strategy", "weighted", "params", "{\"weights\":[2]}"),
                STRONG,
                FunctionScore.NONE)),
        ErrorCode.PARAMETER_INVALID,
        "rank param weight should be in range [0, 1]");
    assertRejected(
        proxy.hybridSearch(
            CONTEXT,
            new HybridSearchRequest(
                target(""),
                List.of(sub),
                Map.of("limit", "1", "strategy", "magic"),
                STRONG,
                FunctionScore.NONE)),
        ErrorCode.PARAMETER_INVALID,
        "unsupported rank type magic");
  }

  private static FunctionScore function(List<String> inputs, String... params) {
    Map<String, String> pairs = new HashMap<>();
    for (int i = 0; i < params.length; i += 2) {
      pairs.put(params[i], params[i + 1]);
    }
    return new FunctionScore(
        List.of(new FunctionScore.Function("Rerank", inputs, List.of(), pairs)), Map.of());
  }

  private CompletableFuture<SearchResponse> reranked(FunctionScore score, String... params) {
    return proxy.search(
        CONTEXT,
        new SearchRequest(
            target(""),
            queries(1),
            params(params),
            STRONG,
            score,
            /* keys= */ null,
            /* highlighter= */ null,
            /* buckets= */ null));
  }

  @Test
  void rejectsScoreOptionsThatWouldHaveNoEffect() {
    for (String reranker : List.of("boost", "rrf")) {
      assertRejected(
          reranked(function(List.of(), "reranker", reranker, "weight", "2", "field_score", "n")),
          ErrorCode.PARAMETER_INVALID,
          "field_score is not supported");
    }
    assertRejected(
        reranked(function(List.of(), "reranker", "boost", "weight", "2", "filters", "n > 1")),
        ErrorCode.PARAMETER_INVALID,
        "unknown boost param filters");
  }

  @Test
  void weightedFusionNormalizesUnlessToldOtherwise() {
    cluster.reader = request -> hits(request, keys(1, 2), 1f, 3f);
    FunctionScore plain = function(List.of(), "reranker", "weighted", "weights", "[1]");
    FunctionScore raw =
        function(List.of(), "reranker", "weighted", "weights", "[1]", "norm_score", "false");

    assertThat(reranked(plain).join().scores()).startsWith(0.5f);
    assertThat(reranked(raw).join().scores()).containsExactly(1f, 3f);
  }

  @Test
  void rejectsInvalidRerankers() {
    ErrorCode invalid = ErrorCode.PARAMETER_INVALID;
    List<String> none = List.of();
    assertRejected(
        reranked(function(none, "reranker", "magic")),
        invalid,
        "unsupported reranker magic, must be one of [decay, model, rrf, weighted]");
    assertRejected(
        reranked(function(List.of("n"), "reranker", "model")),
        invalid,
        "model input field n must be VarChar, got Int64");
    assertRejected(
        reranked(function(List.of("n"), "reranker", "decay", "origin", "1", "scale", "1")),
        ErrorCode.PARAMETER_MISSING,
        "decay function not specified");
    assertRejected(
        reranked(function(List.of("id"), "reranker", "decay", "origin", "1")),
        ErrorCode.PARAMETER_MISSING,
        "decay scale not specified");
    assertRejected(
        reranked(function(List.of("id", "n"), "reranker", "decay", "origin", "1", "scale", "1")),
        invalid,
        "decay reranker requires exactly 1 input field, got 2");
    assertRejected(
        reranked(
            function(
                List.of("id"), "reranker", "decay", "origin", "1", "scale", "1", "offset", "-1.0")),
        invalid,
        "decay: offset must be >= 0, got -1.0");
    assertRejected(
        reranked(function(none, "reranker", "weighted", "weights", "[0.5, 0.5]")),
        invalid,
        "the length of weights param mismatch with ann search requests");
    assertRejected(
        reranked(function(none, "reranker", "rrf", "k", "0")),
        invalid,
        "The rank params k should be in range (0, 16384)");
    assertRejected(
        reranked(function(none, "reranker", "boost")),
        ErrorCode.QUERY_PLAN,
        "must set weight params for weight scorer");
    for (String weight : List.of("NaN", "1e39", "-Infinity", "x")) {
      assertRejected(
          reranked(function(none, "reranker", "boost", "weight", weight)),
          ErrorCode.QUERY_PLAN,
          "parse function scorer weight params failed: " + weight);
    }
    assertRejected(
        reranked(function(List.of("id"), "reranker", "decay", "origin", "NaN", "scale", "1")),
        invalid,
        "decay param origin: NaN is not a number");
    assertRejected(
        reranked(function(none, "reranker", "boost", "weight", "2"), "group_by_field", "n"),
        ErrorCode.QUERY_PLAN,
        "don't support use segment scorer with group_by or search_iterator");
  }

  @Test
  void sendsBoostsToTheShards() {
    reranked(
            function(
                List.of(),
                "reranker",
                "boost",
                "weight",
                "1.5",
                "filter",
                "n > 3",
                "random_score",
                "{\"seed\": 7}"))
        .join();

    assertThat(((ReadRequest.Search) cluster.reads.get(0)).boosting())
        .isEqualTo(
            new ReadRequest.Boosting(
                List.of(
                    new ReadRequest.Boost(
                        "n > 3",
                        1.5f,
                        new ReadRequest.RandomScore(
                            7, FakeCluster.primaryKeyField(DataType.INT64, /* autoId= */ false)))),
                /* sumScores= */ false,
                /* sumFunctions= */ false));
  }

  private void assertKeysRejected(PrimaryKeys keys, String message) {
    SearchRequest request =
        new SearchRequest(
            target(""),
            SearchRequest.Queries.NONE,
            params(),
            STRONG,
            FunctionScore.NONE,
            keys,
            /* highlighter= */ null,
            /* buckets= */ null);
    assertRejected(proxy.search(CONTEXT, request), ErrorCode.PARAMETER_INVALID, message);
  }

  @Test
  void rejectsSearchByDuplicateMistypedOrMissingKeys() {
    assertKeysRejected(PrimaryKeys.of(1L, 2L, 1L), "duplicate IDs found in search request");
    assertKeysRejected(PrimaryKeys.of("a"), "primary key is int64, but IDs type mismatch");
    assertKeysRejected(
        PrimaryKeys.of(4L), "some of the provided primary key IDs do not exist: missing IDs = [4]");
  }

  private QueryResponse query(ReadTarget target, Map<String, String> params) {
    return proxy.query(CONTEXT, new QueryRequest(target, params, STRONG)).join();
  }

  @Test
  void queryReturnsPrimaryKeysInAscendingOrder() {
    FakeCluster sharded = new FakeCluster(FakeCluster.collection(/* shards= */ 2));
    sharded.reader =
        request -> {
          boolean first = request.scope().vchannel().equals(sharded.meta.vchannels().get(0));
          ReadResponse.Hits rows =
              (ReadResponse.Hits) hits(request, first ? keys(1, 5) : keys(2, 3), 0, 0);
          return new ReadResponse.Rows(rows.keys(), rows.fields(), rows.cost());
        };

    QueryResponse response =
        sharded
            .proxy()
            .query(
                CONTEXT,
                new QueryRequest(
                    target("n >= 0", "n"), Map.of("limit", "2", "offset", "1"), STRONG))
            .join();

    assertThat(((ReadRequest.Query) sharded.reads.get(0)).limit()).isEqualTo(3);
    assertThat(response.columns()).extracting(column -> column.name()).containsExactly("id", "n");
    assertThat(PrimaryKeys.ofColumn(response.columns().get(0).column()))
        .isEqualTo(PrimaryKeys.of(2L, 3L));
    assertThat(response.columns().get(1).column().longAt(0)).isEqualTo(20);
    assertThat(response.primaryField()).isEqualTo("id");
  }

  @Test
  void countsRowsOfAllShards() {
    FakeCluster sharded = new FakeCluster(FakeCluster.collection(/* shards= */ 3));
    sharded.reader = request -> new ReadResponse.Counted(5, FakeCluster.cost(request));

    QueryResponse response =
        sharded
            .proxy()
            .query(CONTEXT, new QueryRequest(target("", "Count(*)"), Map.of(), STRONG))
            .join();

    assertThat(response.columns().get(0).name()).isEqualTo("count(*)");
    assertThat(response.columns().get(0).column().longAt(0)).isEqualTo(15);
  }

  @Test
  void queryIteratorFixesItsReadTimestampWithTheFirstPage() {
    Map<String, String> page = Map.of("limit", "10", "iterator", "True");

    QueryResponse response = query(target("id > 3"), page);

    // The first timestamp pins the snapshot, and the page is read at the next.
    assertThat(response.sessionTs()).isEqualTo(new HybridTs(FakeCluster.FIRST_TS + 1));
  }

  private void assertQueryRejected(ReadTarget target, Map<String, String> params, String message) {
    assertRejected(
        proxy.query(CONTEXT, new QueryRequest(target, params, STRONG)),
        ErrorCode.PARAMETER_INVALID,
        message);
  }

  @Test
  void rejectsInvalidQueries() {
    assertQueryRejected(target("", "n"), Map.of(), "empty expression should be used with limit");
    assertQueryRejected(
        target("", "count(*)"),
        Map.of("limit", "5"),
        "count entities with pagination is not allowed");
    assertQueryRejected(
        target("n > 1"),
        Map.of("limit", "16384", "offset", "1"),
        "(offset+limit) should be in range [1, 16384], but got 16385");
    assertQueryRejected(target("n > 1"), Map.of("limit", "x"), "limit [x] is invalid");
    assertQueryRejected(
        target("n >"), Map.of(), "failed to create query plan: cannot parse expression: n >");
    assertQueryRejected(target("n > 1", "x.y"), Map.of(), "parse output field name failed: x.y");
    cluster.loaded = false;
    assertRejected(
        proxy.query(CONTEXT, new QueryRequest(target("n > 1"), Map.of(), STRONG)),
        ErrorCode.COLLECTION_NOT_LOADED,
        "collection not loaded[collection=7]");
  }
}
