package io.elanus.bench.streaming;

import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Settings;
import io.elanus.base.fs.LocalDirectory;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.SystemThreads;
import io.elanus.base.random.Rng;
import io.elanus.base.trace.Tracer;
import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.role.coord.broadcast.AckCallbacks;
import io.elanus.role.coord.broadcast.BroadcastHandle;
import io.elanus.role.coord.broadcast.Broadcaster;
import io.elanus.role.coord.broadcast.BroadcasterDeps;
import io.elanus.role.coord.broadcast.BroadcasterMetrics;
import io.elanus.role.coord.context.CoordConfig;
import io.elanus.role.coord.context.FencedStore;
import io.elanus.wire.message.MessageHeader;
import io.elanus.wire.message.MessageType;
import io.elanus.wire.message.ResourceKey;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/// Measures a [Broadcaster] with many tombstones of completed broadcasts: recovery time, heap per
/// tombstone, and idempotency key lookups. The tombstones are copies of a real `CreateCollection`
/// tombstone with different IDs and keys.
///
/// Usage: `TombstoneBench [tombstones]`; the default is 1,000,000.
public final class TombstoneBench {
  private static final String PREFIX = "broadcast/";

  /// The width of the zero-padded broadcast id that ends each metadata key.
  private static final int ID_DIGITS = 20;

  private static final String TEMPLATE_KEY = "key-000000000";
  private static final int LOOKUPS = 1_000_000;
  private static final int TOMBSTONES_PER_TXN = 1000;

  private TombstoneBench() {}

  public static void main(String[] args) throws Exception {
    int count = args.length > 0 ? Integer.parseInt(args[0]) : 1_000_000;
    Path directory = Files.createTempDirectory(Path.of("."), "bench-");
    try (BenchCluster cluster = BenchCluster.start();
        SystemThreads threads = new SystemThreads("tombstones", BenchCluster::logError)) {
      List<KeyValue> template = createTemplate(cluster);
      try (BenchStorage stores =
          BenchStorage.open(BenchStorage.Kind.EMBEDDED, directory, threads)) {
        writeCopies(stores.backends().meta(), template, count);
      }
      // Reopen the store, so that recovery reads from files as it would after a restart.
      try (BenchStorage stores =
          BenchStorage.open(BenchStorage.Kind.EMBEDDED, directory, threads)) {
        FencedStore store = new FencedStore(stores.backends().meta());
        store.acquireTerm().join();
        long before = usedHeapAfterGc();
        ResourceUsage usage = ResourceUsage.now();
        long start = System.nanoTime();
        try (Broadcaster broadcaster = newBroadcaster(cluster, threads, store)) {
          broadcaster.recover().join();
          double seconds = (System.nanoTime() - start) / 1e9;
          usage.printPerOperation("recovery, per tombstone", count);
          double bytes = (double) (usedHeapAfterGc() - before) / count;
          BenchReport.printAtMost("recovery with " + count + " tombstones", seconds, "s", 5);
          BenchReport.print("heap per tombstone", bytes, "B");
          measureLookups(cluster, broadcaster, count);
        }
      }
    } finally {
      LocalDirectory.deleteTree(directory);
    }
  }

  /// Runs one broadcast and returns the metadata entries of its tombstone.
  private static List<KeyValue> createTemplate(BenchCluster cluster) {
    cluster
        .coordinator()
        .catalog()
        .ddl(cluster.context(TEMPLATE_KEY), BenchCollection.createRequest("c"))
        .join();
    return cluster.meta().range(KeyRange.prefix(PREFIX)).join().entries();
  }

  /// Stores `count` copies of the template, each with its own broadcast id and idempotency key,
  /// with up to 16 transactions in flight.
  private static void writeCopies(MetaStore meta, List<KeyValue> template, int count) {
    List<CompletableFuture<?>> written = new ArrayList<>();
    Txn.Builder txn = Txn.builder();
    for (int i = 0; i < count; i++) {
      for (KeyValue entry : template) {
        int digits = entry.key().length() - ID_DIGITS;
        long first = Long.parseLong(entry.key().substring(digits));
        String id = Long.toString(first + i);
        byte[] value = entry.value().clone();
        replace(value, Long.toString(first), id);
        replace(value, TEMPLATE_KEY, key(i));
        txn.put(entry.key().substring(0, digits) + "0".repeat(ID_DIGITS - id.length()) + id, value);
      }
      if (i % TOMBSTONES_PER_TXN == TOMBSTONES_PER_TXN - 1 || i == count - 1) {
        written.add(meta.txn(txn.build()));
        txn = Txn.builder();
      }
      if (written.size() == 16) {
        written.forEach(CompletableFuture::join);
        written.clear();
      }
    }
    written.forEach(CompletableFuture::join);
  }

