package io.elanus.engine.index.vector.hnsw;

import io.elanus.base.memory.PagedMemory;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import java.lang.foreign.MemorySegment;

/// The neighbor lists of an HNSW graph, searchable in place in native or mapped memory.
///
/// Level 0 identifies nodes by row. The `U` nodes of the upper levels are identified by *slot*,
/// their index in `upperRows`. A list that is not full ends with -1.
///
/// | section | int32 values | content |
/// | --- | --- | --- |
/// | `links0` | `rows × 2M` | neighbors of each row at level 0, in no guaranteed order |
/// | `upperRows` | `U` | rows present above level 0, ascending |
/// | `upperStarts` | `U + 1` | each slot's first list in `upperLinks` |
/// | `upperLinks` | `lists × M` | neighbor slots; one list per slot and level, from level 1 |
///
/// A search enters at `entrySlot` on `maxLevel`, or at row 0 if there are no upper levels.
///
/// Immutable once built. During the build, a thread may read a list while another rewrites it. It
/// then sees a mix of old and new entries, all of which are valid ids.
final class HnswGraph {
  final int m;
  final int efConstruction;
  final int rows;
  final int maxDegree0;
  final int upperCount;
  final int maxLevel;
  final int entrySlot;
  final PagedMemory links0;
  final MemorySegment upperRows;
  final MemorySegment upperStarts;
  final MemorySegment upperLinks;
  final long linkStrideBytes;
  private final int upperListCount;
  private final long links0Address;
  private final long upperRowsAddress;
  private final long upperStartsAddress;
  private final long upperLinksAddress;

  /// Creates a graph from the four sections, in the order of the table above.
  HnswGraph(Shape shape, MemorySegment[] sections) {
    // A level 0 list has 2M int32 entries.
    this(shape, PagedMemory.of(sections[0]), sections[1], sections[2], sections[3], 8L * shape.m());
  }

  /// Creates a graph whose level 0 lists are `linkStrideBytes` apart.
  HnswGraph(
      Shape shape,
      PagedMemory links0,
      MemorySegment upperRows,
      MemorySegment upperStarts,
      MemorySegment upperLinks,
      long linkStrideBytes) {
    this.linkStrideBytes = linkStrideBytes;
    m = shape.m();
    efConstruction = shape.efConstruction();
    rows = shape.rows();
    maxDegree0 = 2 * m;
    maxLevel = shape.maxLevel();
    entrySlot = shape.entrySlot();
    upperCount = shape.upperCount();
    this.links0 = links0;
    this.upperRows = upperRows;
    this.upperStarts = upperStarts;
    this.upperLinks = upperLinks;
    upperListCount = (int) (upperLinks.byteSize() / (4L * m));
    links0Address = NativeMemory.addressOf(links0.unverified());
    upperRowsAddress = NativeMemory.addressOf(upperRows);
    upperStartsAddress = NativeMemory.addressOf(upperStarts);
    upperLinksAddress = NativeMemory.addressOf(upperLinks);
  }

  /// The parameters and sizes of a graph, as stored in the file header.
  record Shape(int m, int efConstruction, int rows, int upperCount, int maxLevel, int entrySlot) {}

  Shape shape() {
    return new Shape(m, efConstruction, rows, upperCount, maxLevel, entrySlot);
  }

  /// Returns a view of this graph that reads its level 0 lists from `links`.
  HnswGraph withLinks(PagedMemory links, long strideBytes) {
    return new HnswGraph(shape(), links, upperRows, upperStarts, upperLinks, strideBytes);
  }

  /// Verifies a row's neighbor list at level 0 and returns its address.
  long list0(int row) {
    links0.verify(linkStrideBytes * row, linkStrideBytes);
    return links0Address + linkStrideBytes * row;
  }

  /// Returns the address of a slot's neighbor list at `level`, which is at least 1.
  long upperList(int slot, int level) {
    return upperLinksAddress + 4L * m * upperListIndex(slot, level);
  }

  int upperListIndex(int slot, int level) {
    return NativeMemory.indexAt(upperStartsAddress + 4L * slot, upperListCount - level + 1)
        + level
        - 1;
  }

  int rowOfSlot(int slot) {
    return NativeMemory.indexAt(upperRowsAddress + 4L * slot, rows);
  }

  /// Returns the slot of a row, or -1 if the row is present at level 0 only.
  int slotOfRow(int row) {
    int low = 0;
    int high = upperCount - 1;
    while (low <= high) {
      int middle = (low + high) >>> 1;
      int probe = rowOfSlot(middle);
      if (probe == row) {
        return middle;
      }
      if (probe < row) {
        low = middle + 1;
      } else {
        high = middle - 1;
      }
    }
    return -1;
  }

  /// Returns the highest level that contains a slot.
  int levelOfSlot(int slot) {
    long address = upperStartsAddress + 4L * slot;
    return NativeMemory.intAt(address + 4) - NativeMemory.intAt(address);
  }

  long sizeBytes() {
    return links0.unverified().byteSize()
        + upperRows.byteSize()
        + upperStarts.byteSize()
        + upperLinks.byteSize();
  }
}
