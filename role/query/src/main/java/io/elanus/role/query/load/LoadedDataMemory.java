package io.elanus.role.query.load;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.MemoryPool;
import io.elanus.base.memory.MemoryUse;
import io.elanus.base.memory.Reservation;
import io.elanus.role.query.QueryMetrics;
import java.util.concurrent.atomic.AtomicLong;

/// Accounts for the loaded data of a process. Data held in memory is reserved in the budget; mapped
/// files take only a mapping, because the operating system can reclaim their pages.
///
/// Thread-safe.
public final class LoadedDataMemory {
  private final MemoryBudget budget;
  private final Reservation resident;
  private final AtomicLong mapped = new AtomicLong();

  public LoadedDataMemory(MemoryBudget budget, QueryMetrics metrics) {
    this.budget = budget;
    this.resident = budget.pool(MemoryUse.SEGMENTS).open("loaded data");
    metrics.gauge("elanus_querynode_loaded_held_bytes", resident, Reservation::bytes);
    metrics.gauge("elanus_querynode_loaded_mapped_bytes", mapped, AtomicLong::get);
  }

  /// Throws `MEMORY_LIMIT_EXCEEDED` if the heap objects of another segment could exhaust the heap.
  /// The pool may be overdrawn by half, because a handoff loads a segment before it frees the
  /// growing copy.
  void checkHeapForSegment() {
    MemoryPool heap = budget.pool(MemoryUse.METADATA);
    if (heap.reservedBytes() > heap.limitBytes() / 2 * 3) {
      throw DbException.withMessageSuffix(
          ErrorCode.MEMORY_LIMIT_EXCEEDED,
          "too many segments are loaded for the memory pool 'metadata'; release or compact"
              + " collections, or raise "
              + MemoryBudget.SETTING
              + " and the maximum heap size");
    }
  }

  /// Returns whether optional copies leave enough of the pool to growing segments.
  boolean isPlentiful() {
    return resident.bytes() < resident.pool().guaranteedBytes() / 2;
  }

  boolean tryReserve(long bytes) {
    return resident.tryGrow(bytes);
  }

  /// Reserves `bytes`, or throws `MEMORY_LIMIT_EXCEEDED`.
  void reserve(long bytes) {
    if (!tryReserve(bytes)) {
      long reserved = resident.pool().reservedBytes();
      // Reports the usage after this load and the limit, both in MiB.
      throw DbException.withFields(
              ErrorCode.MEMORY_LIMIT_EXCEEDED,
              "predict(MB)",
              (reserved + bytes) >> 20,
              "limit(MB)",
              (reserved + resident.pool().availableBytes()) >> 20)
          .inContext("enable mmap or raise " + MemoryBudget.SETTING);
    }
  }

  void release(long bytes) {
    resident.shrink(bytes);
  }

  void addMapped(long delta) {
    mapped.addAndGet(delta);
  }

  MemoryBudget budget() {
    return budget;
  }
}
