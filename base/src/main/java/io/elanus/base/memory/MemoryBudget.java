package io.elanus.base.memory;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.error.Invariant;
import java.nio.file.Path;
import java.util.EnumMap;
import java.util.Map;
import java.util.Objects;

/// The memory that the components of one server may reserve, on and off the heap.
///
/// Thread-safe.
public final class MemoryBudget {
  /// The setting that sizes the budget, for error messages.
  public static final String SETTING = "elanus.memory.budgetMb";

  /// More would only keep requests that are never repeated.
  private static final long MAX_REQUEST_CACHE_BYTES = 32 << 20;

  private final Map<MemoryUse, MemoryPool> pools = new EnumMap<>(MemoryUse.class);
  private final MappingBudget mappings;
  private final SharedCache requestCache;
  private final SharedCache segmentCache;
  private final SharedCache indexCache;
  private volatile Path spillDirectory = Path.of(System.getProperty("java.io.tmpdir"));

  /// Creates a budget that does not limit memory mappings.
  public MemoryBudget(long heapBytes, long offHeapBytes) {
    this(heapBytes, offHeapBytes, Integer.MAX_VALUE);
  }

  /// Creates a budget whose pools share the given amounts, which exclude the JVM's own overhead.
  ///
  /// @param maxMappings the number of files that may be memory-mapped at a time
  public MemoryBudget(long heapBytes, long offHeapBytes, int maxMappings) {
    this.mappings = new MappingBudget(maxMappings);
    this.requestCache = new SharedCache(Math.min(heapBytes / 16, MAX_REQUEST_CACHE_BYTES));
    this.segmentCache = new SharedCache(heapBytes / 10);
    this.indexCache = new SharedCache(offHeapBytes / 8);
    MemoryRegion heap = new MemoryRegion(heapBytes);
    MemoryRegion offHeap = new MemoryRegion(offHeapBytes);
    for (MemoryUse use : MemoryUse.values()) {
      pools.put(use, (use.isOnHeap() ? heap : offHeap).addPool(use));
    }
  }

  /// Returns a new budget that counts reservations but is too large to reject any.
  public static MemoryBudget unlimited() {
    return new MemoryBudget(1L << 50, 1L << 50);
  }

  public MemoryPool pool(MemoryUse use) {
    return Objects.requireNonNull(pools.get(use));
  }

  /// Returns the cache for what is derived from the text of requests, such as compiled filters.
  public SharedCache requestCache() {
    return requestCache;
  }

  /// Returns the cache for what reads compute from segments. It is separate, so that a stream of
  /// distinct requests does not evict what takes a scan to rebuild.
  public SharedCache segmentCache() {
    return segmentCache;
  }

  /// Returns the cache that bounds the scalar indexes which filters build. They are off the heap,
  /// and reserve their memory in [MemoryUse#SEGMENTS].
  public SharedCache indexCache() {
    return indexCache;
  }

  public MappingBudget mappings() {
    return mappings;
  }

  /// Returns the bytes currently reserved in all pools.
  public long reservedBytes() {
    return pools.values().stream().mapToLong(MemoryPool::reservedBytes).sum();
  }

  /// Sets where arenas opened from now on spill, instead of the JVM's temporary directory. The
  /// directory is created on first use.
  public void spillTo(Path directory) {
    spillDirectory = directory;
  }

  /// Opens an arena on the off-heap pool of `use`. The caller closes it.
  ///
  /// @param purpose the subject of error messages
  public SpillArena arena(MemoryUse use, String purpose) {
    return arena(use, purpose, Cancellation.NONE);
  }

  SpillArena arena(MemoryUse use, String purpose, Cancellation cancellation) {
    Invariant.check(!use.isOnHeap(), "%s is not an off-heap pool", use);
    MemoryPool pool = pool(use);
    // Tasks and growing segments can last for hours, so they must leave memory for network buffers.
    long limitBytes =
        use == MemoryUse.TASK_BUFFERS ? pool.limitBytes() / 2 : pool.limitBytes() / 3 * 2;
    return new SpillArena(pool.open(purpose), limitBytes, mappings, spillDirectory, cancellation);
  }
}
