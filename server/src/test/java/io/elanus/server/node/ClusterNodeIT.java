package io.elanus.server.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.config.Settings;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.PChannel;
import io.elanus.base.loop.SystemThreads;
import io.elanus.base.time.SystemClock;
import io.elanus.engine.log.WalBackend;
import io.elanus.engine.log.WalIdentity;
import io.elanus.engine.log.WalLog;
import io.elanus.engine.log.WalOpenOptions;
import io.elanus.engine.log.memory.MemoryWal;
import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.meta.embedded.MemoryMetaStore;
import io.elanus.engine.storage.object.MemoryObjectStore;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.role.coord.Coordinator;
import io.elanus.server.cluster.Role;
import io.elanus.server.cluster.Session.Member;
import io.elanus.server.config.StartupException;
import io.elanus.server.management.NodeState.Channel;
import io.elanus.server.rpc.LoopbackNetwork;
import io.elanus.server.status.ClusterView;
import io.elanus.server.storage.StorageBackends;
import io.elanus.testkit.BackgroundWork;
import io.elanus.testkit.RecordedTraces;
import io.elanus.wire.proto.milvus.CheckHealthRequest;
import io.elanus.wire.proto.milvus.GetMetricsRequest;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc.MilvusServiceBlockingStub;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.NodeService;
import io.elanus.wire.service.QueryCoordService;
import io.elanus.wire.service.RequestService;
import io.grpc.ManagedChannel;
import io.grpc.ManagedChannelBuilder;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/// Runs a cluster in one JVM, with one node per role and a standby coordinator. The nodes
/// communicate only through the stores and gRPC.
@Timeout(value = 300, unit = TimeUnit.SECONDS)
@Tag("full")
@Tag("deadline")
class ClusterNodeIT {
  // Milvus's error codes.
  private static final int COLLECTION_NOT_FOUND = 100;
  private static final int COLLECTION_NOT_LOADED = 101;
  private static final int NODE_NOT_AVAILABLE = 905;
  private static final int ALIAS_COLLECTION_NAME_CONFLICT = 1601;

  private static final JsonMapper JSON = new JsonMapper();
  private static final int ROWS = 1500;
  private static final int DEFAULT_PCHANNELS = 16;

  /// The low row threshold makes the test's small segments eligible for indexing.
  private static final Map<String, String> SETTINGS =
      Map.of(
          "indexCoord.segment.minSegmentNumRowsToEnableIndex",
          "100",
          // Parallel inserts occasionally leave rows that a graph search misses.
          "dataNode.index.buildThreads",
          "1",
          "proxy.port",
          "0",
          "elanus.cluster.secret",
          "0123456789abcdef",
          "common.http.managementPort",
          "0",
          "common.session.ttl",
          "2s");

  private final List<AutoCloseable> open = new ArrayList<>();
  private final HttpClient client = HttpClient.newHttpClient();
  private final RecordedTraces traces = new RecordedTraces();
  private String baseUri = "";
  private int managementPort;

  /// Runs the in-memory replacements for etcd, Kafka and S3.
  private final SystemThreads storeThreads =
      register(new SystemThreads("stores", (_, fault) -> assertThat(fault).isNull()));

  private final MetaStore meta =
      register(new MemoryMetaStore(storeThreads.clock(), storeThreads.timers()));
  private final WalBackend wal = register(new MemoryWal());
  private final ObjectStore objects = register(new MemoryObjectStore());

  private <T extends AutoCloseable> T register(T resource) {
    open.add(resource);
    return resource;
  }

  /// Exposes the shared stores to a node without closing them with it.
  private final class SharedStorage implements StorageBackends {
    private final WalBackend wal;

    SharedStorage(WalBackend wal) {
      this.wal = wal;
    }

    @Override
    public MetaStore meta() {
      return meta;
    }

    @Override
    public WalBackend wal() {
      return wal;
    }

    @Override
    public ObjectStore objects() {
      return objects;
    }

    @Override
    public void close() {}
  }

  private ClusterNode start(Role role) throws StartupException {
    return register(
        ClusterNode.start(
            List.of(role), Settings.of(SETTINGS), traces, "memory", _ -> new SharedStorage(wal)));
  }

