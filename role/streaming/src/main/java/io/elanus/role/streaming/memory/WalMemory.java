package io.elanus.role.streaming.memory;

import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.MemoryPool;
import io.elanus.base.memory.MemoryUse;
import io.elanus.base.memory.Reservation;
import java.util.concurrent.atomic.AtomicLong;

/// The memory that all channels of a node share, and the limits derived from the budget.
///
/// Thread-safe.
public final class WalMemory {
  /// Heap needed per row to write a segment: its tick, and a value for the statistics.
  public static final int WRITE_BYTES_PER_ROW = 16;

  /// A log read learns its size only as it goes, so each concurrent one needs a margin of this
  /// size.
  private static final long LOG_READER_BYTES = 256L << 20;

  /// The most log reads, and the most flushes, that run at a time.
  public static final int MAX_CONCURRENT_IO = 8;

  private final MemoryBudget budget;
  private final MemoryPool pool;
  private final MemoryGate appends;
  private final MemoryGate retries;
  private final MemoryGate logReads;
  private final MemoryGate flushes;
  private final Reservation cache;
  private final Reservation deletes;
  private final AtomicLong bufferedRowBytes = new AtomicLong();

  public WalMemory(MemoryBudget budget) {
    this.budget = budget;
    this.pool = budget.pool(MemoryUse.WAL);
    this.appends = new MemoryGate(pool.open("appends"), Integer.MAX_VALUE);
    this.retries = new MemoryGate(pool.open("retried appends"), Integer.MAX_VALUE);
    this.logReads =
        new MemoryGate(
            pool.open("log reads"),
            Math.clamp(pool.limitBytes() / LOG_READER_BYTES, 1, MAX_CONCURRENT_IO));
    this.flushes = new MemoryGate(pool.open("flushes"), MAX_CONCURRENT_IO);
    this.cache = pool.open("the WAL tail");
    this.deletes = pool.open("buffered deletes");
  }

  public MemoryBudget budget() {
    return budget;
  }

  /// Admits appends, from before they are encoded until they are durable.
  public MemoryGate appends() {
    return appends;
  }

  /// Admits appends that hold key locks: all permits of [#appends] may be waiting for those locks.
  public MemoryGate retries() {
    return retries;
  }

  /// Admits recovery and the reads of cursors that are behind the tail.
  public MemoryGate logReads() {
    return logReads;
  }

  /// Admits the writing of segments and delta logs.
  public MemoryGate flushes() {
    return flushes;
  }

  /// Reserves room for messages that could also be read from the log. Returns false if there is
  /// none.
  public boolean tryCache(long bytes) {
    return cache.bytes() + bytes <= pool.limitBytes() / 3 && cache.tryGrow(bytes);
  }

  public void uncache(long bytes) {
    if (bytes > 0) {
      cache.shrink(bytes);
    }
  }

  /// Holds the deletes that are not in delta logs yet.
  public Reservation deletes() {
    return deletes;
  }

  /// Counts the off-heap bytes of rows that wait for their flush.
  public AtomicLong bufferedRowBytes() {
    return bufferedRowBytes;
  }

  /// Returns the size of buffered deletes above which they are flushed.
  public long maxDeleteBytes() {
    return pool.guaranteedBytes() / 2;
  }

  /// Returns the size of the largest append. Readers and recovery hold a transaction in one piece.
  public long maxAppendBytes() {
    return pool.limitBytes() / 2;
  }

  /// Returns how far a reader of a shard may fall behind before the shard's writers wait.
  public long maxBacklogBytes() {
    return pool.limitBytes();
  }

  /// Returns the size at which a segment is sealed, so that flushing it fits into the pool.
  public long maxSegmentBytes() {
    return pool.limitBytes() / 2;
  }

  /// Returns the size of all growing rows above which segments are sealed. The flusher and the
  /// delegator each hold a copy.
  public long maxGrowingBytes() {
    return budget.pool(MemoryUse.SEGMENTS).limitBytes() / 2;
  }

  /// Returns whether the heap structures of existing segments leave no room for more segments.
  public boolean isMetadataFull() {
    MemoryPool metadata = budget.pool(MemoryUse.METADATA);
    return metadata.reservedBytes() > metadata.limitBytes();
  }
}
