package io.elanus.engine.index.vector.hnsw;

import io.elanus.base.memory.Workspace;
import io.elanus.engine.index.vector.dense.VectorRows;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import java.lang.foreign.MemorySegment;

/// The part of a graph that stays on the disk: for each row its links at level 0 and, behind them,
/// its vector as the column has it, padded to a multiple of 64 bytes. A search that walks by codes
/// in memory reads one place for each row that it steps to, and finds the vector there.
///
/// Immutable.
record DiskNodeBlocks(MemorySegment memory, int linkBytes, int strideBytes) {
  private static final int ALIGNMENT = 64;

  /// Over blocks that were written already.
  static DiskNodeBlocks of(VectorRows rows, int m, MemorySegment memory) {
    return new DiskNodeBlocks(memory, 8 * m, strideBytes(rows, m));
  }

  static int strideBytes(VectorRows rows, int m) {
    int needed = 8 * m + (int) rows.matrix().strideBytes();
    return (needed + ALIGNMENT - 1) / ALIGNMENT * ALIGNMENT;
  }

  /// Copies links and vectors.
  static DiskNodeBlocks write(VectorRows rows, HnswGraph graph, Workspace workspace) {
    int stride = strideBytes(rows, graph.m);
    DiskNodeBlocks blocks = of(rows, graph.m, workspace.allocate((long) stride * rows.count()));
    try {
      for (int row = 0; row < rows.count(); row++) {
        workspace.check();
        long to = blocks.memory.address() + (long) stride * row;
        copy(graph.list0(row), to, blocks.linkBytes);
        copy(rows.matrix().addressOf(row), to + blocks.linkBytes, rows.matrix().strideBytes());
      }
    } finally {
      rows.keepAlive();
    }
    return blocks;
  }

  private static void copy(long from, long to, long bytes) {
    MemorySegment.copy(NativeMemory.ALL, from, NativeMemory.ALL, to, bytes);
  }

  /// The graph with its links in the blocks.
  HnswGraph graphView(HnswGraph graph) {
    return graph.withLinks(memory, strideBytes);
  }

  /// The rows with their vectors in the blocks.
  VectorRows vectorView(VectorRows rows) {
    return rows.withStorage(memory, linkBytes, strideBytes);
  }
}