  private @Nullable ClusterNode active;
  private @Nullable ClusterNode standby;
  private @Nullable ClusterNode queryNode;

  private ClusterNode activeCoordinator() {
    return Objects.requireNonNull(active);
  }

  @BeforeEach
  void startCluster() throws StartupException {
    active = start(Role.COORDINATOR);
    standby = start(Role.COORDINATOR);
    start(Role.STREAMING_NODE);
    queryNode = start(Role.QUERY_NODE);
    start(Role.DATA_NODE);
    ClusterNode proxy = start(Role.PROXY);
    baseUri = baseUri(proxy.port());
    managementPort = proxy.managementPort();
  }

  private static String baseUri(int port) {
    return "http://127.0.0.1:" + port + "/v2/vectordb/";
  }

  @AfterEach
  void stop() throws Exception {
    client.close();
    for (AutoCloseable resource : open.reversed()) {
      resource.close();
    }
  }

  private JsonNode post(String route, String body) throws Exception {
    HttpRequest request =
        HttpRequest.newBuilder(URI.create(baseUri + route))
            .POST(HttpRequest.BodyPublishers.ofString(body))
            .build();
    return JSON.readTree(client.send(request, HttpResponse.BodyHandlers.ofString()).body());
  }

  private JsonNode ok(String route, String body) throws Exception {
    JsonNode response = post(route, body);
    assertThat(response.get("code").asInt()).as("%s: %s", route, response).isZero();
    return response.path("data");
  }

  private long count(String filter) throws Exception {
    JsonNode rows =
        ok(
            "entities/query",
            "{\"collectionName\":\"c\",\"outputFields\":[\"count(*)\"],\"filter\":\""
                + filter
                + "\"}");
    return rows.get(0).get("count(*)").asLong();
  }

  /// Returns the ids of the two rows nearest to (x, 0). Callers use a fractional `x` to avoid ties.
  private List<Long> nearest(double x, String filter) throws Exception {
    JsonNode hits =
        ok(
            "entities/search",
            "{\"collectionName\":\"c\",\"limit\":2,\"data\":[["
                + x
                + ",0]],\"filter\":\""
                + filter
                + "\"}");
    List<Long> ids = new ArrayList<>();
    hits.forEach(hit -> ids.add(hit.get("id").asLong()));
    return ids;
  }

  /// Returns a write request for the ids in `[from, to)`, each with the vector `(id, 0)` and the
  /// given tag.
  private static String rows(int from, int to, int tag) {
    StringBuilder rows = new StringBuilder("{\"collectionName\":\"c\",\"data\":[");
    for (int id = from; id < to; id++) {
      rows.append(id == from ? "" : ",")
          .append("{\"id\":" + id + ",\"tag\":" + tag + ",\"v\":[" + id + ",0]}");
    }
    return rows.append("]}").toString();
  }

  /// Creates the collection `c` with two shards, an HNSW index and Strong consistency.
  private void create() throws Exception {
    ok(
        "collections/create",
        "{\"collectionName\":\"c\",\"schema\":{\"fields\":["
            + "{\"fieldName\":\"id\",\"dataType\":\"Int64\",\"isPrimary\":true},"
            + "{\"fieldName\":\"tag\",\"dataType\":\"Int64\"},"
            + "{\"fieldName\":\"v\",\"dataType\":\"FloatVector\",\"elementTypeParams\":{\"dim\":2}}]},"
            + "\"indexParams\":[{\"fieldName\":\"v\",\"indexName\":\"v\",\"metricType\":\"L2\","
            + "\"indexType\":\"HNSW\",\"params\":{\"M\":8,\"efConstruction\":64}}],"
            + "\"params\":{\"shardsNum\":2,\"consistencyLevel\":\"Strong\"}}");
  }

  private void awaitIndexed(int rows) throws Exception {
    new BackgroundWork(managementPort).awaitIdle();
    JsonNode index =
        ok("indexes/describe", "{\"collectionName\":\"c\",\"indexName\":\"v\"}").get(0);
    assertThat(index.get("indexedRows").asLong()).isGreaterThanOrEqualTo(rows);
  }

