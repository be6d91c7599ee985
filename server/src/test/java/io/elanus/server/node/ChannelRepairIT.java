package io.elanus.server.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.config.Settings;
import io.elanus.base.id.PChannel;
import io.elanus.base.loop.SystemThreads;
import io.elanus.base.time.Deadline;
import io.elanus.base.trace.Tracer;
import io.elanus.engine.log.WalBackend;
import io.elanus.engine.log.WalLog;
import io.elanus.engine.log.WalOpenOptions;
import io.elanus.engine.log.object.ObjectWal;
import io.elanus.engine.log.object.ObjectWalConfig;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.engine.storage.meta.embedded.MemoryMetaStore;
import io.elanus.engine.storage.object.MemoryObjectStore;
import io.elanus.engine.storage.object.ObjectStat;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.role.coord.context.CoordConfig;
import io.elanus.server.cluster.Role;
import io.elanus.server.config.NodeSettings;
import io.elanus.server.config.StartupException;
import io.elanus.server.identity.MetadataRecovery;
import io.elanus.server.identity.StoreGuard;
import io.elanus.server.storage.StorageBackends;
import io.elanus.testkit.BackgroundWork;
import io.elanus.testkit.Scale;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.function.IntPredicate;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/// Damages each object of a WAL in the object store in turn, and repairs the channel of a running
/// node.
@Timeout(value = 600, unit = TimeUnit.SECONDS)
@Tag("full")
final class ChannelRepairIT {
  private static final int DATA_INTEGRITY = 1009;
  private static final JsonMapper JSON = new JsonMapper();
  private static final List<String> COLLECTIONS = List.of("a", "b");

  /// Nothing is truncated, and the state is stored only when the node stops.
  private static final Map<String, String> SETTINGS =
      Map.of(
          "proxy.port", "0",
          "common.session.ttl", "30s",
          "rootCoord.dmlChannelNum", "1",
          "quotaAndLimits.flushRate.enabled", "false",
          "streaming.walRecovery.persistInterval", "1h");

  /// A request, and its effect on the tags of a collection's rows by their ids. DDL has none.
  private record Step(
      String collection,
      String route,
      String arguments,
      @Nullable Consumer<Map<Long, Long>> effect) {}

  private static final List<Step> HISTORY =
      List.of(
          new Step("a", "collections/create", "'dimension':2", null),
          write("a", "insert", 1, 1),
          new Step("b", "collections/create", "'dimension':2", null),
          write("b", "insert", 1, 2),
          write("a", "insert", 2, 3),
          new Step("a", "entities/delete", "'filter':'id in [1]'", rows -> rows.remove(1L)),
          new Step("b", "partitions/create", "'partitionName':'p'", null),
          write("b", "insert", 2, 4),
          write("a", "upsert", 2, 5),
          new Step(
              "b",
              "collections/fields/add",
              "'schema':{'fieldName':'f','dataType':'Int64','nullable':true,'defaultValue':0}",
              null),
          write("b", "insert", 3, 6),
          write("a", "insert", 3, 7));

  private final SystemThreads threads =
      new SystemThreads("stores", (_, fault) -> assertThat(fault).isNull());
  private final MetaStore meta = new MemoryMetaStore(threads.clock(), threads.timers());
  private final ObjectStore objects = new MemoryObjectStore();
  private final HttpClient client = HttpClient.newHttpClient();
  private final BackgroundWork background = BackgroundWork.onFreePort();
  private @Nullable ClusterNode node;

  private static Step write(String collection, String route, long id, long tag) {
    return new Step(
        collection,
        "entities/" + route,
        "'data':[{'id':%d,'tag':%d,'vector':[1,%d]}]".formatted(id, tag, id),
        rows -> rows.put(id, tag));
  }

  /// Gives a node a WAL of its own over the shared stores.
  private record SharedStorage(MetaStore meta, WalBackend wal, ObjectStore objects)
      implements StorageBackends {
    @Override
    public void close() {
      wal.close();
    }
  }

  private void start() throws StartupException {
    node =
        ClusterNode.start(
            List.of(Role.values()),
            Settings.of(background.settings(SETTINGS)),
            Tracer.NONE,
            "memory",
            own ->
                new SharedStorage(
                    meta,
                    new ObjectWal(
                        objects, meta, own, new ObjectWalConfig(/* maxObjectsPerSecond= */ 1000)),
                    objects));
  }

