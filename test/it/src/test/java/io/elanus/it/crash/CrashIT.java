package io.elanus.it.crash;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.withinPercentage;

import com.google.gson.JsonObject;
import io.elanus.it.support.SdkCalls;
import io.elanus.it.support.ServerProcess;
import io.elanus.testkit.Scale;
import io.milvus.v2.client.MilvusClientV2;
import io.milvus.v2.common.ConsistencyLevel;
import io.milvus.v2.service.collection.request.DropCollectionReq;
import io.milvus.v2.service.collection.request.HasCollectionReq;
import io.milvus.v2.service.utility.request.FlushReq;
import io.milvus.v2.service.vector.request.DeleteReq;
import io.milvus.v2.service.vector.request.InsertReq;
import io.milvus.v2.service.vector.request.QueryReq;
import io.milvus.v2.service.vector.request.SearchReq;
import io.milvus.v2.service.vector.request.UpsertReq;
import io.milvus.v2.service.vector.request.data.FloatVec;
import io.milvus.v2.service.vector.response.QueryResp;
import io.milvus.v2.service.vector.response.SearchResp;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// Kills the server with SIGKILL at random times while clients insert, upsert, delete, flush and
/// run DDL. After each restart, every acknowledged write must be present exactly once, and every
/// batch and DDL operation must be atomic.
///
/// Use `-Delanus.crash.rounds=300` for a long run. `-Delanus.seed=N` selects other random choices.
/// A seed does not repeat the timing of a run.
@Tag("full")
class CrashIT {
  private static final String COLLECTION = "crash_rows";
  private static final int DIM = 4;
  private static final int WRITERS = 3;
  private static final long KEYS_PER_WRITER = 1_000_000;
  private static final int ROUNDS = Integer.getInteger("elanus.crash.rounds", Scale.rounds(3, 4));

  private final long seed = Long.getLong("elanus.seed", 1);
  private final List<CrashModel> models = new ArrayList<>();
  private final DdlModel ddl = new DdlModel();

  @TempDir Path directory = Path.of("unset");

  /// The collections that must exist, and at most one whose last DDL request has an unknown
  /// outcome.
  private static final class DdlModel {
    private final TreeSet<String> existing = new TreeSet<>();
    private @Nullable String uncertain;
    private int next;
  }

  private static float[] vectorOf(long id, long version) {
    return new float[] {id, version, 1, 0};
  }

  @Test
  @Timeout(value = 60, unit = TimeUnit.MINUTES)
  void acknowledgedWritesSurviveEveryKill() throws Exception {
    System.out.println("crash test: " + ROUNDS + " rounds, -Delanus.seed=" + seed);
    Random random = new Random(seed);
    for (int i = 0; i < WRITERS; i++) {
      models.add(new CrashModel());
    }
    for (int round = 0; round <= ROUNDS; round++) {
      System.out.println("crash test: round " + round);
      try (ServerProcess server =
          ServerProcess.start(directory, List.of("--enable-native-access=ALL-UNNAMED"))) {
        MilvusClientV2 client = SdkCalls.connect(server.uri());
        if (round == 0) {
          SdkCalls.createAndLoadCollection(client, COLLECTION, DIM);
        } else {
          check(client, round);
        }
        client.close();
        if (round < ROUNDS) {
          killDuringWrites(server, random);
        }
      }
    }
  }

  /// Starts the writers and kills the server after a random delay.
  private void killDuringWrites(ServerProcess server, Random random) throws InterruptedException {
    AtomicBoolean stop = new AtomicBoolean();
    List<Thread> threads = new ArrayList<>();
    for (int i = 0; i < WRITERS; i++) {
      int writer = i;
      long writerSeed = random.nextLong();
      threads.add(
          Thread.ofPlatform()
              .start(() -> write(server.uri(), writer, new Random(writerSeed), stop)));
    }
    long ddlSeed = random.nextLong();
    threads.add(
        Thread.ofPlatform().start(() -> changeSchema(server.uri(), new Random(ddlSeed), stop)));
    TimeUnit.MILLISECONDS.sleep(700 + random.nextInt(1_500));
    server.kill();
    stop.set(true);
    for (Thread thread : threads) {
      thread.join(60_000);
      assertThat(thread.isAlive())
          .as("a client hangs after the kill at %s", List.of(thread.getStackTrace()))
          .isFalse();
    }
  }

