package io.elanus.it.soak;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.time.Clock;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.SystemClock;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Overloads a server that has a budget of 1 GiB with 32 clients. `-Delanus.soak.seconds` sets the
/// duration and `-Delanus.seed` the clients' choices. Latency is reported, not asserted.
@Tag("full")
@Tag("deadline")
@Tag("long")
class OverloadSoakIT {
  private static final int BUDGET_MB = 1024;
  private static final int CLIENTS = 32;
  private static final Duration SETTLE_LIMIT = Duration.ofMinutes(2);

  /// The errors that overload may cause. Any other fails the test.
  private static final Set<Integer> OVERLOAD_CODES =
      Stream.of(
              ErrorCode.MEMORY_LIMIT_EXCEEDED,
              ErrorCode.TOO_MANY_REQUESTS,
              ErrorCode.RATE_LIMIT,
              ErrorCode.COLLECTION_NOT_FULLY_LOADED,
              ErrorCode.DEADLINE_EXCEEDED)
          .map(ErrorCode::number)
          .collect(Collectors.toSet());

  private final Clock clock = SystemClock.INSTANCE;
  private final List<SoakWorkload> workloads = new ArrayList<>();

  /// The number of responses by request kind and error code, where 0 is success.
  private final Map<SoakWorkload.Kind, Map<Integer, Integer>> codes = new TreeMap<>();

  private final Queue<String> failures = new ConcurrentLinkedQueue<>();
  private final List<Long> smallLatenciesMs = new ArrayList<>();
  private long peakRssMb;

  @Test
  void staysWithinItsBudgetAndLosesNothing(@TempDir Path directory) throws Exception {
    long seed = Long.getLong("elanus.seed", 1);
    System.out.println("soak: seed " + seed);
    SplittableRandom seeds = new SplittableRandom(seed);
    SoakData data = new SoakData(seed);
    for (int i = 0; i < CLIENTS; i++) {
      workloads.add(new SoakWorkload(i, data, seeds.nextLong()));
    }
    Path importDirectory = Files.createDirectory(directory.resolve("import"));

    try (SoakServer server = new SoakServer(directory, BUDGET_MB)) {
      Map<String, Long> baseline = server.reservations();
      assertThat(baseline).isNotEmpty();
      try (SoakClient client = new SoakClient(server.port())) {
        SoakData.createSmall(client);
        data.createOthers(client, importDirectory);
        overload(server, client, Duration.ofSeconds(Long.getLong("elanus.soak.seconds", 40)));
        report();
        verifyWrites(client);
        releaseEverything(client);
      }
      awaitBaseline(server, baseline);
      server.page("/healthz");
    }
    try (SoakServer restarted = new SoakServer(directory, BUDGET_MB);
        SoakClient client = new SoakClient(restarted.port())) {
      load(client, SoakData.BULK);
      load(client, SoakData.LEDGER);
      verifyWrites(client);
    }
    assertThat(failures).isEmpty();
    assertThat(peakRssMb).isLessThanOrEqualTo(BUDGET_MB * 115 / 100);
    assertThat(codes.get(SoakWorkload.Kind.LEDGER_WRITES))
        .as("small writes succeed")
        .containsKey(0);
  }

  /// Runs all clients for `duration`, sampling the server's RSS every 100 ms and printing progress
  /// every 30 seconds.
  private void overload(SoakServer server, SoakClient client, Duration duration) throws Exception {
    Deadline end = Deadline.after(clock, duration);
    ExecutorService threads = Executors.newCachedThreadPool();
    try {
      workloads.forEach(workload -> threads.execute(() -> drive(workload, server.port(), end)));
      threads.execute(() -> searchSmallCollection(client, end));
      threads.shutdown();
      for (int sample = 1; !threads.awaitTermination(100, TimeUnit.MILLISECONDS); sample++) {
        peakRssMb = Math.max(peakRssMb, server.anonymousRssMb());
        if (sample % 300 == 0) {
          System.out.printf(
              "soak: %d s left, RSS %d MB, reserved %s%n",
              end.remaining(clock).toSeconds(), server.anonymousRssMb(), server.reservations());
        }
      }
    } finally {
      threads.shutdownNow();
    }
  }

  private boolean isRunning(Deadline end) {
    return !end.hasPassed(clock) && !Thread.currentThread().isInterrupted();
  }

