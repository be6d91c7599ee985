package io.elanus.bench.scale;

import com.sun.management.ThreadMXBean;
import io.elanus.server.cluster.Role;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.management.ManagementFactory;
import java.lang.management.ThreadInfo;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.ToLongFunction;

/// Measures the proxy's share of a search as the shards, the segments and k grow (rule R-31). All
/// roles are real and call each other over gRPC. The shards are tiny, so the share is much higher
/// than with real data. The client protocol is left out, as it does not depend on the shards.
///
/// Usage: `ReduceBench`. Requires Linux.
public final class ReduceBench {
  private static final int ROWS_PER_SHARD = 2_048;
  private static final long CASE_NANOS = 1_000_000_000;

  /// The last totals of each thread, which must still count after an idle thread has exited.
  private static final Map<Long, Totals> BY_THREAD = new HashMap<>();

  private ReduceBench() {}

  public static void main(String[] args) throws IOException {
    // The main thread runs the first steps of each search.
    Thread.currentThread().setName(Role.PROXY.label());
    try (LocalCluster cluster =
        new LocalCluster(
            /* etcd= */ null, LocalCluster.Transport.GRPC, ShardedCollection.SETTINGS)) {
      ShardedCollection.startMembers(cluster);
      ShardedCollection wide = new ShardedCollection(cluster, 64, 2, ROWS_PER_SHARD / 2);
      ShardedCollection fragmented = new ShardedCollection(cluster, 64, 16, ROWS_PER_SHARD / 16);
      ShardedCollection narrow = new ShardedCollection(cluster, 4, 2, ROWS_PER_SHARD / 2);
      ShardedCollection medium = new ShardedCollection(cluster, 16, 2, ROWS_PER_SHARD / 2);
      for (long end = System.nanoTime() + 20 * CASE_NANOS; System.nanoTime() - end < 0; ) {
        wide.search(10, List.of());
        medium.search(100, List.of("v"));
      }
      System.out.println(
          "shards segments     k outputs | proxy ms  workers ms  share  received KB  held KB  allocated KB");
      measure(cluster, narrow, 4, 100, List.of());
      measure(cluster, medium, 16, 100, List.of());
      measure(cluster, wide, 64, 10, List.of());
      measure(cluster, wide, 64, 100, List.of());
      measure(cluster, fragmented, 64, 100, List.of());
      measure(cluster, wide, 64, 1_000, List.of());
      measure(cluster, wide, 64, 100, List.of("v"));
    }
  }

  private static void measure(
      LocalCluster cluster,
      ShardedCollection collection,
      int shards,
      int topK,
      List<String> outputs) {
    searchRepeatedly(collection, topK, outputs);
    Totals before = Totals.now(cluster);
    int searches = searchRepeatedly(collection, topK, outputs);
    Totals after = Totals.now(cluster);
    double proxyMs = (after.proxyNanos() - before.proxyNanos()) / 1e6 / searches;
    double workerMs = (after.workerNanos() - before.workerNanos()) / 1e6 / searches;
    System.out.printf(
        Locale.ROOT,
        "%6d %8d %5d %7s | %8.2f %11.2f %4.0f %% %12.1f %8.1f %13.1f%n",
        shards,
        collection.segments(),
        topK,
        outputs,
        proxyMs,
        workerMs,
        100 * proxyMs / (proxyMs + workerMs),
        (after.received() - before.received()) / 1e3 / searches,
        (after.held() - before.held()) / 1e3 / searches,
        (after.allocated() - before.allocated()) / 1e3 / searches);
  }

  private static int searchRepeatedly(
      ShardedCollection collection, int topK, List<String> outputs) {
    int searches = 0;
    for (long end = System.nanoTime() + CASE_NANOS; System.nanoTime() - end < 0; searches++) {
      collection.search(topK, outputs);
    }
    return searches;
  }

  /// The CPU time of the proxy and of the workers, and the bytes that the proxy has read from
  /// sockets, held as decoded responses, and allocated.
  private record Totals(
      long proxyNanos, long workerNanos, long received, long held, long allocated) {
    static Totals now(LocalCluster cluster) {
      ThreadMXBean threads = ManagementFactory.getPlatformMXBean(ThreadMXBean.class);
      for (ThreadInfo thread : threads.dumpAllThreads(false, false, 0)) {
        String name = thread.getThreadName();
        long id = thread.getThreadId();
        long allocated = threads.getThreadAllocatedBytes(id);
        long cpu = threads.getThreadCpuTime(id);
        if (cpu < 0) {
          continue;
        }
        if (name.startsWith(Role.PROXY.label())) {
          BY_THREAD.put(id, new Totals(cpu, 0, 0, 0, allocated));
        } else if (name.startsWith(Role.STREAMING_NODE.label())
            || name.startsWith(Role.QUERY_NODE.label())) {
          BY_THREAD.put(id, new Totals(0, cpu, 0, 0, 0));
        }
      }
      long received =
          CompletableFuture.supplyAsync(
                  Totals::bytesReadByThisThread, cluster.network(Role.PROXY).group())
              .join();
      return new Totals(
          sum(Totals::proxyNanos),
          sum(Totals::workerNanos),
          received,
          cluster.shardResponseBytes(),
          sum(Totals::allocated));
    }

    private static long sum(ToLongFunction<Totals> part) {
      return BY_THREAD.values().stream().mapToLong(part).sum();
    }

    private static long bytesReadByThisThread() {
      try {
        String line = Files.readAllLines(Path.of("/proc/thread-self/io")).getFirst();
        return Long.parseLong(line.substring("rchar: ".length()));
      } catch (IOException e) {
        throw new UncheckedIOException(e);
      }
    }
  }
}