  /// Returns an idempotency key of the same length as [#TEMPLATE_KEY].
  private static String key(int number) {
    String digits = Integer.toString(number);
    return "key-" + "0".repeat(9 - digits.length()) + digits;
  }

  /// Replaces the first occurrence of `from`, if any, with a string of the same length.
  private static void replace(byte[] bytes, String from, String to) {
    int offset = new String(bytes, StandardCharsets.ISO_8859_1).indexOf(from);
    if (from.length() != to.length()) {
      throw new IllegalStateException(from + " differs in length from " + to);
    }
    if (offset >= 0) {
      System.arraycopy(to.getBytes(StandardCharsets.US_ASCII), 0, bytes, offset, to.length());
    }
  }

  private static Broadcaster newBroadcaster(
      BenchCluster cluster, SystemThreads threads, FencedStore store) {
    Settings settings =
        Settings.of(Map.of("streaming.walBroadcaster.tombstone.maxCount", "10000000"));
    return new Broadcaster(
        new BroadcasterDeps(
            threads,
            new Rng(1),
            store,
            new BroadcasterDeps.Services(
                cluster.streaming(),
                cluster.coordinator().tso(),
                () -> CompletableFuture.completedFuture(null)),
            () -> BroadcasterDeps.ClusterRole.PRIMARY,
            new BroadcasterDeps.Telemetry(
                Tracer.NONE, new BroadcasterMetrics(new SimpleMeterRegistry()))),
        ConfigBinder.bind(CoordConfig.Broadcasts.class, settings),
        new AckCallbacks());
  }

  /// Measures lookup misses, which every new idempotency key incurs, and then hits, which read the
  /// metadata store.
  private static void measureLookups(BenchCluster cluster, Broadcaster broadcaster, int count) {
    try (BroadcastHandle handle = acquireHandle(cluster, broadcaster)) {
      double nanos = 0;
      for (int round = 0; round < 5; round++) {
        nanos =
            CompletableFuture.supplyAsync(() -> measureMisses(handle), broadcaster.executor())
                .join();
      }
      BenchReport.printAtMost("idempotency key miss", nanos / 1e3, "us", 1);
    }
    Rng rng = new Rng(2);
    double[] us = new double[2000];
    for (int i = 0; i < us.length; i++) {
      BroadcastHandle handle = acquireHandle(cluster, broadcaster);
      Map<String, String> properties = properties(key(rng.nextInt(count)));
      long start = System.nanoTime();
      Futures.done()
          .thenComposeAsync(
              _ -> handle.findOriginal(MessageType.CREATE_COLLECTION, properties),
              broadcaster.executor())
          .exceptionally(_ -> null) // The digest mismatch is expected and follows the read.
          .join();
      us[i] = (System.nanoTime() - start) / 1e3;
    }
    BenchReport.print("idempotency key hit, p50", BenchReport.quantile(us, 0.5), "us");
  }

  private static BroadcastHandle acquireHandle(BenchCluster cluster, Broadcaster broadcaster) {
    return broadcaster
        .withResourceKeys(cluster.context(), List.of(ResourceKey.sharedCluster()))
        .join();
  }

  /// Returns the message properties for an idempotency key, which is encoded as
  /// `<domain>:<scopeId>:<clientKey>`.
  private static Map<String, String> properties(String clientKey) {
    return Map.of(MessageHeader.IDEMPOTENCY_KEY, "2:1:" + clientKey);
  }

  /// Returns the mean time to look up an unknown key, in nanoseconds.
  private static double measureMisses(BroadcastHandle handle) {
    List<Map<String, String>> requests = new ArrayList<>();
    for (int i = 0; i < 1000; i++) {
      requests.add(properties("unknown-" + i));
    }
    long start = System.nanoTime();
    for (int i = 0; i < LOOKUPS; i++) {
      if (handle.findOriginal(MessageType.CREATE_COLLECTION, requests.get(i % 1000)) != null) {
        throw new IllegalStateException("an unknown key was found");
      }
    }
    return (double) (System.nanoTime() - start) / LOOKUPS;
  }

  private static long usedHeapAfterGc() {
    for (int i = 0; i < 3; i++) {
      System.gc();
    }
    return Runtime.getRuntime().totalMemory() - Runtime.getRuntime().freeMemory();
  }
}