  private void drive(SoakWorkload workload, int port, Deadline end) {
    try (SoakClient client = new SoakClient(port)) {
      while (isRunning(end)) {
        SoakWorkload.Kind kind = workload.nextKind();
        try {
          workload.run(kind, client);
          count(kind, 0);
        } catch (SoakClient.Rejected e) {
          count(kind, e.code);
          if (!OVERLOAD_CODES.contains(e.code)
              && !e.toString().matches(".*(maxOutputSize|expression too large).*")) {
            failures.add(kind + ": " + e);
          }
        } catch (Exception | Error e) {
          failures.add(kind + ": " + e);
          return;
        }
      }
    }
  }

  private synchronized void count(SoakWorkload.Kind kind, int code) {
    codes.computeIfAbsent(kind, _ -> new TreeMap<>()).merge(code, 1, Integer::sum);
  }

  private void searchSmallCollection(SoakClient client, Deadline end) {
    ByteString search =
        SoakData.search(SoakData.SMALL, /* dim= */ 2, /* nq= */ 1, /* topK= */ 10)
            .build()
            .toByteString();
    while (isRunning(end)) {
      long startNanos = clock.nanoTime();
      try {
        client.grpc(MilvusServiceGrpc.getSearchMethod(), search, 60);
      } catch (IOException | RuntimeException e) {
        failures.add("the small collection: " + e);
      }
      smallLatenciesMs.add(TimeUnit.NANOSECONDS.toMillis(clock.nanoTime() - startNanos));
      LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(50));
    }
  }

  private void report() {
    codes.forEach((kind, counts) -> System.out.println("soak: " + kind + " by code " + counts));
    failures.stream().limit(20).forEach(failure -> System.out.println("soak: failed: " + failure));
    List<Long> sorted = smallLatenciesMs.stream().sorted().toList();
    System.out.printf(
        "soak: peak anonymous RSS %d MB; %d small searches, p50 %d ms, p99 %d ms, max %d ms%n",
        peakRssMb,
        sorted.size(),
        sorted.get(sorted.size() / 2),
        sorted.get(sorted.size() * 99 / 100),
        sorted.getLast());
  }

  private void verifyWrites(SoakClient client) throws Exception {
    for (SoakWorkload workload : workloads) {
      workload.verify(client);
    }
  }

  /// Leaves the collections with acknowledged writes on disk, without an index to build.
  private void releaseEverything(SoakClient client) throws Exception {
    for (SoakWorkload workload : workloads) {
      client.rest("collections/drop", workload.scratchCollection(), "");
    }
    for (String collection : List.of(SoakData.SMALL, SoakData.WIDE, SoakData.TEXT)) {
      client.rest("collections/drop", collection, "");
    }
    for (String collection : List.of(SoakData.BULK, SoakData.LEDGER)) {
      client.rest("collections/release", collection, "");
      client.rest("indexes/drop", collection, "'indexName':'v'");
      client.rest("collections/flush", collection, "");
    }
  }

  private void awaitBaseline(SoakServer server, Map<String, Long> baseline) throws Exception {
    Deadline limit = Deadline.after(clock, SETTLE_LIMIT);
    Map<String, Long> reserved = server.reservations();
    while (!isWithin(reserved, baseline)) {
      assertThat(limit.hasPassed(clock))
          .as("%s reserved, %s at the start", reserved, baseline)
          .isFalse();
      Thread.sleep(200);
      reserved = server.reservations();
    }
    System.out.println("soak: reserved at the start " + baseline + ", at the end " + reserved);
  }

  private static boolean isWithin(Map<String, Long> reserved, Map<String, Long> baseline) {
    return reserved.entrySet().stream()
        .allMatch(pool -> pool.getValue() <= baseline.getOrDefault(pool.getKey(), 0L));
  }

  private void load(SoakClient client, String collection) throws Exception {
    client.rest(
        "indexes/create",
        collection,
        "'indexParams':[{'fieldName':'v','metricType':'L2','indexType':'FLAT'}]");
    client.rest("collections/load", collection, "");
    Deadline limit = Deadline.after(clock, SETTLE_LIMIT);
    while (!client.rest("collections/get_load_state", collection, "").contains("LoadStateLoaded")) {
      assertThat(limit.hasPassed(clock)).as("%s is still loading", collection).isFalse();
      Thread.sleep(200);
    }
  }
}
