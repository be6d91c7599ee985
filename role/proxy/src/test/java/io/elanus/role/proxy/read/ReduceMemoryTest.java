package io.elanus.role.proxy.read;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.MemoryUse;
import io.elanus.base.memory.Reservation;
import io.elanus.base.schema.ConsistencyLevel;
import io.elanus.base.schema.DataType;
import io.elanus.role.proxy.api.Consistency;
import io.elanus.role.proxy.api.QueryRequest;
import io.elanus.role.proxy.api.ReadTarget;
import io.elanus.role.proxy.api.SearchRequest;
import io.elanus.role.proxy.api.TemplateArgument;
import io.elanus.role.proxy.node.FakeCluster;
import io.elanus.role.proxy.node.ProxyNode;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.ReadRequest;
import io.elanus.wire.service.ReadResponse;
import io.elanus.wire.status.WireStatus;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// The final reduce stays within the memory budget (rule R-12). The fake shards reserve nothing and
/// return only keys, so every reserved byte is the reduce's own.
class ReduceMemoryTest {
  private static final int ROWS = 16_000;
  private static final Consistency STRONG =
      new Consistency(
          /* useDefault= */ false, ConsistencyLevel.STRONG, /* guaranteeTimestamp= */ 0);
  private static final ReadTarget TARGET =
      new ReadTarget("default", "c", List.of(), "id >= 0", Map.of(), List.of());

  private final FakeCluster cluster = new FakeCluster(FakeCluster.collection(/* shards= */ 2));

  /// Returns `ROWS` keys: the even ones from shard 0 and the odd ones from shard 1.
  private ReadResponse shardResponse(ReadRequest request) {
    int shard = cluster.meta.vchannels().indexOf(request.scope().vchannel());
    PrimaryKeys keys =
        PrimaryKeys.of(LongStream.range(0, ROWS).map(row -> 2 * row + shard).toArray());
    ColumnBatch fields = new ColumnBatch(ROWS, Map.of());
    return request instanceof ReadRequest.Search
        ? new ReadResponse.Hits(
            new int[] {ROWS}, keys, new float[ROWS], fields, ROWS, FakeCluster.cost(request))
        : new ReadResponse.Rows(keys, fields, FakeCluster.cost(request));
  }

  private void read(String kind, MemoryBudget budget) {
    cluster.reader = this::shardResponse;
    try (ProxyNode node = cluster.node();
        Reservation memory = budget.pool(MemoryUse.REQUESTS).open("the request")) {
      CallContext context = CallContext.background("test").withMemory(memory);
      String limit = Integer.toString(ROWS);
      if (kind.equals("search")) {
        SearchRequest.Queries vector =
            new SearchRequest.Queries(DataType.FLOAT_VECTOR, List.of(new byte[8]), 1);
        cluster.threads.await(
            node.clientApi()
                .search(context, new SearchRequest(TARGET, vector, Map.of("topk", limit), STRONG)));
      } else {
        cluster.threads.await(
            node.clientApi()
                .query(context, new QueryRequest(TARGET, Map.of("limit", limit), STRONG)));
      }
    }
  }

  @Test
  void rejectsFiltersThatExpandBeyondTheBudget() {
    Map<String, TemplateArgument> templates =
        Map.of(
            "ids",
            new TemplateArgument.ListOf(Collections.nCopies(1000, new TemplateArgument.Int64(1))));
    try (ProxyNode node = cluster.node()) {
      for (String filter :
          List.of(
              "id in " + Collections.nCopies(100_000, 1),
              "id in {ids} or ".repeat(100) + "id == 1")) {
        CallContext context =
            CallContext.background("test")
                .withMemory(
                    new MemoryBudget(/* heapBytes= */ 4 << 20, /* offHeapBytes= */ 0)
                        .pool(MemoryUse.REQUESTS)
                        .open("the request"));
        ReadTarget target = new ReadTarget("default", "c", List.of(), filter, templates, List.of());

        assertThatThrownBy(() ->
                cluster.threads.await(
                    node.clientApi().query(context, new QueryRequest(target, Map.of(), STRONG))))
            .hasMessageContaining(MemoryBudget.SETTING);
      }
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"search", "query"})
  void rejectsAReduceThatExceedsTheBudget(String kind) {
    MemoryBudget large = new MemoryBudget(/* heapBytes= */ 64 << 20, /* offHeapBytes= */ 1 << 20);
    MemoryBudget small = new MemoryBudget(/* heapBytes= */ 128 << 10, /* offHeapBytes= */ 1 << 20);

    read(kind, large);
    assertThatThrownBy(() -> read(kind, small))
        .hasMessageContaining(MemoryBudget.SETTING)
        .matches(failure -> !WireStatus.classify(failure).isRetriable());

    assertThat(large.reservedBytes()).isZero();
    assertThat(small.reservedBytes()).isZero();
  }
}
