package io.elanus.it.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.random.Rng;
import io.elanus.it.cluster.ProcessCluster.Member;
import io.elanus.it.support.FacetModel;
import io.elanus.it.support.RestClient;
import io.elanus.it.support.SelectiveFilterModel;
import io.elanus.it.support.TypoModel;
import io.elanus.it.support.UpdateRace;
import io.elanus.testkit.BackgroundWork;
import java.io.IOException;
import java.net.ConnectException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/// Tests a cluster of six processes, including two coordinators, on etcd, Kafka and S3.
@Timeout(value = 300, unit = TimeUnit.SECONDS)
@Tag("full")
@Tag("deadline")
class ClusterIT {
  private static final JsonMapper JSON = new JsonMapper();
  private static final int CLIENTS = 8;
  private static final int ACKS_BEFORE_KILL = 40;
  private static final int ACKS_AFTER_KILL = 20;

  @TempDir static Path directory = Path.of("unset");

  private static final HttpClient HTTP = HttpClient.newHttpClient();
  private static @Nullable ExternalServices services;
  private static @Nullable ProcessCluster cluster;
  private static List<Member> coordinators = List.of();
  private static String baseUri = "";

  @BeforeAll
  static void start() throws IOException, InterruptedException {
    ExternalServices started = ExternalServices.start(directory);
    services = started;
    ProcessCluster processes = new ProcessCluster(directory, started);
    cluster = processes;
    List<Member> members =
        processes.start(
            "coordinator", "coordinator", "streamingnode", "querynode", "datanode", "proxy");
    coordinators = members.subList(0, 2);
    baseUri = "http://127.0.0.1:" + members.getLast().clientPort() + "/v2/vectordb/";
  }

  @AfterAll
  static void stop() throws IOException {
    HTTP.close();
    if (cluster != null) {
      cluster.close();
    }
    if (services != null) {
      services.close();
    }
  }

  private static JsonNode post(String route, String key, String body) throws Exception {
    HttpRequest.Builder request =
        HttpRequest.newBuilder(URI.create(baseUri + route))
            .timeout(Duration.ofSeconds(60))
            .POST(HttpRequest.BodyPublishers.ofString(body.replace('\'', '"')));
    if (!key.isEmpty()) {
      request.header("Idempotency-Key", key);
    }
    return JSON.readTree(HTTP.send(request.build(), HttpResponse.BodyHandlers.ofString()).body());
  }

  private static JsonNode ok(String route, String body) throws Exception {
    JsonNode response = post(route, "", body);
    assertThat(response.get("code").asInt()).as("%s: %s", route, response).isZero();
    return response.path("data");
  }

  private static JsonNode status(Member member) throws Exception {
    HttpRequest request =
        HttpRequest.newBuilder(
                URI.create("http://127.0.0.1:" + member.managementPort() + "/api/v1/_cluster/info"))
            .build();
    return JSON.readTree(HTTP.send(request, HttpResponse.BodyHandlers.ofString()).body());
  }

  private static boolean isLeading(Member member) throws Exception {
    try {
      return status(member).path("server").path("coordinatorTerm").asLong() > 0;
    } catch (ConnectException e) {
      return false; // Killed by another test.
    }
  }

  /// Waits until a coordinator is the leader and returns it.
  private static Member awaitLeader() throws Exception {
    while (true) {
      for (Member member : coordinators) {
        if (isLeading(member)) {
          return member;
        }
      }
      pause();
    }
  }

  private static String rows(int from, int to) {
    StringBuilder rows = new StringBuilder("{'collectionName':'words','data':[");
    for (int id = from; id < to; id++) {
      rows.append(id == from ? "" : ",").append("{'id':" + id + ",'vector':[" + id + ",0]}");
    }
    return rows.append("]}").toString();
  }

  private static long count() throws Exception {
    return ok(
            "entities/query",
            "{'collectionName':'words','filter':'','outputFields':['count(*)'],"
                + "'consistencyLevel':'Strong'}")
        .get(0)
        .get("count(*)")
        .asLong();
  }