  /// Asserts that all rows are read from sealed segments on the query node.
  private void assertHandedOff(long rows) throws Exception {
    Coordinator leader = Objects.requireNonNull(activeCoordinator().process().coordinatorOrNull());
    QueryCoordService loads = leader.queryCoord();
    CallContext context = CallContext.background("test");
    CollectionId id =
        leader
            .catalog()
            .collection(context, CatalogService.FindCollection.byName("default", "c"))
            .get(10, TimeUnit.SECONDS)
            .meta()
            .id();
    List<QueryCoordService.LoadedSegment> loaded =
        loads
            .loadedSegments(context, new QueryCoordService.ListLoadedSegments(id))
            .get(10, TimeUnit.SECONDS)
            .segments();
    assertThat(loaded.stream().mapToLong(QueryCoordService.LoadedSegment::rows).sum())
        .isGreaterThanOrEqualTo(rows);
    assertThat(loaded)
        .extracting(QueryCoordService.LoadedSegment::node)
        .containsOnly(Objects.requireNonNull(queryNode).process().id());
  }

  private interface Step {
    void run() throws Exception;
  }

  /// Runs a collection through its lifecycle and checks the results. `whenIndexed` runs once the
  /// index is built.
  private void runClientScenario(Step whenIndexed) throws Exception {
    create();
    ok("entities/insert", rows(0, ROWS, 0));
    assertThat(count("")).isEqualTo(ROWS);
    assertThat(nearest(700.2, "")).containsExactly(700L, 701L);

    ok("entities/upsert", rows(0, 10, 1));
    ok("entities/delete", "{\"collectionName\":\"c\",\"filter\":\"id in [20, 21]\"}");
    assertThat(count("tag == 1")).isEqualTo(10);
    assertThat(count("")).isEqualTo(ROWS - 2);

    ok("collections/flush", "{\"collectionName\":\"c\"}");
    awaitIndexed(ROWS);
    whenIndexed.run();
    assertThat(count("")).isEqualTo(ROWS - 2);
    assertThat(nearest(700.2, "")).containsExactly(700L, 701L);
    assertThat(nearest(20.2, "")).containsExactly(19L, 22L);
    assertThat(nearest(5.2, "tag == 1")).containsExactly(5L, 6L);
    assertThat(nearest(9.2, "tag == 0")).containsExactly(10L, 11L);

    ok("aliases/create", "{\"collectionName\":\"c\",\"aliasName\":\"a\"}");
    ok("partitions/create", "{\"collectionName\":\"c\",\"partitionName\":\"p\"}");
    assertThat(ok("partitions/list", "{\"collectionName\":\"a\"}")).hasSize(2);
    ok(
        "entities/insert",
        "{\"collectionName\":\"a\",\"partitionName\":\"p\","
            + "\"data\":[{\"id\":9000,\"tag\":2,\"v\":[9000,0]}]}");
    assertThat(nearest(9000, "tag == 2")).containsExactly(9000L);

    // A delete by filter must first query the primary keys from sealed segments.
    ok("entities/delete", "{\"collectionName\":\"c\",\"filter\":\"tag == 0\"}");
    assertThat(count("")).isEqualTo(11);
    assertThat(nearest(700.2, "")).doesNotContain(700L, 701L);
    ok("collections/release", "{\"collectionName\":\"c\"}");
    JsonNode released = post("entities/query", "{\"collectionName\":\"c\",\"filter\":\"id >= 0\"}");
    assertThat(released.get("code").asInt()).isEqualTo(COLLECTION_NOT_LOADED);
    ok("collections/load", "{\"collectionName\":\"c\"}");
    awaitLoaded();
    assertThat(count("")).isEqualTo(11);
    ok("partitions/release", "{\"collectionName\":\"c\",\"partitionNames\":[\"p\"]}");
    ok("partitions/drop", "{\"collectionName\":\"c\",\"partitionName\":\"p\"}");
    assertThat(count("")).isEqualTo(10);
    ok("aliases/drop", "{\"aliasName\":\"a\"}");
    ok("collections/drop", "{\"collectionName\":\"c\"}");
    assertThat(ok("collections/list", "{}")).isEmpty();
  }

