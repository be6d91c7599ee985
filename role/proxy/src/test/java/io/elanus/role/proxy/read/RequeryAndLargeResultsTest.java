package io.elanus.role.proxy.read;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.FieldId;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.MemoryUse;
import io.elanus.base.memory.Reservation;
import io.elanus.base.schema.ConsistencyLevel;
import io.elanus.base.schema.DataType;
import io.elanus.common.ingest.NamedColumn;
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
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.ReadRequest;
import io.elanus.wire.service.ReadResponse;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// Tests requeries and large results. Two fake shards hold the even and the odd keys, and all hits
/// have the same score.
///
/// A [Requery] fetches the output fields of the final rows in a second round. The only output here
/// is the dynamic field, whose unbounded size makes that worthwhile.
class RequeryAndLargeResultsTest {
  private static final CallContext CONTEXT = CallContext.background("test");
  private static final Consistency EVENTUALLY =
      new Consistency(
          /* useDefault= */ false, ConsistencyLevel.EVENTUALLY, /* guaranteeTimestamp= */ 0);
  private static final FieldId DYNAMIC_FIELD_ID = FakeCluster.dynamicField().id();
  private static final ReadTarget TARGET =
      new ReadTarget("default", "c", List.of(), "", Map.of(), List.of("$meta"));
  private static final int ROWS = 40_000;

  private final FakeCluster cluster = new FakeCluster(FakeCluster.collection(/* shards= */ 2));
  private final ProxyApi proxy = cluster.proxy();

  /// The number of rows for which the shards have returned fields.
  private int fetchedRows;

  /// The number of rows that a count reports per key; more than one simulates duplicate keys.
  private int copiesPerKey = 1;

  @BeforeEach
  void installFakeShards() {
    cluster.reader = this::read;
  }

  private ReadResponse read(ReadRequest request) {
    int shard = cluster.meta.vchannels().indexOf(request.scope().vchannel());
    LongStream stored =
        request.filter().startsWith("id in")
            ? Pattern.compile("\\d+")
                .matcher(request.filter())
                .results()
                .mapToLong(key -> Long.parseLong(key.group()))
                .sorted()
            : LongStream.range(0, ROWS);
    long limit =
        switch (request) {
          case ReadRequest.Search search -> search.target().k();
          case ReadRequest.Query query when query.limit() >= 0 -> query.limit();
          default -> ROWS;
        };
    long[] keys = stored.filter(key -> key % 2 == shard).limit(limit).toArray();
    ReadResponse.Cost cost = FakeCluster.cost(request);
    return switch (request) {
      case ReadRequest.Search search ->
          new ReadResponse.Hits(
              new int[] {keys.length},
              PrimaryKeys.of(keys),
              new float[keys.length],
              fields(keys, search.outputs()),
              ROWS,
              cost);
      case ReadRequest.Query query ->
          new ReadResponse.Rows(PrimaryKeys.of(keys), fields(keys, query.outputs()), cost);
      default -> new ReadResponse.Counted((long) copiesPerKey * keys.length, cost);
    };
  }

  private ColumnBatch fields(long[] keys, List<FieldId> outputs) {
    if (outputs.isEmpty()) {
      return new ColumnBatch(keys.length, Map.of());
    }
    fetchedRows += keys.length;
    ColumnBuilder values = new ColumnBuilder(DataType.JSON, /* dim= */ 0, keys.length);
    Arrays.stream(keys).forEach(key -> values.addString(json(key)));
    return new ColumnBatch(keys.length, Map.of(DYNAMIC_FIELD_ID, values.build()));
  }

  private static String json(long key) {
    return "{\"key\":" + key + "}";
  }

  private static SearchRequest search(Map<String, String> params) {
    return new SearchRequest(
        TARGET,
        new SearchRequest.Queries(DataType.FLOAT_VECTOR, List.of(new byte[8]), 1),
        params,
        EVENTUALLY);
  }

