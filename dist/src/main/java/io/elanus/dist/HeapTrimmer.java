package io.elanus.dist;

import com.sun.management.HotSpotDiagnosticMXBean;
import com.sun.management.ThreadMXBean;
import io.elanus.base.loop.Futures;
import io.elanus.server.node.NodeActivity;
import java.lang.management.ManagementFactory;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/// Keeps the committed heap close to the live data. The JVM shrinks its heap only when it collects
/// the old generation, so this class requests such a collection in three cases:
///
/// - The heap has grown by a quarter and the server is quiet, so the JVM has no reason to collect.
/// - A large heap has grown by a quarter, or hundreds of shards have been closed, and the server
///   has *settled*: for two periods it has done no heavy work, and served hardly any reads, which
///   the collection would delay.
/// - The heap has grown by half under the serial collector, which would fill the old generation
///   with dead request buffers up to the maximum heap size.
///
/// The serial collector stops the server for a tenth of a second to do so. While reads are being
/// served, it is therefore asked only once half of the maximum heap size is committed.
///
/// Growth is measured from the smallest size since the previous request, so the collections cost
/// time in proportion to allocation, and none while the server is idle.
///
/// Confined to the main thread.
final class HeapTrimmer {
  /// Short enough that a bulk load adds only a few requests to the heap between two checks.
  private static final int INTERVAL_MS = 100;

  /// After a wait with less allocation than this, the next wait lasts several intervals.
  private static final long IDLE_BYTES = 1 << 20;

  private static final int IDLE_INTERVALS = 4;

  /// The number of checks in the period over which the allocation rate is measured.
  static final int CHECKS_PER_PERIOD = 50;

  /// The server is quiet if it allocates less than this in a period.
  private static final long QUIET_BYTES = 16 << 20;

  private static final long MIN_QUIET_GROWTH_BYTES = 16 << 20;
  private static final long MIN_BUSY_GROWTH_BYTES = 32 << 20;
  private static final long MIN_SETTLED_BYTES = 128 << 20;
  private static final long MIN_HEAVY_BYTES = 48 << 20;
  private static final long MAX_SETTLED_READS = 10;
  private static final long MIN_CLOSED_SHARDS = 500;
  private static final int MIN_CHECKS_BETWEEN_SETTLING = 6 * CHECKS_PER_PERIOD;

  /// The heap to observe and shrink.
  interface Heap {
    long committedBytes();

    long maxBytes();

    /// Returns the bytes allocated since the start of the process.
    long allocatedBytes();

    /// Returns whether the collector prefers growing the old generation to collecting it.
    boolean growsBeforeCollecting();

    /// Blocks until the whole heap has been collected.
    void collect();

    /// Like [#collect], but leaves the little free space that a quiet server needs.
    void collectTightly();
  }

  private final Heap heap;
  private final Supplier<NodeActivity> activity;

  /// The smallest committed size since the last requested collection.
  private long floorBytes;

  private long allocatedBeforePeriod;
  private long checks;
  private long readsBeforePeriod;
  private long settleAtCheck;

  /// Whether the last period had more than a few reads.
  private boolean isServing;

  /// The smallest committed size since the server last settled.
  private long settledBytes;

  /// The largest number of open shards since the server last settled.
  private long peakShards;

  HeapTrimmer(Heap heap, Supplier<NodeActivity> activity) {
    this.heap = heap;
    this.activity = activity;
    this.floorBytes = heap.committedBytes();
  }

  static HeapTrimmer forThisJvm(Supplier<NodeActivity> activity) {
    return new HeapTrimmer(new JvmHeap(), activity);
  }

  /// Checks the heap periodically, and returns when `stopped` completes in any way.
  void runUntil(CompletableFuture<?> stopped) {
    Semaphore done = new Semaphore(0);
    Futures.onComplete(stopped, (_, _) -> done.release());
    try {
      int intervals = 1;
      long allocated = heap.allocatedBytes();
      while (!done.tryAcquire((long) intervals * INTERVAL_MS, TimeUnit.MILLISECONDS)) {
        for (int i = 0; i < intervals; i++) {
          check();
        }
        long earlier = allocated;
        allocated = heap.allocatedBytes();
        intervals = allocated - earlier < IDLE_BYTES ? IDLE_INTERVALS : 1;
      }
    } catch (InterruptedException e) {
      done.acquireUninterruptibly();
      Thread.currentThread().interrupt();
    }
  }

