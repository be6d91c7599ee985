package io.elanus.role.proxy.search;

import static io.elanus.base.schema.PropertyKeys.SEARCH_RECALL;
import static io.elanus.role.proxy.search.EffortController.START_EFFORT;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Settings;
import io.elanus.base.id.CollectionId;
import io.elanus.base.schema.ConsistencyLevel;
import io.elanus.base.schema.DataType;
import io.elanus.base.work.WorkCounts;
import io.elanus.role.proxy.api.Consistency;
import io.elanus.role.proxy.api.FunctionScore;
import io.elanus.role.proxy.api.HybridSearchRequest;
import io.elanus.role.proxy.api.ReadTarget;
import io.elanus.role.proxy.api.SampledRecall;
import io.elanus.role.proxy.api.SearchRequest;
import io.elanus.role.proxy.context.ProxyConfig;
import io.elanus.role.proxy.node.FakeCluster;
import io.elanus.role.proxy.node.ProxyNode;
import io.elanus.wire.access.Caller;
import io.elanus.wire.access.Operation;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.ProxyCacheService;
import io.elanus.wire.service.ReadRequest;
import io.elanus.wire.service.ReadRequest.Search.InternalOptions;
import io.elanus.wire.service.ReadRequest.Search.Slice;
import io.elanus.wire.service.ReadResponse;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.DoubleUnaryOperator;
import java.util.function.IntConsumer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Searches a modeled index, which misses each true hit at the rate that the target and the effort
/// allow, times the *hardness* in the query's first component. A third of the queries has all the
/// misses. The best row is missed at a quarter of that rate, and also at the rate `bestLoss`.
@Tag("full")
class SearchEffortTest {
  private static final int K = 10;
  private static final double EASY = 0.5;
  private static final double HARD = 3;
  private static final double HOPELESS = 1000;
  private static final Consistency STRONG =
      new Consistency(/* useDefault= */ false, ConsistencyLevel.STRONG, 0);

  private final Random random = new Random(1);
  private final FakeCluster cluster = new FakeCluster(collection(256, Map.of()));
  private ProxyNode node = cluster.node();
  private long rows = 4000;
  private Duration interval = Duration.ofSeconds(2);
  private DoubleUnaryOperator gain = effort -> effort;
  private DoubleUnaryOperator bestLoss = _ -> 0;
  private Duration step = Duration.ofMillis(10);
  private int steps;
  private final Set<Received> references = new HashSet<>();

  /// The options that the shard has received.
  private record Received(Map<String, String> params, InternalOptions options) {}

  SearchEffortTest() {
    cluster.indexType = "AUTOINDEX";
    cluster.reader = request -> respond((ReadRequest.Search) request);
  }

  private static CollectionMeta collection(int dim, Map<String, String> properties) {
    CollectionMeta meta =
        FakeCluster.collection(
            /* shards= */ 1,
            List.of(
                FakeCluster.primaryKeyField(DataType.INT64, /* autoId= */ false),
                FakeCluster.vectorField().withTypeParams(Map.of("dim", Integer.toString(dim)))));
    return meta.withOptions(new CollectionMeta.Options(ConsistencyLevel.BOUNDED, properties));
  }

  private ReadResponse respond(ReadRequest.Search search) {
    Map<String, String> params = search.target().params();
    InternalOptions options = search.target().options();
    Slice slice = options.slice();
    if (slice != null) {
      references.add(new Received(params, options));
      steps++;
      cluster.threads.clock().advance(step);
    }
    int[] counts = new int[search.target().queries().rows()];
    Arrays.fill(counts, slice == null || slice.index() == 0 ? K : 0);
    long[] keys = new long[counts.length * counts[0]];
    float[] scores = new float[keys.length];
    double allowed = 1 - Double.parseDouble(params.getOrDefault(SEARCH_RECALL, "0.97"));
    for (int hit = 0; hit < keys.length; ) {
      double hardness = search.target().queries().floatVectorAt(hit / K)[0];
      double rate = 3 * hardness * allowed / gain.applyAsDouble(options.effort());
      boolean misses = slice == null && random.nextInt(3) == 0;
      boolean losesBest =
          slice == null && random.nextDouble() < bestLoss.applyAsDouble(options.effort());
      for (int rank = losesBest ? 1 : 0, end = hit + K; hit < end; rank++) {
        if (!misses || rank >= K || random.nextDouble() >= (rank == 0 ? rate / 4 : rate)) {
          keys[hit] = rank;
          scores[hit++] = rank;
        }
      }
    }
    int scanned = options.effort() == 64 ? 0 : 1; // Like a graph that yields to an exact scan.
    ReadResponse.Cost cost = FakeCluster.cost(search);
    return new ReadResponse.Hits(
        counts,
        PrimaryKeys.of(keys),
        scores,
        new ColumnBatch(keys.length, Map.of()),
        rows,
        new ReadResponse.Cost(cost.readTs(), 0, cost.waited(), 0, new WorkCounts(scanned, 0, 0)));
  }

