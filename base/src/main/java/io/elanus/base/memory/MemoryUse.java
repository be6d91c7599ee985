package io.elanus.base.memory;

import java.util.Locale;

/// The consumers of a [MemoryBudget]. Each is guaranteed a share of the heap or of the off-heap
/// memory and can borrow from the unassigned remainder.
public enum MemoryUse {
  /// Requests, their parsed form, their intermediate results and their responses.
  REQUESTS(true, 30),
  /// Queued appends, the WAL's tail and flush buffers.
  WAL(true, 10),
  /// Index builds, compactions and imports.
  TASKS(true, 8),
  /// Caches and the heap structures of growing and loaded segments.
  METADATA(true, 7),
  /// Connection buffers.
  NETWORK(false, 20),
  /// Growing segments, and loaded data that is not memory-mapped.
  SEGMENTS(false, 25),
  /// Off-heap buffers of index builds, compactions and imports.
  TASK_BUFFERS(false, 10),
  /// The child processes that run local models. Most servers have none, so it only borrows.
  MODELS(false, 0);

  private final boolean onHeap;
  private final int guaranteedPercent;

  MemoryUse(boolean onHeap, int guaranteedPercent) {
    this.onHeap = onHeap;
    this.guaranteedPercent = guaranteedPercent;
  }

  public boolean isOnHeap() {
    return onHeap;
  }

  /// Returns the name used in metrics and error messages.
  public String label() {
    return name().toLowerCase(Locale.ROOT);
  }

  int guaranteedPercent() {
    return guaranteedPercent;
  }
}
