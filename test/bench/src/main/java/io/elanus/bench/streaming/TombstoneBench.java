package io.elanus.bench.streaming;

import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Settings;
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
  private static final int ID_DIGITS = 20;
  private static final String FIRST = "key-000000000";
  private static final int LOOK_UPS = 1_000_000;
  private static final int PUTS = 1000;

  private TombstoneBench() {}

  public static void main(String[] args) throws Exception {
    int count = args.length > 0 ? Integer.parseInt(args[0]) : 1_000_000;
    Path directory = Files.createTempDirectory(Path.of("."), "bench-");
    try (OneProcess one = OneProcess.start();
        SystemThreads threads = new SystemThreads("tombstones", OneProcess::report)) {
      List<KeyValue> real = tombstone(one);
      try (Stores stores = Stores.open(Stores.Kind.EMBEDDED, directory, threads)) {
        fill(stores.engines().meta(), real, count);
      }
      // Reopen the store, so that recovery reads from files as it would after a restart.
      try (Stores stores = Stores.open(Stores.Kind.EMBEDDED, directory, threads)) {
        FencedStore store = new FencedStore(stores.engines().meta());
        store.acquireTerm().join();
        long before = heap();
        Cost cost = Cost.now();
        long start = System.nanoTime();
        try (Broadcaster broadcaster = broadcaster(one, threads, store)) {
          broadcaster.recover().join();
          double seconds = (System.nanoTime() - start) / 1e9;
          cost.report("recovery, per tombstone", count);
          double bytes = (double) (heap() - before) / count;
          Report.printAtMost("recovery with " + count + " tombstones", seconds, "s", 5);
          Report.line("heap per tombstone", bytes, "B");
          lookUp(one, broadcaster, count);
        }
      }
    } finally {
      OneProcess.delete(directory);
    }
  }

  /// Runs one broadcast and returns the metadata entries of its tombstone.
  private static List<KeyValue> tombstone(OneProcess one) {
    one.coordinator().catalog().ddl(one.context(FIRST), SmallCollection.create("c")).join();
    return one.meta().range(KeyRange.prefix(PREFIX)).join().entries();
  }

  private static void fill(MetaStore meta, List<KeyValue> real, int count) {
    List<CompletableFuture<?>> written = new ArrayList<>();
    Txn.Builder txn = Txn.builder();
    for (int i = 0; i < count; i++) {
      for (KeyValue entry : real) {
        int digits = entry.key().length() - ID_DIGITS;
        long first = Long.parseLong(entry.key().substring(digits));
        String id = Long.toString(first + i);
        byte[] value = entry.value().clone();
        replace(value, Long.toString(first), id);
        replace(value, FIRST, key(i));
        txn.put(entry.key().substring(0, digits) + "0".repeat(ID_DIGITS - id.length()) + id, value);
      }
      if (i % PUTS == PUTS - 1 || i == count - 1) {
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

  private static String key(int number) {
    String digits = Integer.toString(number);
    return "key-" + "0".repeat(9 - digits.length()) + digits;
  }

  /// Replaces the first occurrence of `from`, if any, with a string of the same length.
  private static void replace(byte[] bytes, String from, String to) {
    int at = new String(bytes, StandardCharsets.ISO_8859_1).indexOf(from);
    if (from.length() != to.length()) {
      throw new IllegalStateException(from + " differs in length from " + to);
    }
    if (at >= 0) {
      System.arraycopy(to.getBytes(StandardCharsets.US_ASCII), 0, bytes, at, to.length());
    }
  }

  private static Broadcaster broadcaster(OneProcess one, SystemThreads threads, FencedStore store) {
    Settings settings =
        Settings.of(Map.of("streaming.walBroadcaster.tombstone.maxCount", "10000000"));
    return new Broadcaster(
        new BroadcasterDeps(
            threads,
            new Rng(1),
            store,
            new BroadcasterDeps.Services(
                one.streaming(),
                one.coordinator().tso(),
                () -> CompletableFuture.completedFuture(null)),
            () -> BroadcasterDeps.ClusterRole.PRIMARY,
            new BroadcasterDeps.Telemetry(
                Tracer.NONE, new BroadcasterMetrics(new SimpleMeterRegistry()))),
        ConfigBinder.bind(CoordConfig.Broadcasts.class, settings),
        new AckCallbacks());
  }

  /// Measures lookup misses, which every new idempotency key incurs, and then hits, which read the
  /// metadata store.
  private static void lookUp(OneProcess one, Broadcaster broadcaster, int count) {
    try (BroadcastHandle handle = handle(one, broadcaster)) {
      double nanos = 0;
      for (int round = 0; round < 5; round++) {
        nanos = CompletableFuture.supplyAsync(() -> unknown(handle), broadcaster.executor()).join();
      }
      Report.printAtMost("idempotency key miss", nanos / 1e3, "us", 1);
    }
    Rng rng = new Rng(2);
    double[] us = new double[2000];
    for (int i = 0; i < us.length; i++) {
      BroadcastHandle handle = handle(one, broadcaster);
      Map<String, String> properties = properties(key(rng.nextInt(count)));
      long start = System.nanoTime();
      CompletableFuture.supplyAsync(
              () -> handle.findOriginal(MessageType.CREATE_COLLECTION, properties),
              broadcaster.executor())
          .thenCompose(answer -> answer)
          .exceptionally(_ -> null) // The digest mismatch is expected and follows the read.
          .join();
      us[i] = (System.nanoTime() - start) / 1e3;
    }
    Report.line("idempotency key hit, p50", Report.quantile(us, 0.5), "us");
  }

  private static BroadcastHandle handle(OneProcess one, Broadcaster broadcaster) {
    return broadcaster.withResourceKeys(one.context(), List.of(ResourceKey.sharedCluster())).join();
  }

  private static Map<String, String> properties(String clientKey) {
    return Map.of(MessageHeader.IDEMPOTENCY_KEY, "2:1:" + clientKey);
  }

  /// Returns the mean time to look up an unknown key, in nanoseconds.
  private static double unknown(BroadcastHandle handle) {
    List<Map<String, String>> asked = new ArrayList<>();
    for (int i = 0; i < 1000; i++) {
      asked.add(properties("unknown-" + i));
    }
    long start = System.nanoTime();
    for (int i = 0; i < LOOK_UPS; i++) {
      if (handle.findOriginal(MessageType.CREATE_COLLECTION, asked.get(i % 1000)) != null) {
        throw new IllegalStateException("an unknown key was found");
      }
    }
    return (double) (System.nanoTime() - start) / LOOK_UPS;
  }

  private static long heap() {
    for (int i = 0; i < 3; i++) {
      System.gc();
    }
    return Runtime.getRuntime().totalMemory() - Runtime.getRuntime().freeMemory();
  }
}