  private SearchRequest request(double hardness, String filter, String... params) {
    int bytes = Float.BYTES * cluster.meta.schema().vectorFields().getFirst().dim();
    ByteBuffer vector = ByteBuffer.allocate(bytes).order(ByteOrder.LITTLE_ENDIAN);
    Map<String, String> all = new TreeMap<>(Map.of("topk", Integer.toString(K)));
    for (int i = 0; i < params.length; i += 2) {
      all.put(params[i], params[i + 1].replace('\'', '"'));
    }
    return new SearchRequest(
        new ReadTarget("default", "c", List.of(), filter, Map.of(), List.of()),
        new SearchRequest.Queries(
            DataType.FLOAT_VECTOR, List.of(vector.putFloat((float) hardness).array()), 1),
        all,
        STRONG);
  }

  private static CallContext from(String user) {
    return CallContext.background("test").withCaller(new Caller(user, Operation.SEARCH, ""));
  }

  private Received send(String user, SearchRequest request) {
    cluster.threads.await(node.clientApi().search(from(user), request));
    return received();
  }

  private Received received() {
    cluster.threads.pump();
    ReadRequest.Search.Target target = ((ReadRequest.Search) cluster.reads.getFirst()).target();
    cluster.reads.clear();
    return new Received(target.params(), target.options());
  }

  private Map<String, String> send(String... params) {
    return send("a", request(EASY, "", params)).params();
  }

  /// Returns the effort of the search.
  private double search(String user, double hardness, String... params) {
    return send(user, request(hardness, "", params)).options().effort();
  }

  private double hybridSearch(double hardness, String key, String value) {
    SearchRequest sub = request(hardness, "");
    Map<String, String> rank = Map.of("limit", "5", "strategy", "rrf", "params", "{}", key, value);
    var hybrid =
        new HybridSearchRequest(sub.target(), List.of(sub), rank, STRONG, FunctionScore.NONE);
    cluster.threads.await(node.clientApi().hybridSearch(from("a"), hybrid));
    return received().options().effort();
  }

  private void run(int minutes, IntConsumer searches) {
    run(Duration.ofMinutes(minutes), searches);
  }

  private void run(Duration duration, IntConsumer searches) {
    long end = cluster.threads.clock().nanoTime() + duration.toNanos();
    for (int i = 0; cluster.threads.clock().nanoTime() < end; i++) {
      cluster.threads.advance(interval);
      searches.accept(i);
    }
  }

  private SampledRecall status() {
    return node.sampledRecalls().getFirst();
  }

  private void alter(int dim, Map<String, String> properties) {
    cluster.meta = collection(dim, properties);
    var change =
        new ProxyCacheService.InvalidateCache("default", List.of("c"), FakeCluster.COLLECTION);
    node.invalidate(from(""), change).join();
  }

  private void alterDatabase(Map<String, String> properties) {
    cluster.databaseProperties = properties;
    var change = new ProxyCacheService.InvalidateCache("default", List.of(), new CollectionId(0));
    node.invalidate(from(""), change).join();
  }

  private void configure(String key, String value) {
    Settings settings = Settings.of(Map.of(key, value));
    node = cluster.node(cluster.services(), ConfigBinder.bind(ProxyConfig.class, settings));
  }

