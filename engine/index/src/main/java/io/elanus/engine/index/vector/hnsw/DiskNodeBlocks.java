package io.elanus.engine.index.vector.hnsw;

import io.elanus.base.memory.PagedMemory;
import io.elanus.base.memory.Workspace;
import io.elanus.engine.index.vector.dense.VectorRows;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import java.lang.foreign.MemorySegment;

/// The disk-resident part of a DISKANN index. Each row has one block with its level 0 neighbor list
/// followed by its original vector, padded to a multiple of 64 bytes. Expanding a node thus also
/// pages in the vector that rescores it. The layout follows Subramanya et al., "DiskANN: Fast
/// Accurate Billion-point Nearest Neighbor Search on a Single Node" (2019).
record DiskNodeBlocks(PagedMemory memory, int linkBytes, int strideBytes) {
  private static final int ALIGNMENT = 64;

  /// Wraps existing blocks. A neighbor list has `2 × m` int32 entries, or `8 × m` bytes.
  static DiskNodeBlocks of(VectorRows rows, int m, PagedMemory memory) {
    return new DiskNodeBlocks(memory, 8 * m, strideBytes(rows, m));
  }

  static int strideBytes(VectorRows rows, int m) {
    int needed = 8 * m + (int) rows.strideBytes();
    return (needed + ALIGNMENT - 1) / ALIGNMENT * ALIGNMENT;
  }

  /// Copies the neighbor lists and vectors into new blocks.
  static DiskNodeBlocks write(VectorRows rows, HnswGraph graph, Workspace workspace) {
    int stride = strideBytes(rows, graph.m);
    MemorySegment memory = workspace.allocate((long) stride * rows.count());
    DiskNodeBlocks blocks = of(rows, graph.m, PagedMemory.of(memory));
    try {
      for (int row = 0; row < rows.count(); row++) {
        workspace.checkCancelled();
        long to = (long) stride * row;
        NativeMemory.copyOut(graph.list0(row), memory, to, blocks.linkBytes);
        NativeMemory.copyOut(
            rows.matrix().addressOf(row), memory, to + blocks.linkBytes, rows.strideBytes());
      }
    } finally {
      rows.keepAlive();
    }
    return blocks;
  }

  /// Returns a view of `graph` that reads level 0 from these blocks.
  HnswGraph graphView(HnswGraph graph) {
    return graph.withLinks(memory, strideBytes);
  }

  /// Returns a view of `rows` that reads the vectors from these blocks.
  VectorRows vectorView(VectorRows rows) {
    return rows.withStorage(memory, linkBytes, strideBytes);
  }
}