  /// Runs random operations on the writer's own key range until the server dies: 50% inserts, 20%
  /// upserts, 20% deletes and 10% flushes.
  private void write(String uri, int writer, Random random, AtomicBoolean stop) {
    CrashModel model = models.get(writer);
    try (CloseableClient client = new CloseableClient(SdkCalls.connect(uri))) {
      long version = random.nextInt(1 << 30);
      while (!stop.get()) {
        int kind = random.nextInt(10);
        List<Long> known = model.keys();
        if (kind < 5 || known.isEmpty()) {
          insert(client.client(), model, writer, random, version++);
        } else if (kind < 7) {
          upsert(client.client(), model, known, random, version++);
        } else if (kind < 9) {
          delete(client.client(), model, known, random);
        } else {
          client
              .client()
              .flush(
                  FlushReq.builder()
                      .collectionNames(List.of(COLLECTION))
                      .waitFlushedTimeoutMs(200L)
                      .build());
        }
      }
    } catch (RuntimeException e) {
      // Expected when the server is killed during a call. The model keeps the batch as uncertain.
      if (!stop.get()) {
        System.out.println("writer " + writer + " ended: " + e.getMessage());
      }
    }
  }

  private record CloseableClient(MilvusClientV2 client) implements AutoCloseable {
    @Override
    public void close() {
      client.close();
    }
  }

  private static void insert(
      MilvusClientV2 client, CrashModel model, int writer, Random random, long version) {
    Map<Long, @Nullable Long> changes = new TreeMap<>();
    List<JsonObject> rows = new ArrayList<>();
    int size = 1 + random.nextInt(random.nextInt(8) == 0 ? 2_000 : 20);
    for (int i = 0; i < size; i++) {
      long id = writer * KEYS_PER_WRITER + random.nextInt((int) KEYS_PER_WRITER);
      if (!model.keys().contains(id) && changes.put(id, version) == null) {
        rows.add(SdkCalls.row(id, version, vectorOf(id, version)));
      }
    }
    if (rows.isEmpty()) {
      return;
    }
    model.recordSend(new CrashModel.Batch(changes));
    client.insert(InsertReq.builder().collectionName(COLLECTION).data(rows).build());
    model.recordAck();
  }

  private static void upsert(
      MilvusClientV2 client, CrashModel model, List<Long> known, Random random, long version) {
    Map<Long, @Nullable Long> changes = new TreeMap<>();
    List<JsonObject> rows = new ArrayList<>();
    for (int i = 0; i < 1 + random.nextInt(30); i++) {
      long id = known.get(random.nextInt(known.size()));
      if (changes.put(id, version) == null) {
        rows.add(SdkCalls.row(id, version, vectorOf(id, version)));
      }
    }
    model.recordSend(new CrashModel.Batch(changes));
    client.upsert(UpsertReq.builder().collectionName(COLLECTION).data(rows).build());
    model.recordAck();
  }

  private static void delete(
      MilvusClientV2 client, CrashModel model, List<Long> known, Random random) {
    Map<Long, @Nullable Long> changes = new TreeMap<>();
    for (int i = 0; i < 1 + random.nextInt(30); i++) {
      changes.put(known.get(random.nextInt(known.size())), null);
    }
    model.recordSend(new CrashModel.Batch(changes));
    client.delete(
        DeleteReq.builder()
            .collectionName(COLLECTION)
            .ids(new ArrayList<>(changes.keySet()))
            .build());
    model.recordAck();
  }

  /// Creates and drops collections until the server dies.
  private void changeSchema(String uri, Random random, AtomicBoolean stop) {
    try (CloseableClient client = new CloseableClient(SdkCalls.connect(uri))) {
      while (!stop.get()) {
        if (ddl.existing.size() < 3 || random.nextBoolean()) {
          String name = "crash_ddl_" + ddl.next++;
          ddl.uncertain = name;
          SdkCalls.createAndLoadCollection(client.client(), name, DIM);
          ddl.existing.add(name);
        } else {
          String name = ddl.existing.first();
          ddl.uncertain = name;
          ddl.existing.remove(name);
          client.client().dropCollection(DropCollectionReq.builder().collectionName(name).build());
        }
        ddl.uncertain = null;
      }
    } catch (RuntimeException e) {
      if (!stop.get()) {
        System.out.println("schema writer ended: " + e.getMessage());
      }
    }
  }