  @Test
  void prefersTheSearchThenTheCollectionThenTheDatabaseThenTheServer() {
    assertThat(send()).isEqualTo(Map.of(SEARCH_RECALL, "0.97"));
    configure(SEARCH_RECALL, "0.8");
    assertThat(send()).isEqualTo(Map.of(SEARCH_RECALL, "0.8"));
    alterDatabase(Map.of(SEARCH_RECALL, "0"));
    assertThat(send()).isEmpty();
    alter(256, Map.of(SEARCH_RECALL, "0.9"));

    assertThat(send()).isEqualTo(Map.of(SEARCH_RECALL, "0.9"));
    assertThat(send("params", "{'ef':64}")).isEqualTo(Map.of("ef", "64", SEARCH_RECALL, "0.9"));
    assertThat(send(SEARCH_RECALL, "1")).isEqualTo(Map.of(SEARCH_RECALL, "1.0"));
    assertThat(send(SEARCH_RECALL, "0")).isEmpty();
    assertThat(send("params", "{'ef':64,'elanus.search.recall':'0.97'}"))
        .isEqualTo(Map.of("ef", "64", SEARCH_RECALL, "0.97"));

    alter(256, Map.of());
    assertThat(send()).isEmpty();
    alterDatabase(Map.of());
    assertThat(send()).isEqualTo(Map.of(SEARCH_RECALL, "0.8"));
  }

  @Test
  void rejectsInvalidAndConflictingTargets() {
    for (String value : List.of("0.49", "1.01", "NaN", "high", "[1]")) {
      assertThatThrownBy(() -> send(SEARCH_RECALL, value)).hasMessageContaining("0.5 to 1");
    }
    assertThatThrownBy(() -> configure(SEARCH_RECALL, "0.3")).hasMessageContaining("0.5 to 1");
    assertThat(send(SEARCH_RECALL, "0", "params", "{'drop_ratio_search':0.2}")).hasSize(1);
    assertThatThrownBy(() -> send(SEARCH_RECALL, "0.9", "params", "{'drop_ratio_search':0.2}"))
        .hasMessageContaining("cannot be combined");
    assertThatThrownBy(() -> send(SEARCH_RECALL, "0.9", "params", "{'elanus.search.recall':1}"))
        .hasMessageContaining("differs");
    for (String key :
        List.of("elanus.search.recal", "Elanus.Search.Recall", "elanus.search.effort")) {
      assertThatThrownBy(() -> send(key, "0.9")).hasMessageContaining("unknown search parameter");
      assertThatThrownBy(() -> send("params", "{'" + key + "':0.9}")).hasMessageContaining(key);
    }
    assertThatThrownBy(() -> hybridSearch(EASY, SEARCH_RECALL, "0.9"))
        .hasMessageContaining("sub-search");
  }

  @Test
  void acceptsOnlyAnInheritedTargetOrZeroForMinHash() {
    cluster.indexType = "MINHASH_LSH";
    cluster.metric = "MHJACCARD";

    assertThat(send()).doesNotContainKey(SEARCH_RECALL);
    assertThat(send(SEARCH_RECALL, "0")).doesNotContainKey(SEARCH_RECALL);
    assertThatThrownBy(() -> send(SEARCH_RECALL, "0.9")).hasMessageContaining("MINHASH_LSH index");
  }

  @ParameterizedTest
  @CsvSource({"HNSW, 256", "HNSW, 8", "IVF_PQ, 8", "AUTOINDEX, 8"})
  void correctsAGrossShortfallOfAnyIndexWithinSeconds(String type, int dim) {
    cluster.indexType = type;
    alter(dim, Map.of());
    interval = Duration.ofMillis(50);

    run(Duration.ofSeconds(10), _ -> search("a", 10, "params", "{'ef':10}"));

    assertThat(search("a", 10, "params", "{'ef':10}")).isGreaterThanOrEqualTo(8);
    assertThat(references).allMatch(each -> each.options().exhaustive() == (dim < 32));
  }