  @Test
  void writesAndReadsGoThroughAllProcesses() throws Exception {
    ok(
        "collections/create",
        "{'collectionName':'words','dimension':2,'metricType':'L2','idType':'Int64'}");
    ok("entities/insert", rows(0, 3000));
    while (!ok("collections/get_load_state", "{'collectionName':'words'}")
        .get("loadState")
        .asString()
        .equals("LoadStateLoaded")) {
      pause();
    }
    assertThat(count()).isEqualTo(3000);

    ok("collections/flush", "{'collectionName':'words'}");
    ok("entities/insert", rows(3000, 3100));
    ok("entities/delete", "{'collectionName':'words','filter':'id < 10'}");
    assertThat(count()).isEqualTo(3090);

    JsonNode hits =
        ok(
            "entities/search",
            "{'collectionName':'words','data':[[700.2,0]],'limit':2,'consistencyLevel':'Strong'}");
    assertThat(hits).extracting(hit -> hit.get("id").asLong()).containsExactly(700L, 701L);
    JsonNode info = status(awaitLeader());
    assertThat(info.path("channels"))
        .hasSize(4)
        .allMatch(channel -> channel.get("open").asBoolean());
  }

  @Test
  void selectiveFiltersMatchModelOnSegmentsInS3() throws Exception {
    BackgroundWork background = new BackgroundWork(awaitLeader().managementPort());
    try (RestClient rest = new RestClient(baseUri.replace("/v2/vectordb/", ""))) {
      new SelectiveFilterModel(new Rng(85)).run(rest, background);
      rest.postOk("collections/drop", "{'collectionName':'selective'}");
    }
  }

  @Test
  void facetsMatchModel() throws Exception {
    BackgroundWork background = new BackgroundWork(awaitLeader().managementPort());
    try (RestClient rest = new RestClient(baseUri.replace("/v2/vectordb/", ""))) {
      new FacetModel(new Rng(2), rest).run(background);
      rest.postOk("collections/drop", "{'collectionName':'facets'}");
    }
  }

  @Test
  void typosMatchModel() throws Exception {
    BackgroundWork background = new BackgroundWork(awaitLeader().managementPort());
    try (RestClient rest = new RestClient(baseUri.replace("/v2/vectordb/", ""))) {
      new TypoModel(new Rng(1), rest).run(background);
    }
  }

  @Test
  void functionChainsRankTheHitsOfAllShards() throws Exception {
    BackgroundWork background = new BackgroundWork(awaitLeader().managementPort());
    ok(
        "collections/create",
        """
        {'collectionName':'chains','dimension':2,'metricType':'L2','idType':'Int64',
         'params':{'consistencyLevel':'Strong','shardsNum':3}}
        """);
    insertSales(/* from= */ 0, /* to= */ 20);
    ok("collections/flush", "{'collectionName':'chains'}");
    background.awaitIdle();
    insertSales(/* from= */ 20, /* to= */ 60);
    ok("entities/delete", "{'collectionName':'chains','filter':'id % 7 == 0'}");
    List<Integer> expected =
        IntStream.range(0, 60)
            .filter(id -> id % 7 != 0)
            .limit(30)
            .boxed()
            .sorted(Comparator.comparingInt(id -> -id * (id % 4)))
            .skip(5)
            .toList();

    String search = "'data':[[0,0]],'annsField':'vector','searchParams':{'elanus.candidates':30}";
    String request =
        """
        {'collectionName':'chains',%s,'offset':5,'limit':40,
         'functionChains':[{'stage':'FunctionChainStageL2Rerank','ops':[%s
          {'op':'map','outputs':['$score'],'params':{'$input_data_types':[0,5]},
           'expr':{'name':'num_combine','args':[{'column':'id'},{'column':'$meta[\\'sales\\']'}],
            'params':{'null_policy':'as_zero'}}},
          {'op':'sort','inputs':['$score'],'params':{'desc':true}}]}]}
        """;
    String merge = "{'op':'merge','params':{'strategy':'rrf'}},";
    assertThat(
            List.of(
                ok("entities/search", request.formatted(search, "")),
                ok(
                    "entities/hybrid_search",
                    request.formatted("'search':[{'limit':1," + search + "}]", merge))))
        .allSatisfy(
            hits -> assertThat(hits).extracting(hit -> hit.get("id").asInt()).isEqualTo(expected));
    ok("collections/drop", "{'collectionName':'chains'}");
  }

  /// Inserts rows whose dynamic key `sales` is `id % 4`, or missing instead of 0.
  private static void insertSales(int from, int to) throws Exception {
    List<String> rows =
        IntStream.range(from, to)
            .mapToObj(id ->
                "{'id':%d,'vector':[%d,0]%s}"
                    .formatted(id, id, id % 4 == 0 ? "" : ",'sales':" + id % 4))
            .toList();
    ok("entities/insert", "{'collectionName':'chains','data':" + rows + "}");
  }

