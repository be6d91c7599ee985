package io.elanus.engine.segment.format;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.Workspace;
import io.elanus.engine.segment.memory.ReadEpochs;
import io.elanus.engine.storage.object.ObjectStore;
import java.lang.foreign.MemorySegment;

/// Maps or loads the files of one sealed segment and owns their memory. The segment closes it when
/// its last reference is released.
///
/// Not thread-safe: the thread that opens the segment calls [#open]; any thread may close it later.
public interface SegmentMemory extends AutoCloseable {
  /// Returns the read-only contents of an object, valid until [#close]. Fails as [ObjectStore#map]
  /// does, or with MEMORY_LIMIT_EXCEEDED if it can neither be mapped nor be held in memory.
  MemorySegment open(StoredObject object);

  /// Returns the memory from which to read one file of an object: `bytes`, which is its part of the
  /// result of [#open], or a copy.
  default MemorySegment openFile(StoredObject object, StoredFile file, MemorySegment bytes) {
    return bytes;
  }

  /// Declares that a part of an opened file is accessed at random, and only through
  /// [io.elanus.base.memory.PagedMemory], so that it needs no read-ahead.
  default void adviseRandom(MemorySegment bytes) {}

  /// Returns the tracker of the segment's reads. Called once.
  default ReadEpochs reads() {
    return new ReadEpochs();
  }

  /// Fetches what earlier reads have [retained][io.elanus.base.memory.PagedMemory#verifyAll] and a
  /// cache has evicted since. Any thread may call this during a read.
  default void restore() {}

  /// Fetches keys and zone maps again if their cached copy has been damaged. Any thread may call
  /// this.
  default void repair() {}

  /// Returns a number that changes when files turn out to be damaged or lost. Any thread may call
  /// this, and it makes no system call unless one is.
  default long faults() {
    return 0;
  }

  /// Returns a check that fails with a retriable IO_FAILED if a cached file has been damaged since
  /// this call. Any thread may call this.
  default Runnable watchCache() {
    return () -> {};
  }

  /// Makes [#faults] reflect what other programs have written to cached files. Costs a system call
  /// per cached file. Any thread may call this.
  default void verifyCache() {}

  /// Has cached files verified again after a fault in a mapped page, and returns whether the files
  /// are cached. Any thread may call this.
  default boolean distrustCache() {
    return false;
  }

  /// Returns whether the local object may have been modified since the last call. Any thread may
  /// call this. Blocks.
  default boolean takeModified() {
    return false;
  }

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

  /// Returns an instance that maps objects while mappings are left, and uses the budget and the
  /// cancellation of `task`.
  static SegmentMemory mapped(ObjectStore store, Workspace task) {
    return new TaskSegmentMemory(store, task);
  }
}