  @Test
  void onlySamplesLiteralSearches() {
    configure(SEARCH_RECALL, "0");

    Received literal = new Received(Map.of(), InternalOptions.DEFAULT);
    run(5, _ -> assertThat(send("a", request(HOPELESS, ""))).isEqualTo(literal));

    assertThat(status().recall()).isLessThan(0.9);
    assertThat(status().shortfall()).isZero();
    assertThat(status().effort()).isEqualTo(1);
  }

  @ParameterizedTest
  @CsvSource({"0.05, 100", "0.05, 20", "0.19, 100"})
  void findsTheBestRowWithinFiveMinutes(double loss, int intervalMs) {
    rows = 500_000; // A step measures two queries.
    interval = Duration.ofMillis(intervalMs);
    bestLoss = effort -> effort == 64 ? 0 : loss / Math.pow(effort, 0.1);

    run(5, _ -> search("a", 0.1));

    run(2, _ -> assertThat(search("a", 0.1)).isEqualTo(64));
  }

  @ParameterizedTest
  @CsvSource({"1, 1700000", "16, 170000"})
  void reachesTheTargetOfALargeCollectionWithinTenMinutes(int users, long size) {
    rows = size;
    interval = Duration.ofMillis(100);
    step = Duration.ofMillis(18); // The time to scan 1.7 million codes.

    run(10, i -> search("user" + i % users, HARD));

    // A recall of 0.91 has become at least 0.965, at no more than thrice the necessary effort.
    assertThat(search("user0", HARD)).isBetween(HARD * 0.03 / 0.035, 3 * HARD);
  }

  @Test
  void measuresClusteredCodesWithoutReadingAllVectors() {
    rows = 1_700_000;

    run(10, i -> search("a", HARD, "params", i % 2 == 0 ? "{}" : "{'ef':10}"));

    assertThat(status().effort()).isGreaterThan(1);
    assertThat(references)
        .containsExactly(
            new Received(Map.of(SEARCH_RECALL, "1.0"), InternalOptions.DEFAULT.withSlice(0, 1)));
  }

  @Test
  void recoversFromAnEffortThatIsForcedTooLow() {
    configure("elanus.recall.initialEffort", "0.015625");
    assertThat(search("a", EASY)).isEqualTo(1 / 64.0);

    run(10, _ -> search("a", EASY));

    assertThat(search("a", EASY)).isEqualTo(1);
    assertThat(status().recall()).isGreaterThan(0.97);
    assertThat(status().shortfall()).isZero();
  }

  @Test
  void reportsAShortfallAtTheHighestEffortUntilItsUserLeaves() {
    run(10, _ -> search("odd", HOPELESS));
    assertThat(status().effort()).isEqualTo(64);
    assertThat(status().shortfall()).isGreaterThan(0.1);

    run(11, _ -> search("a", EASY));

    assertThat(status().effort()).isEqualTo(1);
    assertThat(status().shortfall()).isZero();
  }

  @Test
  void lowersTheEffortToOneWhenItIsNoLongerNeeded() {
    run(5, _ -> search("a", HOPELESS));
    assertThat(status().effort()).isEqualTo(64);
    alter(256, Map.of("comment", "changed"));

    interval = Duration.ofMillis(100);
    run(10, _ -> assertThat(search("a", 0.1)).isGreaterThanOrEqualTo(1));

    assertThat(status().effort()).isEqualTo(1);
  }

  @Test
  void settlesEvenIfTheRecallDropsAbruptlyBelowSomeEffort() {
    gain = effort -> effort >= 3 ? 1000 : 1;
    List<Double> efforts = new ArrayList<>(List.of(START_EFFORT));

    run(
        120,
        _ -> {
          double effort = search("a", HARD);
          if (effort != efforts.getLast()) {
            efforts.add(effort);
          }
        });

    assertThat(efforts.stream().skip(1).filter(effort -> effort < 3)).isEmpty();
    assertThat(efforts.getLast()).isBetween(3.0, 6.0);
  }

  @Test
  void keepsTheEffortAndTheTimeShareWhileTheTargetIsMet() {
    rows = 1_700_000;
    interval = Duration.ofMillis(100);
    run(11, _ -> search("a", 0.3));
    assertThat(step.multipliedBy(steps)).isLessThan(Duration.ofMinutes(11).dividedBy(50));
    steps = 0;

    run(5, _ -> assertThat(search("a", 0.3)).isEqualTo(1));

    assertThat(step.multipliedBy(steps)).isLessThanOrEqualTo(Duration.ofMillis(1510));
  }

