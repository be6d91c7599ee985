package io.elanus.role.streaming.memory;

import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.MemoryPool;
import io.elanus.base.memory.MemoryUse;
import io.elanus.base.memory.Reservation;
import io.elanus.base.work.MemoryGate;
import io.elanus.engine.segment.growing.GrowingRowStore;
import java.util.concurrent.atomic.AtomicLong;

/// The memory that all channels of a node share, and the limits derived from the budget.
///
/// Thread-safe.
public final class WalMemory {
  /// Heap needed per row to write a segment: its tick, and a value for the statistics.
  public static final int WRITE_BYTES_PER_ROW = 16;

  /// Pool size required per concurrent log read. It is generous because a read's size is not known
  /// in advance.
  private static final long LOG_READER_BYTES = 256L << 20;

  /// Maximum number of concurrent log reads, and likewise of concurrent flushes.
  public static final int MAX_CONCURRENT_IO = 8;

  private final MemoryBudget budget;
  private final GrowingRowStore growingRows;
  private final MemoryPool pool;
  private final MemoryGate appends;
  private final MemoryGate retries;
  private final MemoryGate logReads;
  private final MemoryGate flushes;
  private final Reservation cache;
  private final Reservation deletes;
  private final ReceiptMemory receipts;
  private final AtomicLong bufferedRowBytes = new AtomicLong();

  public WalMemory(GrowingRowStore growingRows) {
    this.growingRows = growingRows;
    this.budget = growingRows.budget();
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
    this.receipts = new ReceiptMemory(budget.pool(MemoryUse.METADATA).open("idempotency keys"));
  }

  public MemoryBudget budget() {
    return budget;
  }

  /// Returns the store of unflushed rows, which the node shares with its delegators.
  public GrowingRowStore growingRows() {
    return growingRows;
  }

  /// Returns the gate that appends hold from before encoding until they are durable.
  public MemoryGate appends() {
    return appends;
  }

  /// Returns the gate for retries of conflicting read-modify-writes, which hold locks on their
  /// primary keys. They cannot use [#appends], whose holders may all be waiting for those locks.
  public MemoryGate retries() {
    return retries;
  }

  /// Returns the gate for recovery and for cursors that catch up from the log.
  public MemoryGate logReads() {
    return logReads;
  }

  /// Returns the gate for writing segments and delta logs.
  public MemoryGate flushes() {
    return flushes;
  }

  /// Tries to reserve memory to cache messages that can also be read from the log. The cache may
  /// take a third of the pool.
  public boolean tryCache(long bytes) {
    return cache.bytes() + bytes <= pool.limitBytes() / 3 && cache.tryGrow(bytes);
  }

  /// Releases memory reserved by [#tryCache].
  public void uncache(long bytes) {
    if (bytes > 0) {
      cache.shrink(bytes);
    }
  }

  /// Returns the reservation for buffered deletes.
  public Reservation deletes() {
    return deletes;
  }

  /// Returns the memory for the receipts of idempotent writes.
  public ReceiptMemory receipts() {
    return receipts;
  }

  /// Returns the counter of off-heap bytes in unflushed rows.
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

  /// Returns the size of all growing rows above which segments are sealed. The rest of the pool is
  /// for their keys and indexes, and for sealed rows that await their handoff.
  public long maxGrowingBytes() {
    return budget.pool(MemoryUse.SEGMENTS).limitBytes() / 2;
  }

  /// Returns whether the heap structures of existing segments leave no room for more segments.
  public boolean isMetadataFull() {
    MemoryPool metadata = budget.pool(MemoryUse.METADATA);
    return metadata.reservedBytes() > metadata.limitBytes();
  }
}
