package io.elanus.engine.segment.format;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.Workspace;
import io.elanus.engine.storage.object.ObjectStore;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;

/// Where the files of one open segment are. The segment closes it when nobody reads it any more.
///
/// Confined to the caller, who opens the segment; closed by any thread.
public interface SegmentMemory extends AutoCloseable {
  /// All bytes of a file, read-only, valid until this is closed. Errors as of
  /// [io.elanus.engine.storage.object.ObjectStore#map].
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

  /// Maps every file, for `task` to read.
  @SuppressWarnings("MustBeClosedChecker") // Closed with the memory.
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
        task.check();
        return store.map(file.key(), arena);
      }

      @Override
      public void close() {
        arena.close();
      }
    };
  }
}