  private void stop() {
    if (node != null) {
      node.close();
      node = null;
    }
  }

  @AfterEach
  void close() {
    stop();
    client.close();
    threads.close();
  }

  private JsonNode post(String route, String body) throws IOException, InterruptedException {
    URI uri = URI.create(Objects.requireNonNull(node).uri() + "/v2/vectordb/" + route);
    HttpRequest request =
        HttpRequest.newBuilder(uri)
            .POST(HttpRequest.BodyPublishers.ofString(body.replace('\'', '"')))
            .build();
    return JSON.readTree(client.send(request, HttpResponse.BodyHandlers.ofString()).body());
  }

  private JsonNode post(Step step) throws IOException, InterruptedException {
    return post(
        step.route(), "{'collectionName':'%s',%s}".formatted(step.collection(), step.arguments()));
  }

  private static JsonNode ok(JsonNode response) {
    assertThat(response.path("code").asInt()).as("%s", response).isZero();
    return response.path("data");
  }

  /// Repeats a request until it succeeds with data that is `expected`.
  private JsonNode await(String route, String body, Predicate<JsonNode> expected)
      throws IOException, InterruptedException {
    Deadline end = Deadline.after(threads.clock(), Duration.ofMinutes(2));
    while (true) {
      JsonNode response = post(route, body);
      if (response.path("code").asInt() == 0 && expected.test(response.path("data"))) {
        return response.path("data");
      }
      assertThat(end.hasPassed(threads.clock())).as("timed out at %s", response).isFalse();
      LockSupport.parkNanos(Duration.ofMillis(50).toNanos());
    }
  }

  private Map<Long, Long> rows(String collection) throws IOException, InterruptedException {
    String query =
        "{'collectionName':'%s','filter':'id > 0','outputFields':['%s'],'consistencyLevel':'Strong'}";
    Map<Long, Long> rows = new TreeMap<>();
    await("entities/query", query.formatted(collection, "tag"), _ -> true)
        .forEach(row -> rows.put(row.path("id").asLong(), row.path("tag").asLong()));
    assertThat(
            ok(post("entities/query", query.formatted(collection, "count(*)")))
                .get(0)
                .path("count(*)")
                .asInt())
        .isEqualTo(rows.size());
    return rows;
  }

  private static Map<Long, Long> expected(String collection, IntPredicate isApplied) {
    Map<Long, Long> rows = new TreeMap<>();
    for (int i = 0; i < HISTORY.size(); i++) {
      Step step = HISTORY.get(i);
      if (step.collection().equals(collection) && step.effect() != null && isApplied.test(i)) {
        step.effect().accept(rows);
      }
    }
    return rows;
  }

  private List<String> walObjects() {
    return objects.list("wal/").stream()
        .map(ObjectStat::key)
        .filter(key -> key.contains("/records/"))
        .toList();
  }

  /// Without its state, a channel meets the damage when it opens instead of in its flusher.
  static Stream<Arguments> cases() {
    Stream<Arguments> all =
        IntStream.range(0, HISTORY.size())
            .boxed()
            .flatMap(step -> Stream.of(Arguments.of(step, true), Arguments.of(step, false)));
    return Scale.isLong()
        ? all
        : Stream.of(Arguments.of(4, true), Arguments.of(9, false), Arguments.of(11, true));
  }

  private void repair(JsonNode found) throws IOException, InterruptedException {
    ok(
        post(
            "storage/repair",
            "{'path':'%s'}".formatted(found.path("damaged").get(0).path("path").asString())));
    JsonNode after =
        await("storage/verify", "{}", status -> !status.path("term").equals(found.path("term")));
    assertThat(after.path("damaged")).isEmpty();
  }