  @Test
  void updateByFilterLosesNoConcurrentWrite() throws Exception {
    awaitLeader();
    try (RestClient rest = new RestClient(baseUri.replace("/v2/vectordb/", ""))) {
      new UpdateRace(rest).run();
      rest.postOk("collections/drop", "{'collectionName':'race'}");
    }
  }

  @Test
  void coordinatorWithMistypedRootPathExits() throws Exception {
    ok("collections/list", "{}");

    assertThat(
            Objects.requireNonNull(cluster)
                .launch("coordinator", "etcd.rootPath=typo")
                .awaitFailure())
        .contains("the metadata is missing", "etcd.rootPath");
  }

  private static void pause() {
    LockSupport.parkNanos(1_000_000);
  }

  /// Creates uniquely named collections, each with an idempotency key, until the workload is
  /// stopped.
  private static final class Client implements Runnable {
    private final int number;
    private final DdlWorkload workload;

    Client(int number, DdlWorkload workload) {
      this.number = number;
      this.workload = workload;
    }

    @Override
    public void run() {
      for (int i = 0; !workload.stopped.get(); i++) {
        String name = "storm_" + number + "_" + i;
        String body = "{'collectionName':'" + name + "','dimension':2}";
        workload.requested.add(name);
        try {
          JsonNode response = post("collections/create", "key-" + name, body);
          if (response.get("code").asInt() == 0) {
            workload.acknowledged.put(name, System.nanoTime());
            workload.ackCount.incrementAndGet();
          } else {
            workload.errors.add(response.get("code").asInt());
          }
        } catch (Exception e) {
          throw new AssertionError(e);
        }
      }
    }
  }

  /// The clients' shared results. `acknowledged` maps each created collection to the `nanoTime` of
  /// its response.
  private static final class DdlWorkload {
    final AtomicBoolean stopped = new AtomicBoolean();
    final AtomicInteger ackCount = new AtomicInteger();
    final ConcurrentSkipListSet<String> requested = new ConcurrentSkipListSet<>();
    final ConcurrentHashMap<String, Long> acknowledged = new ConcurrentHashMap<>();
    final ConcurrentSkipListSet<Integer> errors = new ConcurrentSkipListSet<>();

    void awaitAcks(int count) {
      while (ackCount.get() < count) {
        pause();
      }
    }
  }

  @Test
  void standbyTakesOverWhenLeaderIsKilledDuringDdl() throws Exception {
    Member active = awaitLeader();
    DdlWorkload workload = new DdlWorkload();
    AtomicLong killedAt = new AtomicLong();
    try (ExecutorService clients = Executors.newFixedThreadPool(CLIENTS)) {
      List<? extends Future<?>> running =
          IntStream.range(0, CLIENTS)
              .mapToObj(number -> clients.submit(new Client(number, workload)))
              .toList();
      workload.awaitAcks(ACKS_BEFORE_KILL);
      active.kill();
      killedAt.set(System.nanoTime());
      workload.awaitAcks(workload.ackCount.get() + ACKS_AFTER_KILL);
      workload.stopped.set(true);
      for (Future<?> client : running) {
        client.get(120, TimeUnit.SECONDS);
      }
    }
    // Ignores the first 100 ms, in which responses of the killed leader may still arrive.
    long firstAfter =
        workload.acknowledged.values().stream()
            .mapToLong(ackedAt -> ackedAt - killedAt.get())
            .filter(after -> after > 100_000_000)
            .min()
            .orElseThrow();
    System.out.printf(
        "first DDL acknowledged %.2f s after kill -9 of the coordinator; errors meanwhile %s%n",
        firstAfter / 1e9, workload.errors);

    TreeSet<String> existing = new TreeSet<>();
    ok("collections/list", "{}").forEach(name -> existing.add(name.asString()));
    assertThat(existing).containsAll(workload.acknowledged.keySet());
    for (String name : workload.requested) {
      JsonNode retried =
          post(
              "collections/create",
              "key-" + name,
              "{'collectionName':'" + name + "','dimension':2}");
      assertThat(retried.get("code").asInt()).as("%s: %s", name, retried).isZero();
      // An interrupted creation must have left a writable collection after its retry.
      if (!workload.acknowledged.containsKey(name)) {
        ok("entities/insert", "{'collectionName':'" + name + "','data':[{'id':1,'vector':[1,0]}]}");
      }
    }
    Map<String, Long> acknowledged = workload.acknowledged;
    assertThat(acknowledged).hasSizeGreaterThan(ACKS_BEFORE_KILL);
    for (String name : workload.requested) {
      ok("collections/drop", "{'collectionName':'" + name + "'}");
    }
  }
}
