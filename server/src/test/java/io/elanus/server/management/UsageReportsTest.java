package io.elanus.server.management;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.work.FairKey;
import io.elanus.role.proxy.api.Visibility;
import io.elanus.role.proxy.usage.Tally.Measure;
import io.elanus.role.proxy.usage.UsageLedger;
import io.elanus.server.management.UsageReports.Report;
import io.elanus.testkit.TestThreads;
import io.elanus.wire.access.Caller;
import io.elanus.wire.access.Operation;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.NodeService;
import io.elanus.wire.service.NodeService.Usage;
import io.elanus.wire.service.NodeService.UserUsage;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

/// Tests the series of one process, and the report that sums all processes.
class UsageReportsTest {
  private final TestThreads threads = new TestThreads();
  private final FakeProcess local = new FakeProcess();
  private final List<NodeService> processes = new ArrayList<>(List.of(local));
  private final UsageReports reports =
      new UsageReports(local.ledger, local, () -> processes, threads);

  /// As the coordinator, it knows every user, and every collection by the name `prefix + id`.
  private final class FakeProcess implements NodeService {
    final UsageLedger ledger = new UsageLedger(threads.clock());
    String prefix = "c";
    boolean isDown;

    @Override
    public CompletableFuture<RecentUsage> usage(CallContext context, ListUsage request) {
      return isDown
          ? CompletableFuture.failedFuture(DbException.of(ErrorCode.SERVICE_UNAVAILABLE))
          : CompletableFuture.completedFuture(ledger.recent());
    }

    @Override
    public CompletableFuture<Identities> identify(CallContext context, Identify request) {
      return isDown
          ? new CompletableFuture<>()
          : CompletableFuture.completedFuture(
              new Identities(
                  request.collections().stream().map(this::describe).toList(),
                  request.users(),
                  LongStream.range(0, 100).mapToObj(CollectionId::new).map(this::describe).toList(),
                  /* totalRows= */ 1000,
                  /* totalBytes= */ 5000));
    }

    private CollectionSize describe(CollectionId id) {
      return new CollectionSize(id, prefix, prefix + id.value(), /* rows= */ 2, /* bytes= */ 30);
    }

    @Override
    public CompletableFuture<NodeReport> describe(CallContext context, DescribeNode request) {
      throw new AssertionError();
    }

    @Override
    public CompletableFuture<Inspection> inspect(CallContext context, Inspect request) {
      throw new AssertionError();
    }

    void call(String user, long collection, Operation operation) {
      Caller caller = new Caller(user, operation, "");
      caller.account().chargeTo(new CollectionId(collection));
      ledger.record(
          caller,
          new UsageLedger.Call(
              operation,
              Measure.SUCCEEDED,
              /* latencyNanos= */ 3_000_000,
              /* cpuNanos= */ 0,
              /* rows= */ 4));
    }
  }

  private String scrape(String totals) {
    var series = reports.series(/* nodeId= */ 7, /* withSizes= */ true);
    return threads.await(series, Duration.ofSeconds(1)).mergeInto(totals);
  }

  @Test
  void seriesOfMilvusGetItsLabelsAndReplaceTheirTotals() {
    local.call("ann", 1, Operation.SEARCH);
    String names = "{node_id=\"7\",db_name=\"c\",collection_name=\"c1\"";

    String page =
        scrape(
            """
            # HELP milvus_proxy_sq_latency Total.
            # TYPE milvus_proxy_sq_latency histogram
            milvus_proxy_sq_latency_count{total="1"} 9
            milvus_proxy_req_count{total="1"} 9
            milvus_proxy_req_latency_count 9
            """);

    assertThat(page).doesNotContain("total=", "Total.");
    assertThat(page.lines())
        .containsOnlyOnce("# TYPE milvus_proxy_sq_latency histogram")
        .contains(
            "milvus_proxy_req_latency_count 9",
            "milvus_proxy_req_count" + names + ",function_name=\"Search\",status=\"total\"} 1",
            "milvus_proxy_search_vectors_count" + names + "} 4",
            "milvus_proxy_sq_latency_bucket" + names + ",query_type=\"search\",le=\"2\"} 0",
            "milvus_proxy_sq_latency_bucket" + names + ",query_type=\"search\",le=\"4\"} 1",
            "milvus_proxy_sq_latency_sum" + names + ",query_type=\"search\"} 3.0",
            "milvus_proxy_user_rpc_count{node_id=\"7\",username=\"ann\"} 1",
            "milvus_datacoord_stored_rows_num"
                + names
                + ",collection_id=\"1\",segment_state=\"Flushed\"} 2")
        .anyMatch(line -> line.matches("milvus_datacoord_stored_binlog_size.*\\(other\\).* 2000"));
  }

  @Test
  void seriesAreBoundedForTheLongestNamesAndAllOperations() {
    local.prefix = "x".repeat(250);
    for (int i = 0; i < 10_000; i++) {
      local.call("u".repeat(250) + i % 1000, i, Operation.SEARCH);
    }
    for (int i = 0; i < 100; i++) {
      for (Operation operation : Operation.values()) {
        local.call("ann", i, operation);
      }
    }

    assertThat(scrape("")).hasSizeBetween(500_000, 1_500_000);
  }

  @Test
  void scrapeKeepsItsNamesWhileNoCoordinatorResponds() {
    local.call("ann", 1, Operation.INSERT);
    scrape("");
    local.isDown = true;
    local.call("ann", 1, Operation.INSERT);

    assertThat(scrape("")).containsPattern("insert_vectors_count.*\"c1\"} 8");
  }

  @Test
  void reportSumsProxiesAndQueryNodesAndCountsThoseThatFail() {
    FakeProcess proxy = new FakeProcess();
    FakeProcess queryNode = new FakeProcess();
    FakeProcess failed = new FakeProcess();
    failed.isDown = true;
    processes.addAll(List.of(proxy, queryNode, failed));
    local.call("ann", 500, Operation.SEARCH);
    proxy.call("ann", 500, Operation.SEARCH);
    queryNode.ledger.recordTask(FairKey.of("ann", new CollectionId(500)), 2_000_000_000);

    Report report = threads.await(reports.report());

    Usage sum = new Usage(2, 0, 0.006, 2);
    assertThat(report.collections().getFirst())
        .isEqualTo(new UsageReports.CollectionRow("c", "c500", 2, 30, sum));
    assertThat(report.users()).containsExactly(new UserUsage("ann", sum));
    assertThat(report.unreachable()).isEqualTo(1);
  }

  @Test
  void reportNamesTheBusiestOfManyPrincipalsToThoseWhoMaySeeThem() {
    FakeProcess queryNode = new FakeProcess();
    processes.add(queryNode);
    CollectionId id = new CollectionId(500);
    for (FakeProcess process : List.of(local, queryNode)) {
      process.ledger.recordTask(FairKey.of("app", id, "noisy"), 1_000_000_000);
    }
    for (int i = 0; i < 50_000; i++) {
      queryNode.ledger.recordTask(FairKey.of("app", id, "invented" + i), 1000);
    }

    Report report = threads.await(reports.report());

    assertThat(report.principals())
        .hasSize(UsageLedger.MAX_REPORTED)
        .startsWith(
            new UsageReports.PrincipalRow("c", "c500", "app", "noisy", new Usage(0, 0, 0, 2)));
    assertThat(report.visibleTo(new Visibility((_, _) -> true, "bob"::equals)).principals())
        .isEmpty();
    assertThat(report.visibleTo(new Visibility((_, _) -> false, _ -> true)).principals()).isEmpty();
  }
}
