package io.elanus.engine.segment.format;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.Workspace;
import io.elanus.engine.storage.object.ObjectStore;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;

/// Maps or loads the files of one sealed segment and owns their memory. The segment closes it when
/// its last reference is released.
///
/// Not thread-safe: the thread that opens the segment calls [#open]; any thread may close it later.
public interface SegmentMemory extends AutoCloseable {
  /// Returns the read-only contents of a file, valid until [#close]. Fails as [ObjectStore#map]
  /// does.
  MemorySegment open(StoredFile file);

  /// Returns the budget for the segment's deletes, terms and computed fields.
  default MemoryBudget budget() {
    return MemoryBudget.unlimited();
  }

  /// Returns the cancellation that stops the computation of function outputs.
  default Cancellation cancellation() {
    return Cancellation.NONE;
  }

  @Override
  void close();

  /// Returns an instance that maps every file and uses the budget and cancellation of `task`.
  @SuppressWarnings("MustBeClosedChecker") // The returned instance closes the arena.
  static SegmentMemory mapped(ObjectStore store, Workspace task) {
    Arena arena = Arena.ofShared();
    return new SegmentMemory() {
      @Override
      public MemoryBudget budget() {
        return task.budget();
      }

      @Override
      public Cancellation cancellation() {
        return task.cancellation();
      }

      @Override
      public MemorySegment open(StoredFile file) {
        task.checkCancelled();
        return store.map(file.key(), arena);
      }

      @Override
      public void close() {
        arena.close();
      }
    };
  }
}
