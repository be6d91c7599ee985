package io.elanus.it.fuzz;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.random.Rng;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.SystemClock;
import io.elanus.it.soak.SoakServer;
import io.elanus.testkit.Scale;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.databind.json.JsonMapper;

/// Checks that no request makes an event loop do work of unbounded cost, in a standalone server and
/// in a cluster, where requests return to a network thread after each internal call.
///
/// `-Delanus.fuzz.seconds=N` sets the duration of the fuzzing, and `-Delanus.seed=N` the seed.
@Tag("full")
@Tag("deadline")
@Timeout(value = 3, unit = TimeUnit.HOURS, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class EventLoopFuzzIT {
  private static final int SECONDS =
      Integer.getInteger("elanus.fuzz.seconds", Scale.rounds(5, 120));
  private static final long SEED = Long.getLong("elanus.seed", 1);
  private static final String CLUSTER = "cluster --nodes 1 --proxies 1 --querynodes 1";
  private static final int BUDGET_MB = 2048;
  private static final int IN_FLIGHT = 3;
  private static final Duration TIMEOUT = Duration.ofSeconds(3);

  @TempDir Path directory;

  @Test
  void analyzersRunOnNoEventLoopOfACluster() throws Exception {
    try (FuzzFindings findings = new FuzzFindings();
        SoakServer server = start(CLUSTER, "-XX:TieredStopAtLevel=1");
        FuzzClient client = new FuzzClient(proxyPort(server), /* token= */ "", findings)) {
      SlowAnalyzers.create(client.rest(), /* chars= */ 1);
      for (int i = 0; i < 2 * SlowAnalyzers.KINDS; i++) {
        FuzzRequest request =
            client
                .grpc()
                .call(
                    SlowAnalyzers.request(i / 2, i % 2 == 0, /* chars= */ 1),
                    /* isCompressed= */ false);
        assertThat(request.send(/* token= */ "", Duration.ofMinutes(1)).join())
            .as(request.describe())
            .isTrue();
      }
      assertNothingForbiddenRan();
    }
  }

  @Test
  @Tag("long")
  void tasksOfAStandaloneServerAreShort() throws Exception {
    fuzz("standalone");
  }

  @Test
  @Tag("long")
  void tasksOfAClusterAreShort() throws Exception {
    fuzz(CLUSTER);
  }

  private SoakServer start(String command, String jvmOptions)
      throws IOException, InterruptedException {
    Map<String, String> settings = new TreeMap<>(IndexedCollections.SETTINGS);
    settings.put("rootCoord.dmlChannelNum", "2");
    settings.put("common.session.ttl", "60");
    return new SoakServer(command, jvmOptions, directory, BUDGET_MB, settings);
  }

  private int proxyPort(SoakServer server) {
    Path processes = directory.resolve("data/processes.json");
    return !Files.exists(processes)
        ? server.port()
        : JsonMapper.shared()
            .readTree(processes)
            .valueStream()
            .filter(process -> process.path("name").asString().equals("proxy-1"))
            .findFirst()
            .orElseThrow()
            .path("port")
            .asInt();
  }

  private void assertNothingForbiddenRan() throws IOException {
    try (Stream<Path> logs = Files.list(directory.resolve("data/logs"))) {
      for (Path log : logs.toList()) {
        assertThat(
                Files.readAllLines(log, StandardCharsets.ISO_8859_1).stream()
                    .dropWhile(line -> !line.contains("runs on an event loop"))
                    .limit(50))
            .isEmpty();
      }
    }
  }

  private void fuzz(String command) throws IOException, InterruptedException {
    Path report = directory.resolve("tasks.txt");
    try (FuzzFindings findings = new FuzzFindings();
        SoakServer server = start(command, LoopTaskTimer.install(report));
        FuzzClient client = new FuzzClient(proxyPort(server), /* token= */ "", findings)) {
      IndexedCollections.create(client.rest());
      SlowAnalyzers.create(client.rest(), /* chars= */ 5000);
      SlowAnalyzers.insertCollidingKeys(client.rest());
      SlowAnalyzers.sendCostlyShapes(client.rest());
      sendRequests(client);
      server.assertAlive();
      List<String> lines = Files.readAllLines(report);
      System.out.println(
          "EventLoopFuzzIT: the longest task took "
              + lines.stream()
                  .filter(line -> line.startsWith("longest"))
                  .mapToInt(line -> Integer.parseInt(line.split(" ", 3)[1]))
                  .max()
                  .orElseThrow()
              + " ms");
      assertThat(lines).as("seed %s", SEED).noneMatch(line -> line.startsWith("ERROR"));
      assertNothingForbiddenRan();
    }
  }

  private static void sendRequests(FuzzClient client) throws IOException, InterruptedException {
    Deadline end = Deadline.after(SystemClock.INSTANCE, Duration.ofSeconds(SECONDS));
    Semaphore permits = new Semaphore(IN_FLIGHT);
    AtomicInteger successes = new AtomicInteger();
    int count = 0;
    for (; !end.hasPassed(SystemClock.INSTANCE); count++) {
      permits.acquire();
      if (count % 20 == 0) {
        client.restoreCollection();
      }
      next(client, new FuzzValues(new Rng(SEED).split(String.valueOf(count))))
          .send(/* token= */ "", TIMEOUT)
          .whenComplete((ok, _) -> {
            successes.addAndGet(Boolean.TRUE.equals(ok) ? 1 : 0);
            permits.release();
          });
    }
    permits.acquire(IN_FLIGHT);
    System.out.printf(
        "EventLoopFuzzIT: %d requests, of which %d succeeded%n", count, successes.get());
    assertThat(successes).hasPositiveValue();
  }

  /// Most requests are just small enough to be parsed on the event loop.
  private static FuzzRequest next(FuzzClient client, FuzzValues values) {
    return switch (values.nextInt(6)) {
      case 0 ->
          client
              .grpc()
              .call(
                  SlowAnalyzers.request(
                      values.nextInt(SlowAnalyzers.KINDS), values.oneIn(2), values.size(60_000)),
                  /* isCompressed= */ false);
      case 1 -> client.amplified(values, 16 << 20);
      case 2, 3 -> client.amplified(values, 60_000);
      default -> client.grpc().read(values, 30_000);
    };
  }
}