  private static void assertRows(List<NamedColumn> columns, long first, int count) {
    Column values = columns.getLast().column();
    assertThat(IntStream.range(0, values.rows()).mapToObj(values::stringAt).toList())
        .isEqualTo(
            LongStream.range(first, first + count)
                .mapToObj(RequeryAndLargeResultsTest::json)
                .toList());
  }

  @Test
  void hybridSearchFetchesFieldsOfFinalHitsOnly() {
    SearchRequest part = search(Map.of("topk", "1000"));
    var request =
        new HybridSearchRequest(
            TARGET,
            List.of(part, part),
            Map.of("limit", "5", "strategy", "rrf", "params", "{\"k\":60}"),
            EVENTUALLY,
            FunctionScore.NONE);

    SearchResponse response = cluster.threads.await(proxy.hybridSearch(CONTEXT, request));

    assertRows(response.fields().columns(), /* first= */ 0, /* count= */ 5);
    assertThat(fetchedRows).isEqualTo(5);
    assertThat(cluster.reads.getLast().guarantee().readTs())
        .isEqualTo(FakeCluster.cost(cluster.reads.getFirst()).readTs());
  }

  @Test
  void rowsBeforeTheOffsetAreNotFetched() {
    SearchResponse hits =
        cluster.threads.await(proxy.search(CONTEXT, search(Map.of("topk", "3", "offset", "2000"))));
    QueryResponse rows =
        cluster.threads.await(
            proxy.query(
                CONTEXT,
                new QueryRequest(TARGET, Map.of("limit", "8000", "offset", "2000"), EVENTUALLY)));

    assertRows(hits.fields().columns(), /* first= */ 2000, /* count= */ 3);
    assertRows(rows.columns(), /* first= */ 2000, /* count= */ 8000);
    assertThat(fetchedRows).isEqualTo(8003);
  }

  @Test
  void fieldsOfDuplicateKeysComeFromTheRankedRows() {
    copiesPerKey = 2;

    SearchResponse hits =
        cluster.threads.await(proxy.search(CONTEXT, search(Map.of("topk", "3", "offset", "2000"))));

    assertRows(hits.fields().columns(), /* first= */ 2000, /* count= */ 3);
    assertThat(cluster.reads).noneMatch(ReadRequest.Query.class::isInstance);
  }

  @Test
  void smallSearchTakesOneRoundTrip() {
    cluster.threads.await(proxy.search(CONTEXT, search(Map.of("topk", "100"))));

    assertThat(cluster.reads).hasSize(2);
  }

  @Test
  void iteratorReturnsMoreTiesThanTheLargestTopK() {
    Map<String, String> params =
        Map.of(
            "topk",
            "10",
            "iterator",
            "True",
            "search_iter_v2",
            "True",
            "search_iter_batch_size",
            "10");

    SearchResponse page = cluster.threads.await(proxy.search(CONTEXT, search(params)));

    assertRows(page.fields().columns(), /* first= */ 0, ROWS);
    assertThat(cluster.reads)
        .allMatch(read -> ((ReadRequest.Search) read).target().options().exhaustive());
  }

  @Test
  void mergeThatCanNeverFitNamesTheSetting() {
    Reservation memory =
        new MemoryBudget(/* heapBytes= */ 512 << 10, /* offHeapBytes= */ 1 << 20)
            .pool(MemoryUse.REQUESTS)
            .open("the request");

    var response = proxy.search(CONTEXT.withMemory(memory), search(Map.of("topk", "16000")));

    assertThatThrownBy(() -> cluster.threads.await(response))
        .hasMessageContaining(MemoryBudget.SETTING);
  }

  @Test
  void retriesReadAfterMemoryContention() {
    cluster.readFailures.add(DbException.of(ErrorCode.RATE_LIMIT));

    SearchResponse hits =
        cluster.threads.await(
            proxy.search(CONTEXT, search(Map.of("topk", "3"))), Duration.ofSeconds(1));

    assertRows(hits.fields().columns(), /* first= */ 0, /* count= */ 3);
  }
}