  private void awaitLoaded() throws Exception {
    new BackgroundWork(managementPort).awaitIdle();
    JsonNode state = ok("collections/get_load_state", "{\"collectionName\":\"c\"}");
    assertThat(state.get("loadState").asString()).isEqualTo("LoadStateLoaded");
  }

  @Test
  void clusterPassesClientScenario() throws Exception {
    runClientScenario(() -> assertHandedOff(ROWS));
    assertAnotherProxyCancelsAQuery();
  }

  /// The query computes on the QueryNode, two calls away from its proxy.
  private void assertAnotherProxyCancelsAQuery() throws Exception {
    var sender = new RunawayRequests(client, URI.create(baseUri).getPort(), /* token= */ "");
    var operator = new RunawayRequests(client, start(Role.PROXY).port(), /* token= */ "");
    sender.createTexts();
    sender.ok("collections/flush", Map.of("collectionName", "texts"));
    new BackgroundWork(managementPort).awaitIdle();
    RequestService worker = Objects.requireNonNull(queryNode).process().requests();
    var all = new RequestService.ListRequests(/* ofAllUsers= */ true);
    Callable<Boolean> isWorking =
        () -> !worker.list(CallContext.background("test"), all).join().parts().isEmpty();

    CompletableFuture<JsonNode> response = sender.start("entities/query");
    JsonNode request = operator.awaitBusy(response);
    await(isWorking);

    assertThat(operator.assertCancels(request, response)).contains("cancelled");
    await(() -> !isWorking.call());
  }

  @Test
  void explainHasTheConditionsAndStepsOfAllShardsAndNodes() throws Exception {
    create();
    ok("entities/insert", rows(0, ROWS, 0));
    ok("collections/flush", "{\"collectionName\":\"c\"}");
    awaitIndexed(ROWS);
    assertHandedOff(ROWS);
    String search = "\"data\":[[1,0]]";
    String count = "\"outputFields\":[\"count(*)\"]";
    assertThat(conditions("search", search, "tag < 1")).containsExactly("tag < 1: scan 1500 12000");
    assertThat(conditions("query", count, "tag < 2")).containsExactly("tag < 2: scan 1500 12000");
    assertThat(conditions("query", "\"limit\":1", "tag < 3"))
        .containsExactly("tag < 3: scan 1500 12000");
    assertThat(conditions("query", count, "tag > 9")).containsExactly("tag > 9: zone skip 1500 0");

    String tuned =
        "{\"collectionName\":\"c\",\"explain\":true,%s,\"searchParams\":{\"params\":{\"ef\":3}}}"
            .formatted(search);
    assertThat(post("entities/search", tuned).findParents("effort.used"))
        .extracting(segment -> segment.get("effort.requested").asString())
        .containsExactly("ef=3", "ef=3");
  }

  private List<String> conditions(String route, String member, String filter) throws Exception {
    String body =
        "{\"collectionName\":\"c\",\"explain\":true,%s,\"filter\":\"%s\"}"
            .formatted(member, filter);
    List<String> conditions = new ArrayList<>();
    for (JsonNode each : post("entities/" + route, body).at("/explain/filter.conditions")) {
      conditions.add(
          "%s: %s %s %s"
              .formatted(
                  each.get("condition").asString(),
                  each.get("method").asString(),
                  each.get("rows"),
                  each.get("bytes")));
    }
    return conditions;
  }

  private List<String> paths(String name) {
    return traces.named(name).stream().map(RecordedTraces.RecordedSpan::path).distinct().toList();
  }

  @Test
  void propagatesTraceAcrossProcesses() throws Exception {
    create();
    ok("entities/insert", rows(0, 10, 0));
    assertThat(count("")).isEqualTo(10);

    String rest = "/v2/vectordb/";
    assertThat(paths("wal.appendimpl"))
        .contains(
            rest + "collections/create/wal.broadcast/wal.append/wal.appendimpl",
            rest + "entities/insert/wal.txn/wal.append/wal.appendimpl");
    assertThat(paths("wal.bc_callback"))
        .containsOnly(rest + "collections/create/wal.broadcast/wal.bc_callback");
    assertThat(paths("Delegator-waitTSafe"))
        .containsExactly(rest + "entities/query/Delegator-Query/Delegator-waitTSafe");
  }

