package io.elanus.engine.segment.format;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.PageAdvice;
import io.elanus.base.memory.Workspace;
import io.elanus.engine.storage.object.ObjectStore;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// The memory of a segment that a background task reads. Objects are mapped, or copied into the
/// task's buffers if no mapping is left.
///
/// Not thread-safe.
final class TaskSegmentMemory implements SegmentMemory {
  private final ObjectStore store;
  private final Workspace task;
  private final Arena arena = Arena.ofShared();
  private final List<Runnable> closers = new ArrayList<>();
  private @Nullable Workspace copies;
  private int mappings;

  TaskSegmentMemory(ObjectStore store, Workspace task) {
    this.store = store;
    this.task = task;
  }

  @Override
  public MemoryBudget budget() {
    return task.budget();
  }

  @Override
  public Cancellation cancellation() {
    return task.cancellation();
  }

  @Override
  public MemorySegment open(StoredObject object) {
    task.checkCancelled();
    if (budget().mappings().tryAcquire()) {
      mappings++;
      MemorySegment mapped =
          store.mapForTask(object.key(), object.sizeBytes(), arena, closers::add, cancellation());
      PageAdvice.adviseReadOnce(mapped); // The pages that searches use are evicted last.
      return mapped;
    }
    if (copies == null) {
      copies = task.phase();
    }
    MemorySegment copy = copies.allocate(object.sizeBytes());
    store.readInto(object.key(), 0, copy);
    return copy.asReadOnly();
  }

  @Override
  public void close() {
    arena.close();
    closers.forEach(Runnable::run);
    budget().mappings().release(mappings);
    if (copies != null) {
      copies.close();
    }
  }
}
