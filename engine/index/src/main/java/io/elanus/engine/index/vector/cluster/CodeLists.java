package io.elanus.engine.index.vector.cluster;

import io.elanus.base.memory.IntArray;
import io.elanus.base.memory.PagedMemory;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import io.elanus.engine.index.vector.kernel.RaBitQKernels;

/// One copy of the rows of a [ClusteredIndex]: their codes, in the order of their lists. Each list
/// starts with a new group.
///
/// The first and the second copies are stored apart, so that a search can leave the second ones on
/// the disk, and a scan of all rows is sequential.
///
/// Immutable once the builder has filled it.
final class CodeLists {
  private static final int GROUP = RaBitQKernels.GROUP;
  static final int GROUP_ID_BYTES = GROUP * Integer.BYTES;

  /// The rest of a longer list is left to the hardware prefetcher, so that it stays in the CPU
  /// cache.
  private static final int MAX_TOUCHED_BYTES = 64 << 10;

  private final int[] firstGroups;
  private final int groupBytes;
  private final PagedMemory codes;
  private final PagedMemory rowIds;
  private final long codesAddress;
  private final long rowIdsAddress;

  /// Wraps the memory of the lists.
  ///
  /// @param firstGroups the first group of each list, followed by the number of groups
  /// @param rowIds the int32 row at each position, or [ClusteredIndex#NONE] for padding
  CodeLists(int[] firstGroups, int groupBytes, PagedMemory codes, PagedMemory rowIds) {
    this.firstGroups = firstGroups;
    this.groupBytes = groupBytes;
    this.codes = codes;
    this.rowIds = rowIds;
    codesAddress = NativeMemory.addressOf(codes.unverified());
    rowIdsAddress = NativeMemory.addressOf(rowIds.unverified());
  }

  int firstGroup(int list) {
    return firstGroups[list];
  }

  int endGroup(int list) {
    return firstGroups[list + 1];
  }

  int groups() {
    return firstGroups[firstGroups.length - 1];
  }

  PagedMemory codes() {
    return codes;
  }

  PagedMemory rowIds() {
    return rowIds;
  }

  /// Makes the codes and the rows of a list readable; see [PagedMemory#verify].
  void verify(int list) {
    long first = firstGroup(list);
    long groups = endGroup(list) - first;
    codes.verify(first * groupBytes, groups * groupBytes);
    rowIds.verify(first * GROUP_ID_BYTES, groups * GROUP_ID_BYTES);
  }

  /// Brings a readable list into the CPU cache; see [NativeMemory#touch]. A list is too short for
  /// the hardware prefetcher, so this saves a sixth of a search.
  int touch(int list) {
    long first = firstGroup(list);
    long groups = Math.min(endGroup(list) - first, MAX_TOUCHED_BYTES / groupBytes);
    return NativeMemory.touch(rowIdsAddress + first * GROUP_ID_BYTES, groups * GROUP_ID_BYTES)
        + NativeMemory.touch(codesAddress + first * groupBytes, groups * groupBytes);
  }

  /// Returns whether [#verify] would start a request to the object store.
  boolean needsFetch(int list) {
    long first = firstGroup(list);
    return codes.needsFetch(first * groupBytes, (endGroup(list) - first) * groupBytes);
  }

  /// Starts reading the given lists, which are in ascending order.
  void prefetch(int[] lists) {
    prefetch(codes, groupBytes, lists);
    prefetch(rowIds, GROUP_ID_BYTES, lists);
  }

  private void prefetch(PagedMemory memory, long bytesPerGroup, int[] lists) {
    memory.prefetch(
        lists.length,
        i -> firstGroup(lists[i]) * bytesPerGroup,
        i -> endGroup(lists[i]) * bytesPerGroup);
  }

  long addressOf(int group) {
    return codesAddress + (long) group * groupBytes;
  }

  /// Returns the row at a position that is not padding.
  ///
  /// @param rows the number of rows of the index; a stored row beyond them is corrupt
  int rowAt(int position, int rows) {
    return NativeMemory.indexAt(rowIdsAddress + (long) Integer.BYTES * position, rows);
  }

  /// Returns the number of rows in a readable list.
  int sizeOf(int list) {
    IntArray ids = new IntArray(rowIds.unverified());
    int start = GROUP * firstGroup(list);
    int end = GROUP * endGroup(list);
    while (end > start && ids.get(end - 1) == ClusteredIndex.NONE) {
      end--;
    }
    return end - start;
  }

  long sizeBytes() {
    return (long) Integer.BYTES * firstGroups.length
        + codes.unverified().byteSize()
        + rowIds.unverified().byteSize();
  }
}