  @Test
  void coordinatorReportsRemoteChannels() throws Exception {
    create();
    ok("entities/insert", rows(0, 10, 0));
    awaitLoaded();
    Coordinator leader = Objects.requireNonNull(activeCoordinator().process().coordinatorOrNull());

    List<Channel> channels =
        new ClusterView(leader, SystemClock.INSTANCE).channels().get(10, TimeUnit.SECONDS);

    assertThat(channels)
        .hasSize(DEFAULT_PCHANNELS)
        .allMatch(Channel::open)
        .allMatch(it -> it.term() > 0);
    assertThat(channels).extracting(Channel::lastTick).doesNotContainNull();
    assertThat(channels)
        .extracting(Channel::node)
        .doesNotContain(activeCoordinator().process().id().value());
    assertThat(channels.stream().flatMap(channel -> channel.shards().stream()))
        .hasSize(2)
        .allMatch(shard -> shard.lagMs() >= 0);
  }

  @Test
  void standalonePassesClientScenario() throws Exception {
    try (StandaloneNode node = StandaloneNode.startInMemory(Settings.of(SETTINGS))) {
      baseUri = baseUri(node.port());
      managementPort = node.managementPort();
      runClientScenario(() -> {});
    }
  }

  @Test
  void preservesErrorsAcrossInternalRpc() throws Exception {
    JsonNode missing = post("collections/get_stats", "{\"collectionName\":\"none\"}");
    assertThat(missing.get("code").asInt()).isEqualTo(COLLECTION_NOT_FOUND);
    assertThat(missing.get("message").asString())
        .contains("collection not found[database=default][collection=none]");

    create();
    JsonNode twice = post("aliases/create", "{\"collectionName\":\"c\",\"aliasName\":\"c\"}");
    assertThat(twice.get("code").asInt()).isEqualTo(ALIAS_COLLECTION_NAME_CONFLICT);
  }

  @Test
  void failsOverToStandbyCoordinator() throws Exception {
    create();
    ok("entities/insert", rows(0, 10, 0));

    activeCoordinator().close();

    ok("collections/create", "{\"collectionName\":\"later\",\"dimension\":4}");
    assertThat(ok("collections/list", "{}")).hasSize(2);
    ok("entities/insert", rows(10, 20, 0));
    assertThat(count("")).isEqualTo(20);
  }

  /// A proxy whose call to the coordinator times out admits its share, so this takes a new
  /// collection for each try.
  @Test
  void proxiesShareARateLimit() throws Exception {
    Map<String, String> settings = new HashMap<>(SETTINGS);
    settings.put("quotaAndLimits.enabled", "true");
    settings.put("quotaAndLimits.dml.enabled", "true");
    settings.put("quotaAndLimits.dml.insertRate.collection.max", "0.000001");
    List<String> proxies = new ArrayList<>();
    for (int i = 0; i < 2; i++) {
      ClusterNode proxy =
          ClusterNode.start(
              List.of(Role.PROXY),
              Settings.of(settings),
              traces,
              "memory",
              _ -> new SharedStorage(wal));
      proxies.add(baseUri(register(proxy).port()));
    }
    String response = "";
    for (int i = 0; i < 5 && !response.contains("rate limit exceeded"); i++) {
      String name = "{\"collectionName\": \"limited" + i + "\", ";
      String insert =
          name + "\"data\": [{\"id\": 1, \"vector\": " + Collections.nCopies(64, 1) + "}]}";
      baseUri = proxies.getFirst();
      ok("collections/create", name + "\"dimension\": 64}");
      ok("entities/insert", insert);
      baseUri = proxies.getLast();
      response = post("entities/insert", insert).toString();
    }

    assertThat(response).contains("rate limit exceeded");
  }

  private ClusterNode startManagedProxy() throws StartupException {
    Settings settings =
        Settings.of(SETTINGS)
            .with(Map.of("common.http.managementPort", "0", "elanus.cluster.drainDelay", "0s"));
    ClusterNode proxy =
        register(
            ClusterNode.start(
                List.of(Role.PROXY), settings, traces, "memory", _ -> new SharedStorage(wal)));
    baseUri = baseUri(proxy.port());
    return proxy;
  }