  private JsonNode awaitDamage() throws IOException, InterruptedException {
    return await("storage/verify", "{}", status -> status.path("damagedCount").asInt() == 1);
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void rebuildsAMissingOrCorruptManifestWithoutLoss(boolean isMissing) throws Exception {
    for (List<Step> epoch : List.of(HISTORY.subList(0, 5), HISTORY.subList(5, HISTORY.size()))) {
      start();
      for (Step step : epoch) {
        ok(post(step));
      }
      stop();
    }
    objects.list("wal/").stream()
        .map(ObjectStat::key)
        .filter(key -> key.contains("/manifests/"))
        .forEach(isMissing ? objects::delete : key -> objects.put(key, new byte[40]));
    start();

    repair(awaitDamage());

    for (String collection : COLLECTIONS) {
      assertThat(rows(collection)).isEqualTo(expected(collection, _ -> true));
    }
  }

  @Test
  void recordsThatAreTruncatedTooEarlyAreDamageAndARecoveryKeepsTheRepair() throws Exception {
    start();
    ok(post(HISTORY.get(0)));
    ok(post(HISTORY.get(1)));
    stop();
    try (WalBackend wal =
            new ObjectWal(
                objects, meta, threads, new ObjectWalConfig(/* maxObjectsPerSecond= */ 1000));
        WalLog log =
            wal.open(
                    PChannel.of(CoordConfig.DEFAULT.channels().prefix(), 0),
                    /* term= */ 1,
                    WalOpenOptions.DEFAULT)
                .join()) {
      log.truncate(log.lastId()).join();
    }
    start();
    repair(awaitDamage());
    ok(post(write("a", "insert", 9, 9)));
    stop();

    meta.txn(Txn.builder().deletePrefix("").build()).join();
    try (WalBackend wal =
        new ObjectWal(
            objects, meta, threads, new ObjectWalConfig(/* maxObjectsPerSecond= */ 1000))) {
      MetadataRecovery recovery =
          new MetadataRecovery(
              new StoreGuard.Stores(meta, wal, objects, /* standalone= */ false, _ -> {}),
              NodeSettings.bind(Settings.of(SETTINGS)),
              threads,
              _ -> {});
      recovery.apply(recovery.plan().join().orElseThrow()).join();
    }
    start();

    assertThat(rows("a")).isEqualTo(Map.of(9L, 9L));
  }

  @ParameterizedTest
  @MethodSource("cases")
  void losesOnlyTheWritesOfTheDamagedObject(int lost, boolean hasState) throws Exception {
    start();
    List<String> damaged = new ArrayList<>();
    for (int i = 0; i < HISTORY.size(); i++) {
      List<String> before = walObjects();
      ok(post(HISTORY.get(i)));
      if (i == lost) {
        walObjects().stream().filter(key -> !before.contains(key)).forEach(damaged::add);
      }
    }
    // The change of the schema returns before the segment that it has sealed is flushed.
    background.awaitIdle();
    stop();
    if (!hasState) {
      meta.txn(Txn.delete("streaming/" + CoordConfig.DEFAULT.channels().prefix() + "_0/state"))
          .join();
    }
    damaged.forEach(hasState ? objects::delete : key -> objects.put(key, new byte[40]));
    start();

    // The log is needed from the creation of the first collection on, whose rows are not flushed.
    JsonNode found = awaitDamage();
    assertThat(found.path("damaged").get(0).path("contents").asString())
        .contains("default.a, default.b");
    assertThat(
            post(new Step("a", "collections/truncate", "'dbName':'default'", null))
                .path("code")
                .asInt())
        .isEqualTo(DATA_INTEGRITY);
    assertThat(post(write("a", "insert", 8, 8)).path("code").asInt()).isEqualTo(DATA_INTEGRITY);
    repair(found);

    Map<String, Map<Long, Long>> kept = new TreeMap<>();
    for (String collection : COLLECTIONS) {
      Map<Long, Long> rows = rows(collection);
      if (lost == 0 && collection.equals("a")) {
        assertThat(rows).as("a shard without its creation restarts").isEmpty();
      } else {
        // The change of the schema has flushed the earlier rows of its collection.
        boolean isFlushed = HISTORY.get(lost).collection().equals("b") && lost <= 9;
        assertThat(rows)
            .as(collection)
            .isEqualTo(expected(collection, step -> step != lost || isFlushed));
      }
      ok(post(write(collection, "insert", 9, 9)));
      rows.put(9L, 9L);
      kept.put(collection, rows);
      ok(post(new Step(collection, "collections/flush", "'dbName':'default'", null)));
    }
    stop();
    start();
    for (String collection : COLLECTIONS) {
      assertThat(rows(collection)).as(collection).isEqualTo(kept.get(collection));
      ok(post(write(collection, "insert", 10, 10)));
    }
  }
}
