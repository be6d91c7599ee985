package io.elanus.engine.index.vector;

import io.elanus.base.memory.Workspace;
import java.lang.foreign.MemorySegment;
import java.util.concurrent.Executor;

/// With what to build: `parallelism` tasks at once, one of them on the calling thread, the others
/// on `executor`; helpers that the executor refuses or starts late are done without.
///
/// The same seed and rows give the same index when `parallelism` is 1. With more, a graph depends
/// on the order in which threads insert; inverted lists don't.
///
/// Immutable.
///
/// @param workspace cancels the build and owns the memory of the index, which is invalid once it is
///   closed
public record BuildContext(long seed, Executor executor, int parallelism, Workspace workspace) {
  /// Creates a context whose memory is not counted.
  public BuildContext(long seed, Executor executor, int parallelism) {
    this(seed, executor, parallelism, Workspace.UNTRACKED);
  }

  /// Builds on the calling thread alone.
  public static BuildContext singleThreaded(long seed) {
    return new BuildContext(seed, Runnable::run, 1);
  }

  public MemorySegment allocate(long sizeBytes) {
    return workspace.allocate(sizeBytes);
  }

  public void checkCancelled() {
    workspace.check();
  }
}
