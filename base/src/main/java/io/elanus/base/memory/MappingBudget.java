package io.elanus.base.memory;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import java.util.concurrent.atomic.AtomicInteger;

/// Counts the files that a server has memory-mapped. The operating system limits the mappings of a
/// process, and a JVM that reaches the limit crashes when it next needs one for itself.
///
/// Loaded data can take three quarters of the budget. The rest is kept for spill files and
/// background tasks, so that writes continue and compactions can reduce the number of segments.
///
/// Thread-safe.
public final class MappingBudget {
  /// The setting that sizes the budget, for error messages.
  public static final String SETTING = "elanus.memory.maxMappings";

  private final int limit;
  private final AtomicInteger used = new AtomicInteger();

  /// Creates a budget of `limit` mappings.
  public MappingBudget(int limit) {
    this.limit = limit;
  }

  public int limit() {
    return limit;
  }

  public int used() {
    return used.get();
  }

  /// Returns whether half of the budget is used, so that small files should no longer be mapped.
  public boolean isScarce() {
    return used() >= limit / 2;
  }

  /// Takes one mapping for a spill file or a task, and returns false if none is left.
  public boolean tryAcquire() {
    return tryAcquireBelow(limit);
  }

  /// Takes one mapping for loaded data, and returns false if its share is used up.
  public boolean tryAcquireForLoad() {
    return tryAcquireBelow(limit - limit / 4);
  }

  private boolean tryAcquireBelow(int bound) {
    return used.getAndUpdate(count -> count < bound ? count + 1 : count) < bound;
  }

  /// Returns `count` mappings after they have been unmapped.
  public void release(int count) {
    used.addAndGet(-count);
  }

  /// Returns the `MEMORY_LIMIT_EXCEEDED` error for data that can neither be mapped nor be held in
  /// memory.
  ///
  /// @param subject what needs the memory, for example `a segment`
  public DbException exhausted(String subject) {
    return DbException.withMessageSuffix(
        ErrorCode.MEMORY_LIMIT_EXCEEDED,
        ("%s fits neither in memory nor in a memory mapping (%d of %d are in use); release or"
                + " compact collections, raise %s, or raise vm.max_map_count and %s")
            .formatted(subject, used(), limit, MemoryBudget.SETTING, SETTING));
  }
}