  private void check(MilvusClientV2 client, int round) {
    Map<Long, Long> all = rows(client);
    assertThat(SdkCalls.count(client, COLLECTION, ""))
        .as("count(*) of round %s", round)
        .isEqualTo(all.size());
    for (int writer = 0; writer < WRITERS; writer++) {
      Map<Long, Long> writerRows = new TreeMap<>();
      long from = writer * KEYS_PER_WRITER;
      all.forEach((id, version) -> {
        if (id >= from && id < from + KEYS_PER_WRITER) {
          writerRows.put(id, version);
        }
      });
      assertThat(models.get(writer).reconcile(writerRows))
          .as("round %s, writer %s, -Delanus.seed=%s", round, writer, seed)
          .isEmpty();
    }
    checkSearch(client, all);
    checkDdl(client);
  }

  private static Map<Long, Long> rows(MilvusClientV2 client) {
    QueryResp response =
        client.query(
            QueryReq.builder()
                .collectionName(COLLECTION)
                .filter("id >= 0")
                .outputFields(List.of("id", "ver"))
                .consistencyLevel(ConsistencyLevel.STRONG)
                .build());
    Map<Long, Long> rows = new TreeMap<>();
    for (QueryResp.QueryResult result : response.getQueryResults()) {
      Map<String, Object> row = result.getEntity();
      Long before = rows.put((Long) row.get("id"), (Long) row.get("ver"));
      assertThat(before).as("duplicate key %s", row.get("id")).isNull();
    }
    return rows;
  }

  /// Checks that a search filtered to one row returns it, and that an unfiltered search returns
  /// distinct live rows sorted by their exact distances. Recall is not checked, because HNSW is
  /// approximate.
  private static void checkSearch(MilvusClientV2 client, Map<Long, Long> all) {
    List<Long> ids = new ArrayList<>(all.keySet());
    for (int i = 0; i < Math.min(10, ids.size()); i++) {
      long id = ids.get(i * ids.size() / 10 % ids.size());
      float[] vector = vectorOf(id, Objects.requireNonNull(all.get(id)));
      List<SearchResp.SearchResult> exact = search(client, vector, "id == " + id);
      assertThat(exact).hasSize(1);
      assertThat(exact.getFirst().getScore()).isZero();

      Set<Object> seen = new HashSet<>();
      float last = 0;
      for (SearchResp.SearchResult hit : search(client, vector, "")) {
        Long version = all.get((Long) hit.getId());
        assertThat(seen.add(hit.getId())).as("key %s is found once", hit.getId()).isTrue();
        assertThat(hit.getEntity().get("ver")).as("row %s", hit.getId()).isEqualTo(version);
        assertThat(hit.getScore()).isGreaterThanOrEqualTo(last);
        last = hit.getScore();
        double distance =
            squaredDistance(vector, vectorOf((Long) hit.getId(), Objects.requireNonNull(version)));
        assertThat((double) hit.getScore()).isCloseTo(distance, withinPercentage(0.01));
      }
      assertThat(seen).hasSize(Math.min(10, all.size()));
    }
  }

  private static List<SearchResp.SearchResult> search(
      MilvusClientV2 client, float[] vector, String filter) {
    return client
        .search(
            SearchReq.builder()
                .collectionName(COLLECTION)
                .data(List.of(new FloatVec(vector)))
                .limit(10)
                .filter(filter)
                .outputFields(List.of("ver"))
                .searchParams(Map.of("ef", 64, "elanus.search.recall", 0))
                .consistencyLevel(ConsistencyLevel.STRONG)
                .build())
        .getSearchResults()
        .getFirst();
  }

  private static double squaredDistance(float[] a, float[] b) {
    double sum = 0;
    for (int i = 0; i < a.length; i++) {
      double difference = (double) a[i] - b[i];
      sum += difference * difference;
    }
    return sum;
  }

  private void checkDdl(MilvusClientV2 client) {
    for (String name : ddl.existing) {
      assertThat(hasCollection(client, name)).as("acknowledged collection %s", name).isTrue();
    }
    String name = ddl.uncertain;
    if (name != null) {
      if (hasCollection(client, name)) {
        // A collection that exists must be complete: it accepts rows and can be dropped.
        client.insert(
            InsertReq.builder()
                .collectionName(name)
                .data(List.of(SdkCalls.row(1, 1, vectorOf(1, 1))))
                .build());
        client.dropCollection(DropCollectionReq.builder().collectionName(name).build());
      }
      assertThat(hasCollection(client, name)).isFalse();
      ddl.uncertain = null;
    }
  }

  private static boolean hasCollection(MilvusClientV2 client, String name) {
    return client.hasCollection(HasCollectionReq.builder().collectionName(name).build());
  }
}
