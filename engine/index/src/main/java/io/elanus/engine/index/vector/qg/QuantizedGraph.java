package io.elanus.engine.index.vector.qg;

import io.elanus.engine.index.vector.graph.NearDuplicates;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import io.elanus.engine.index.vector.kernel.RaBitQKernels;
import io.elanus.engine.index.vector.rabitq.RaBitQSpace;
import java.lang.foreign.MemorySegment;

/// A proximity graph that stores, with each node, the RaBitQ codes of its neighbors relative to
/// that node. Expanding a node then reads one contiguous block and one vector. See Gou, Gao, Xu and
/// Long, "SymphonyQG: Towards Symphonious Integration of Quantization and Graph for Approximate
/// Nearest Neighbor Search" (SIGMOD 2025).
///
/// A *block* is 32 int32 rows, of which the unused ones are -1, followed by the group of their
/// codes in the layout of [RaBitQKernels].
///
/// Immutable once built.
///
/// @param blocks one block per row, with its neighbors
/// @param entryBlocks the entry points, a sample of the nodes, relative to the center of `space`
/// @param duplicates the rows that are not nodes
record QuantizedGraph(
    RaBitQSpace space, MemorySegment blocks, MemorySegment entryBlocks, NearDuplicates duplicates) {
  static final int DEGREE = RaBitQKernels.GROUP;

  private static final int LINK_BYTES = DEGREE * Integer.BYTES;

  static int blockBytes(RaBitQSpace space) {
    return LINK_BYTES + space.groupBytes();
  }

  /// Returns the address of a node's block, which is also that of its links.
  long block(int row) {
    return NativeMemory.addressOf(blocks) + (long) blockBytes(space) * row;
  }

  int entryBlockCount() {
    return (int) (entryBlocks.byteSize() / blockBytes(space));
  }

  long entryBlock(int index) {
    return NativeMemory.addressOf(entryBlocks) + (long) blockBytes(space) * index;
  }

  static int linkAt(long block, int lane) {
    return NativeMemory.intAt(block + 4L * lane);
  }

  static long codesOf(long block) {
    return block + LINK_BYTES;
  }

  long sizeBytes() {
    return blocks.byteSize() + entryBlocks.byteSize() + duplicates.sizeBytes();
  }
}