  @Test
  void limitsTheUrgentSamplingOfEachUser() {
    rows = 1_700_000;
    interval = Duration.ofSeconds(1);
    step = Duration.ofMillis(100);
    // Every new target is urgent, because nothing is known about it.
    IntConsumer odd =
        _ -> {
          long period = cluster.threads.clock().nanoTime() / Duration.ofMinutes(1).toNanos();
          search("odd", HOPELESS, SEARCH_RECALL, Double.toString(0.9 + period % 1000 * 1e-5));
        };
    run(240, odd);
    steps = 0;

    run(20, odd);
    assertThat(step.multipliedBy(steps)).isLessThanOrEqualTo(Duration.ofMillis(12_500));

    run(10, _ -> search("a", HOPELESS));
    assertThat(search("a", HOPELESS)).isEqualTo(64);
  }

  @Test
  void neitherChargesNorStarvesOtherUsersDuringAFloodOfOddQueries() {
    run(
        15,
        _ -> {
          for (int flood = 0; flood < 20; flood++) {
            search("odd" + flood % 4, HOPELESS);
          }
          assertThat(search("a", EASY)).isLessThanOrEqualTo(START_EFFORT);
          search("b", 10);
        });

    assertThat(search("odd0", HOPELESS)).isEqualTo(64);
    assertThat(search("b", 10)).isBetween(8.0, 40.0);
    assertThat(search("new", EASY)).isEqualTo(START_EFFORT);
  }

  @Test
  void separatesTheFiltersAndTargetsOfOneUser() {
    run(
        10,
        _ -> {
          send("a", request(HOPELESS, "id > 0"));
          search("a", HOPELESS, SEARCH_RECALL, "0.99");
          assertThat(search("a", HOPELESS, SEARCH_RECALL, "0")).isEqualTo(1);
          assertThat(search("a", EASY)).isLessThanOrEqualTo(START_EFFORT);
        });

    assertThat(send("a", request(HOPELESS, "id > 1")).options().effort()).isEqualTo(64);
    assertThat(search("a", HOPELESS, SEARCH_RECALL, "0.99")).isEqualTo(64);
  }

  @Test
  void learnsFromAHybridSearchForAllKindsAndSurvivesDdl() {
    run(10, _ -> hybridSearch(HOPELESS, "offset", "5"));
    alter(256, Map.of("comment", "changed"));

    assertThat(hybridSearch(HOPELESS, "offset", "0")).isEqualTo(64);
    assertThat(search("a", HOPELESS, "topk", "5", "offset", "5")).isEqualTo(64);
    assertThat(search("a", HOPELESS, "radius", "99")).isEqualTo(64);
  }

  @ParameterizedTest
  @CsvSource({"10, radius, 99", "5, offset, 5"})
  void correctsARareKindOfSearchAmongManyEasyOnes(String limit, String key, String value) {
    interval = Duration.ofMillis(100);

    run(
        3,
        i -> {
          search("a", 0);
          if (i % 20 == 0) {
            search("a", HARD, "topk", limit, key, value);
          }
        });

    double raised = search("a", HARD, "topk", limit, key, value);
    assertThat(raised).isGreaterThan(2);
    // A plain search may be the first page of the others.
    assertThat(search("a", 0)).isEqualTo(key.equals("offset") ? raised : 1);
  }

  @Test
  void laterPagesKeepTheEffortOfTheirFirstPage() {
    assertThat(search("a", EASY)).isEqualTo(START_EFFORT);

    run(2, _ -> search("a", HOPELESS));

    assertThat(search("a", HOPELESS)).isEqualTo(64);
    assertThat(search("a", EASY, "offset", "10")).isEqualTo(START_EFFORT);
    assertThat(search("a", HARD, "offset", "10")).isEqualTo(64);
    assertThat(search("a", EASY)).isEqualTo(64);
    assertThat(search("a", EASY, "offset", "10")).isEqualTo(64);
  }
}