  private HttpResponse<String> probe(ClusterNode node, String path) throws Exception {
    URI uri = URI.create("http://127.0.0.1:" + node.managementPort() + path);
    return client.send(HttpRequest.newBuilder(uri).build(), HttpResponse.BodyHandlers.ofString());
  }

  /// Polls until `condition` holds. The test's timeout bounds the wait.
  private static void await(Callable<Boolean> condition) throws Exception {
    while (!condition.call()) {
      LockSupport.parkNanos(10_000_000);
      assertThat(Thread.interrupted()).as("timed out").isFalse();
    }
  }

  private MilvusServiceBlockingStub grpc(ClusterNode proxy) {
    ManagedChannel channel =
        ManagedChannelBuilder.forAddress("127.0.0.1", proxy.port()).usePlaintext().build();
    register(channel::shutdownNow);
    return MilvusServiceGrpc.newBlockingStub(channel);
  }

  private static List<String> nodeTypes(MilvusServiceBlockingStub milvus) {
    GetMetricsRequest request =
        GetMetricsRequest.newBuilder().setRequest("{\"metric_type\":\"system_info\"}").build();
    return JSON.readTree(milvus.getMetrics(request).getResponse())
        .get("nodes_info")
        .valueStream()
        .map(node -> node.get("infos"))
        .filter(infos -> infos.get("hardware_infos").get("memory_usage").asLong() > 0)
        .map(infos -> infos.get("type").asString())
        .toList();
  }

  @Test
  void servesReadsAndReportsTheOutageWithoutCoordinator() throws Exception {
    ClusterNode proxy = startManagedProxy();
    MilvusServiceBlockingStub milvus = grpc(proxy);
    CheckHealthRequest check = CheckHealthRequest.getDefaultInstance();
    create();
    ok("entities/insert", rows(0, 10, 0));
    assertThat(count("")).isEqualTo(10);
    await(() -> milvus.checkHealth(check).getIsHealthy());
    assertThat(nodeTypes(milvus))
        .startsWith("proxy")
        .contains(
            "rootcoord",
            "datacoord",
            "querycoord",
            "standby",
            "streamingnode",
            "querynode",
            "datanode");
    assertThat(probe(proxy, "/healthz").statusCode()).isEqualTo(200);

    assertThat(probe(proxy, "/api/v1/_console/views/channels").body()).contains("shardCount");

    ok("entities/insert", rows(10, 20, 0));
    Objects.requireNonNull(standby).close();
    activeCoordinator().close();
    await(() -> probe(proxy, "/healthz").body().contains("no coordinator is active"));
    assertThat(probe(proxy, "/api/v1/_cluster/nodes").body())
        .contains("querynode", proxy.internalAddress())
        .doesNotContain("\"leader\":true");
    assertThat(probe(proxy, "/api/v1/_console/views/channels").body())
        .contains("coordinator")
        .doesNotContain("shardCount");

    JsonNode rows =
        ok(
            "entities/query",
            "{\"collectionName\":\"c\",\"filter\":\"id >= 0\",\"consistencyLevel\":\"Bounded\"}");
    assertThat(rows).hasSize(20);
    assertThat(probe(proxy, "/readyz").statusCode()).isEqualTo(200);
    assertThat(milvus.checkHealth(check).getReasonsList()).contains("no coordinator is active");
    assertThat(nodeTypes(milvus)).contains("querynode").doesNotContain("rootcoord");
  }

  @Test
  void allNodesRejoinAfterTheirSessionsExpire() throws Exception {
    create();
    ok("entities/insert", rows(0, ROWS, 0));
    ok("collections/flush", "{\"collectionName\":\"c\"}");
    awaitIndexed(ROWS);
    assertHandedOff(ROWS);
    ClusterNode worker = Objects.requireNonNull(queryNode);
    Member former = new Member(worker.process().id(), List.of(), worker.internalAddress());

    List<KeyValue> sessions = meta.range(KeyRange.prefix("session/node/")).join().entries();
    sessions.forEach(session -> meta.revokeLease(session.lease()).join());
    await(() -> meta.range(KeyRange.prefix("session/node/")).join().entries().size() == 6);

    ok("entities/delete", "{\"collectionName\":\"c\",\"filter\":\"id in [1, 2]\"}");
    assertThat(count("")).isEqualTo(ROWS - 2);
    NodeService stale = worker.process().members().connect(former, NodeService.class);
    assertThatThrownBy(() ->
            stale.describe(CallContext.background("test"), new NodeService.DescribeNode()).join())
        .hasMessageContaining("node " + former.node() + " has left");
  }

