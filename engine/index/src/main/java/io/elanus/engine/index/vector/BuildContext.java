package io.elanus.engine.index.vector;

import io.elanus.base.memory.Workspace;
import java.lang.foreign.MemorySegment;
import java.util.concurrent.Executor;

/// The seed, threads and memory of an index build.
///
/// With a parallelism of 1, the same seed and rows produce the same index. With more threads, an
/// HNSW graph depends on the insertion order, whereas IVF lists remain deterministic.
///
/// @param executor runs the helper tasks; the build proceeds without those that it rejects or
///   delays
/// @param parallelism the maximum number of threads, including the calling thread
/// @param workspace cancels the build and owns the index's memory; closing it invalidates the index
public record BuildContext(long seed, Executor executor, int parallelism, Workspace workspace) {
  /// Creates a context whose memory is not charged to a budget.
  public BuildContext(long seed, Executor executor, int parallelism) {
    this(seed, executor, parallelism, Workspace.UNTRACKED);
  }

  /// Returns a context that builds on the calling thread only.
  public static BuildContext singleThreaded(long seed) {
    return new BuildContext(seed, Runnable::run, /* parallelism= */ 1);
  }

  /// Allocates native memory that lives as long as the index.
  public MemorySegment allocate(long sizeBytes) {
    return workspace.allocate(sizeBytes);
  }

  /// Throws the reason for the cancellation if the build was cancelled.
  public void checkCancelled() {
    workspace.checkCancelled();
  }
}