  void check() {
    long committed = heap.committedBytes();
    floorBytes = Math.min(floorBytes, committed);
    settledBytes = Math.min(settledBytes, committed);
    long growth = committed - floorBytes;
    long periodBytes = ++checks % CHECKS_PER_PERIOD == 0 ? endPeriod() : -1;
    boolean quiet = periodBytes >= 0 && periodBytes < QUIET_BYTES;
    if (periodBytes >= 0 && hasSettled(periodBytes, committed)) {
      heap.collectTightly();
      floorBytes = heap.committedBytes();
      settledBytes = floorBytes;
    } else if (isServing && committed < heap.maxBytes() / 2 && heap.growsBeforeCollecting()) {
      return;
    } else if (quiet
        ? growth >= Math.max(MIN_QUIET_GROWTH_BYTES, floorBytes / 4)
        : growth >= Math.max(MIN_BUSY_GROWTH_BYTES, floorBytes / 2)
            && heap.growsBeforeCollecting()) {
      heap.collect();
      floorBytes = heap.committedBytes();
    }
  }

  /// Records a period, and returns whether the server has settled with memory to return.
  private boolean hasSettled(long periodBytes, long committed) {
    NodeActivity now = activity.get();
    isServing = now.reads() - readsBeforePeriod > MAX_SETTLED_READS;
    readsBeforePeriod = now.reads();
    peakShards = Math.max(peakShards, now.openShards());
    // The periodic tasks of thousands of collections alone keep a server from being quiet.
    if (isServing || periodBytes >= Math.max(MIN_HEAVY_BYTES, committed / 8)) {
      settleAtCheck = Math.max(settleAtCheck, checks + 2 * CHECKS_PER_PERIOD);
    }
    boolean hasGarbage =
        committed - settledBytes >= settledBytes / 4
            || peakShards - now.openShards() >= MIN_CLOSED_SHARDS;
    if (checks < settleAtCheck || committed < MIN_SETTLED_BYTES || !hasGarbage) {
      return false;
    }
    peakShards = now.openShards();
    settleAtCheck = checks + MIN_CHECKS_BETWEEN_SETTLING;
    return true;
  }

  /// Starts a new period and returns the bytes allocated in the previous one.
  private long endPeriod() {
    long before = allocatedBeforePeriod;
    allocatedBeforePeriod = heap.allocatedBytes();
    return allocatedBeforePeriod - before;
  }

  private static final class JvmHeap implements Heap {
    private static final String MIN_FREE = "MinHeapFreeRatio";
    private static final String MAX_FREE = "MaxHeapFreeRatio";

    @Override
    public long committedBytes() {
      return Runtime.getRuntime().totalMemory();
    }

    @Override
    public long maxBytes() {
      return Runtime.getRuntime().maxMemory();
    }

    @Override
    public long allocatedBytes() {
      return ((ThreadMXBean) ManagementFactory.getThreadMXBean()).getTotalThreadAllocatedBytes();
    }

    /// Recognizes the serial collector by the name of its old generation's algorithm.
    @Override
    public boolean growsBeforeCollecting() {
      return ManagementFactory.getGarbageCollectorMXBeans().stream()
          .anyMatch(collector -> collector.getName().equals("MarkSweepCompact"));
    }

    @Override
    public void collect() {
      System.gc();
    }

    @Override
    public void collectTightly() {
      HotSpotDiagnosticMXBean vm =
          ManagementFactory.getPlatformMXBean(HotSpotDiagnosticMXBean.class);
      String min = vm.getVMOption(MIN_FREE).getValue();
      String max = vm.getVMOption(MAX_FREE).getValue();
      // The minimum may never exceed the maximum.
      vm.setVMOption(MIN_FREE, "0");
      vm.setVMOption(MAX_FREE, Integer.toString(Math.min(10, Integer.parseInt(max))));
      collect();
      vm.setVMOption(MAX_FREE, max);
      vm.setVMOption(MIN_FREE, min);
    }
  }
}