  @Test
  void drainingProxyFailsReadinessAndFinishesItsRequests() throws Exception {
    ClusterNode proxy = startManagedProxy();
    await(() -> probe(proxy, "/readyz").statusCode() == 200);
    byte[] body = "{}".getBytes(StandardCharsets.UTF_8);
    try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), proxy.port())) {
      String head =
          "POST /v2/vectordb/collections/list HTTP/1.1\r\nHost: localhost\r\n"
              + "Expect: 100-continue\r\nContent-Length: 2\r\n\r\n";
      socket.getOutputStream().write(head.getBytes(StandardCharsets.UTF_8));
      assertThat(socket.getInputStream().read()).as("the request has started").isEqualTo('H');

      CompletableFuture<Void> drained =
          CompletableFuture.runAsync(proxy::drain, storeThreads.blocking("drain"));
      await(() -> !isListening(proxy.port()));
      assertThat(probe(proxy, "/readyz").statusCode()).isEqualTo(503);
      assertThat(drained).isNotDone();

      socket.getOutputStream().write(body);
      assertThat(new String(socket.getInputStream().readAllBytes(), StandardCharsets.UTF_8))
          .contains("connection: close", "\"code\":0");
      drained.get();
    }
  }

  private static boolean isListening(int port) {
    try (Socket _ = new Socket(InetAddress.getLoopbackAddress(), port)) {
      return true;
    } catch (IOException e) {
      return false;
    }
  }

  /// A WAL backend that becomes unreachable after the first probe.
  private static final class UnreachableWal implements WalBackend {
    private final AtomicInteger probes = new AtomicInteger();
    private final WalBackend wal;

    UnreachableWal(WalBackend wal) {
      this.wal = wal;
    }

    @Override
    public WalIdentity identity(String channelPrefix) {
      return wal.identity(channelPrefix);
    }

    @Override
    public CompletableFuture<WalLog> open(PChannel pchannel, long term, WalOpenOptions options) {
      return wal.open(pchannel, term, options);
    }

    @Override
    public CompletableFuture<Void> checkReachable(Duration limit) {
      return probes.getAndIncrement() == 0
          ? CompletableFuture.completedFuture(null)
          : CompletableFuture.failedFuture(
              DbException.withMessagePrefix(ErrorCode.IO_FAILED, "broker unreachable"));
    }

    @Override
    public void close() {
      wal.close();
    }
  }

  @Test
  void unreachableWalFailsStartupAndHealthCheck() throws Exception {
    Map<String, String> settings = new TreeMap<>(SETTINGS);
    settings.put("common.http.managementPort", "0");
    StorageBackends storage = new SharedStorage(register(new UnreachableWal(wal)));
    List<Role> roles = List.of(Role.STREAMING_NODE, Role.PROXY);

    ClusterNode node =
        register(ClusterNode.start(roles, Settings.of(settings), traces, "memory", _ -> storage));

    await(() -> management(node, "/readyz").statusCode() != 200);
    assertThat(management(node, "/healthz").body())
        .contains("the WAL is unreachable", "broker unreachable");
    assertThatThrownBy(
            () -> ClusterNode.start(roles, Settings.of(settings), traces, "memory", _ -> storage))
        .isInstanceOf(StartupException.class)
        .hasMessageContaining("cannot connect to the WAL")
        .hasMessageContaining("broker unreachable");
  }

  private HttpResponse<String> management(ClusterNode node, String path) throws Exception {
    URI uri = URI.create("http://127.0.0.1:" + node.managementPort() + path);
    return client.send(HttpRequest.newBuilder(uri).build(), HttpResponse.BodyHandlers.ofString());
  }

  @Test
  void evictedNodeIsReportedWithTheStoreAtFault() throws Exception {
    Settings settings = Settings.of(SETTINGS).with(Map.of("common.http.managementPort", "0"));
    StorageBackends storage = new SharedStorage(register(new UnreachableWal(wal)));
    ClusterNode node =
        register(
            ClusterNode.start(
                List.of(Role.STREAMING_NODE), settings, traces, "memory", _ -> storage));

    await(
        () -> management(node, "/api/v1/_cluster/nodes").body().contains("withdrawn from service"));
    await(() -> !node.process().isAlive());

    assertThat(management(node, "/readyz").body()).contains("reported that the WAL is unreachable");
    assertThat(management(node, "/livez").statusCode()).isEqualTo(200);
    assertThat(management(node, "/metrics").body())
        .contains(
            "elanus_health_problem{state=\"unreachable\",subject=\"the WAL\"} 1",
            "elanus_health_withdrawn 1",
            "elanus_health_withdrawals_total 1");
    await(() ->
        node.process().members().all().stream()
            .noneMatch(member -> member.node().equals(node.process().id())));
    await(
        () -> management(node, "/api/v1/_cluster/nodes").body().contains("withdrawn from service"));
  }

  @Test
  void proxyRejectsRequestsAfterSessionLoss() throws Exception {
    ClusterNode other = start(Role.PROXY);
    baseUri = baseUri(other.port());
    ok("collections/list", "{}");

    other.process().leave();

    assertThat(post("collections/list", "{}").get("code").asInt()).isEqualTo(NODE_NOT_AVAILABLE);
  }

  @Test
  void processWithAnotherSecretDoesNotStart() {
    Settings other = Settings.of(SETTINGS).with(Map.of("elanus.cluster.secret", "x".repeat(16)));

    assertThatThrownBy(() ->
            register(
                ClusterNode.start(
                    List.of(Role.values()), other, traces, "memory", _ -> new SharedStorage(wal))))
        .isInstanceOf(StartupException.class)
        .hasMessageContaining("another elanus.cluster.secret");
  }

  @Test
  void authenticatesInternalRpcAndTheManagementPortOfEveryRole() throws Exception {
    Settings secured =
        Settings.of(SETTINGS)
            .with(
                Map.of(
                    "common.http.managementPort",
                    "0",
                    "common.security.authorizationEnabled",
                    "true"));
    ClusterNode node =
        register(
            ClusterNode.start(
                List.of(Role.DATA_NODE), secured, traces, "memory", _ -> new SharedStorage(wal)));
    HttpRequest.Builder page =
        HttpRequest.newBuilder(
            URI.create("http://127.0.0.1:" + node.managementPort() + "/api/v1/_cluster/info"));
    for (String password : List.of("wrong", "Milvus")) {
      HttpRequest request = page.setHeader("Authorization", "Bearer root:" + password).build();
      assertThat(client.send(request, HttpResponse.BodyHandlers.discarding()).statusCode())
          .isEqualTo(password.equals("wrong") ? 401 : 200);
    }

    assertThatThrownBy(() -> start(Role.PROXY)).hasMessageContaining("protected by logins");

    int port = URI.create("//" + activeCoordinator().internalAddress()).getPort();
    CatalogService stranger =
        register(new LoopbackNetwork("stranger")).connect(port).client(CatalogService.class);
    assertThatThrownBy(() ->
            stranger.access(CallContext.background("test"), new CatalogService.FindAccess()).join())
        .hasMessageContaining("elanus.cluster.secret");

    Settings exposed =
        Settings.of(
            Map.of(
                "common.http.managementPort",
                "0",
                "common.security.authorizationEnabled",
                "true",
                "elanus.cluster.bind",
                "0.0.0.0",
                "elanus.cluster.address",
                "127.0.0.1"));
    assertThatThrownBy(() ->
            register(
                ClusterNode.start(
                    List.of(Role.DATA_NODE),
                    exposed,
                    traces,
                    "memory",
                    _ -> new SharedStorage(wal))))
        .hasMessageContaining("internal RPC is not authenticated");
  }
}
