package io.elanus.role.query.load;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.MemoryUse;
import io.elanus.base.memory.Reservation;
import io.elanus.role.query.QueryMetrics;
import java.util.concurrent.atomic.AtomicLong;

/// Accounts for the loaded data of a process. Data held in memory is reserved in the budget; mapped
/// files are only counted, because the operating system can reclaim their pages.
///
/// Thread-safe.
public final class LoadedDataMemory {
  private final MemoryBudget budget;
  private final Reservation resident;
  private final AtomicLong mapped = new AtomicLong();

  public LoadedDataMemory(MemoryBudget budget, QueryMetrics metrics) {
    this.budget = budget;
    this.resident = budget.pool(MemoryUse.SEGMENTS).open("loaded data");
    metrics.gauge("loaded_held_bytes", resident, Reservation::bytes);
    metrics.gauge("loaded_mapped_bytes", mapped, AtomicLong::get);
  }

  /// Reserves `bytes`, or throws `MEMORY_LIMIT_EXCEEDED`.
  void reserve(long bytes) {
    if (!resident.tryGrow(bytes)) {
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
