package io.elanus.it.fuzz;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.elanus.base.random.Rng;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.SystemClock;
import io.elanus.it.soak.SoakServer;
import io.elanus.testkit.Scale;
import io.elanus.wire.proto.common.PlaceholderGroup;
import io.elanus.wire.proto.common.PlaceholderType;
import io.elanus.wire.proto.common.PlaceholderValue;
import io.elanus.wire.proto.milvus.SearchRequest;
import io.elanus.wire.proto.milvus.SearchResults;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// Sends concurrent amplified requests to a server process with a heap of 256 MB, half of them
/// without a valid login, while a [BackgroundFuzzer] runs. The process must not exit or log an
/// error, and every search of another user must succeed. It is then killed, and must recover.
///
/// `-Delanus.fuzz.seconds=N` sets the duration, and `-Delanus.seed=N` the seed.
@Tag("full")
@Timeout(value = 12, unit = TimeUnit.HOURS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@Tag("deadline")
@Tag("long")
class ProcessFuzzIT {
  private static final int SECONDS =
      Integer.getInteger("elanus.fuzz.seconds", Scale.rounds(5, 150));
  private static final long SEED = Long.getLong("elanus.seed", 1);

  private static final int IN_FLIGHT = 6;
  private static final int MAX_REQUEST_BYTES = 32 << 20;
  private static final int MAX_INSERT_BYTES = SECONDS < 60 ? 256 << 10 : 8 << 20;
  private static final int BUDGET_MB = 512;
  private static final Duration TIMEOUT = Duration.ofSeconds(3);
  private static final Duration SEARCH_TIMEOUT = Duration.ofSeconds(30);
  private static final long SEARCH_PAUSE_NANOS = 50_000_000;

  private static final String PASSWORD = "fuzz-password";
  private static final String ROOT = "root:" + PASSWORD;
  private static final String FUZZER = "fuzzer:" + PASSWORD;
  private static final String READER = "reader:" + PASSWORD;
  private static final String CALM = "{'dbName':'calm','collectionName':'c'";

  private final Map<Integer, FuzzRequest> latest = new ConcurrentSkipListMap<>();
  private final AtomicInteger successes = new AtomicInteger();
  private volatile boolean isDone;

  @Test
  void serverSurvivesAndServesAnotherUser(@TempDir Path directory) throws Exception {
    System.out.println("ProcessFuzzIT: -Delanus.seed=" + SEED);
    Map<String, String> settings = new TreeMap<>(IndexedCollections.SETTINGS);
    settings.put("common.security.authorizationEnabled", "true");
    settings.put("common.security.defaultRootPassword", PASSWORD);
    try (FuzzFindings findings = new FuzzFindings()) {
      BackgroundFuzzer background;
      try (SoakServer server = new SoakServer(directory, BUDGET_MB, settings)) {
        background = attack(server, findings);
        checkLog(server, findings);
      }
      try (SoakServer server = new SoakServer(directory, BUDGET_MB, settings);
          FuzzClient root = new FuzzClient(server.port(), ROOT, findings)) {
        try {
          background.checkRecovery(root.rest());
        } catch (IOException e) {
          throw new AssertionError("seed " + SEED + findings.report() + server.lastOutput(), e);
        }
        awaitLoaded(root.rest());
        search(root, findings);
        checkLog(server, findings);
      }
      assertThat(findings.report()).as("seed %s", SEED).isEmpty();
    }
  }

  private static void checkLog(SoakServer server, FuzzFindings findings) throws IOException {
    server.assertAlive();
    server
        .errors()
        .forEach(error -> findings.add("log: " + error.lines().limit(2).toList(), error));
  }

  private BackgroundFuzzer attack(SoakServer server, FuzzFindings findings)
      throws IOException, InterruptedException {
    try (FuzzClient root = new FuzzClient(server.port(), ROOT, findings);
        FuzzClient user = new FuzzClient(server.port(), FUZZER, findings);
        FuzzClient anonymous = new FuzzClient(server.port(), /* token= */ "", findings);
        FuzzClient reader = new FuzzClient(server.port(), READER, findings)) {
      IndexedCollections.create(root.rest());
      createUsers(root.rest());
      search(reader, findings);
      CompletableFuture<Integer> searches =
          CompletableFuture.supplyAsync(
              () -> searchUntilDone(reader, findings), Thread::startVirtualThread);
      BackgroundFuzzer background = new BackgroundFuzzer(root.rest(), findings);
      FutureTask<Integer> rounds = new FutureTask<>(() -> runUntilDone(background));
      Thread.startVirtualThread(rounds);
      int requests;
      try {
        requests = fuzz(server, user, anonymous, findings);
      } finally {
        isDone = true;
      }
      System.out.printf(
          "ProcessFuzzIT: %d requests, of which %d succeeded; %d searches by another user%n",
          requests, successes.get(), searches.join());
      try {
        System.out.printf(
            "ProcessFuzzIT: %d collections, %s%n", rounds.get(), background.summary());
      } catch (ExecutionException e) {
        throw new AssertionError("seed " + SEED + findings.report() + server.lastOutput(), e);
      }
      return background;
    }
  }

  private int runUntilDone(BackgroundFuzzer background) throws IOException, InterruptedException {
    int count = 0;
    do {
      FuzzValues values = new FuzzValues(new Rng(SEED).split("rows " + count));
      background.run(count++, values, MAX_INSERT_BYTES);
    } while (!isDone);
    return count;
  }

  private static void awaitLoaded(RestFuzzer root) throws IOException, InterruptedException {
    while (!root.postOk("/collections/get_load_state", CALM + "}").contains("LoadStateLoaded")) {
      LockSupport.parkNanos(SEARCH_PAUSE_NANOS);
    }
  }

  /// The fuzzer administers the default database, and the reader has a database of its own.
  private static void createUsers(RestFuzzer root) throws IOException, InterruptedException {
    root.postOk("/databases/create", "{'dbName':'calm'}");
    root.postOk("/databases/create", "{'dbName':'" + BackgroundFuzzer.DATABASE + "'}");
    root.postOk("/collections/create", CALM + ",'dimension':2,'metricType':'L2'}");
    root.postOk("/entities/insert", CALM + ",'data':[{'id':1,'vector':[1,2]}]}");
    awaitLoaded(root);
    for (String name : List.of("fuzzer", "reader")) {
      root.postOk("/users/create", "{'userName':'%s','password':'%s'}".formatted(name, PASSWORD));
      root.postOk("/roles/create", "{'roleName':'%s'}".formatted(name));
      root.postOk("/users/grant_role", "{'userName':'%1$s','roleName':'%1$s'}".formatted(name));
    }
    String grant = "{'roleName':'%s','privilege':'%s','dbName':'%s','collectionName':'*'}";
    for (String body :
        List.of(
            grant.formatted("fuzzer", "CollectionAdmin", "default"),
            grant.formatted("fuzzer", "DatabaseAdmin", "default"),
            grant.formatted("fuzzer", "ClusterReadOnly", "*"),
            grant.formatted("reader", "CollectionReadOnly", "calm"))) {
      root.postOk("/roles/grant_privilege_v2", body);
    }
  }

  /// Sends requests for the configured duration and returns their number.
  private int fuzz(SoakServer server, FuzzClient user, FuzzClient anonymous, FuzzFindings findings)
      throws IOException, InterruptedException {
    Deadline end = Deadline.after(SystemClock.INSTANCE, Duration.ofSeconds(SECONDS));
    Semaphore permits = new Semaphore(IN_FLIGHT);
    int count = 0;
    for (; !end.hasPassed(SystemClock.INSTANCE); count++) {
      permits.acquire();
      FuzzValues values = new FuzzValues(new Rng(SEED).split(String.valueOf(count)));
      boolean isUser = count % 2 == 0;
      FuzzRequest request =
          count % 8 == 0
              ? values.pick(List.of(Residue.values())).request(user, count)
              : (isUser ? user : anonymous).amplified(values, MAX_REQUEST_BYTES);
      try {
        server.assertAlive();
        if (count % 20 == 0) {
          user.restoreCollection();
        }
      } catch (IOException | AssertionError e) {
        throw new AssertionError(
            "seed "
                + SEED
                + ", recent requests:"
                + recent()
                + findings.report()
                + server.lastOutput(),
            e);
      }
      int index = count;
      latest.put(index, request);
      latest.remove(index - 2 * IN_FLIGHT);
      request
          .send(isUser ? FUZZER : values.oneIn(2) ? "" : "intruder:" + index, TIMEOUT)
          .whenComplete((ok, _) -> {
            successes.addAndGet(Boolean.TRUE.equals(ok) ? 1 : 0);
            permits.release();
          });
    }
    permits.acquire(IN_FLIGHT);
    return count;
  }

  private String recent() {
    StringBuilder out = new StringBuilder();
    latest.forEach((index, request) ->
        out.append("\n%d %s %s".formatted(index, request.name(), request.describe())));
    return out.toString();
  }

  private int searchUntilDone(FuzzClient reader, FuzzFindings findings) {
    int count = 0;
    for (; !isDone; count++) {
      search(reader, findings);
      LockSupport.parkNanos(SEARCH_PAUSE_NANOS);
    }
    return count;
  }

  private static void search(FuzzClient reader, FuzzFindings findings) {
    PlaceholderValue.Builder vector =
        PlaceholderValue.newBuilder()
            .setType(PlaceholderType.FloatVector)
            .addValues(ByteString.copyFrom(new byte[2 * Float.BYTES]));
    SearchRequest request =
        SearchRequest.newBuilder()
            .setDbName("calm")
            .setCollectionName("c")
            .setPlaceholderGroup(
                PlaceholderGroup.newBuilder().addPlaceholders(vector).build().toByteString())
            .addSearchParams(ReadGenerator.pair("topk", 1))
            .build();
    try {
      SearchResults results = reader.grpc().stub(READER, "calm", SEARCH_TIMEOUT).search(request);
      if (results.getResults().getScoresCount() != 1) {
        findings.add("another user's search failed: " + results.getStatus().getReason(), "");
      }
    } catch (RuntimeException e) {
      findings.add("another user's search failed: " + e, "");
    }
  }
}
