package io.elanus.engine.index.vector.cluster;

import io.elanus.base.memory.PagedMemory;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import io.elanus.engine.index.vector.kernel.RaBitQKernels;

/// One copy of the rows of a [ClusteredIndex]: their codes, in the order of their lists.
///
/// A segment's own lists are *padded*: each starts with a new group. Shared lists are *packed*,
/// because a small segment has only a few rows in each, so a group can hold the codes of several.
///
/// The first and the second copies are stored apart, so that a search can leave the second ones on
/// the disk, and a scan of all rows is sequential.
///
/// Immutable once the builder has filled it.
final class CodeLists {
  private static final int GROUP = RaBitQKernels.GROUP;
  static final int GROUP_ID_BYTES = GROUP * Integer.BYTES;

  /// The rest of a longer list is left to the hardware prefetcher, which reads it during the scan.
  private static final int MAX_TOUCHED_BYTES = 4096;

  private final int[] starts;
  private final int groupBytes;
  private final PagedMemory codes;
  private final PagedMemory rowIds;
  private final long codesAddress;
  private final long rowIdsAddress;

  /// Wraps the memory of the lists.
  ///
  /// @param starts the first position of each list, followed by the end of the last one
  /// @param rowIds the int32 row at each position, or [ClusteredIndex#NONE] for padding
  CodeLists(int[] starts, int groupBytes, PagedMemory codes, PagedMemory rowIds) {
    this.starts = starts;
    this.groupBytes = groupBytes;
    this.codes = codes;
    this.rowIds = rowIds;
    codesAddress = NativeMemory.addressOf(codes.unverified());
    rowIdsAddress = NativeMemory.addressOf(rowIds.unverified());
  }

  int lists() {
    return starts.length - 1;
  }

  /// Returns the first position of a list, or the end of the last one for [#lists].
  int start(int list) {
    return starts[list];
  }

  boolean isEmpty(int list) {
    return starts[list] == starts[list + 1];
  }

  int firstGroup(int list) {
    return starts[list] / GROUP;
  }

  /// Returns the group after the last one with a position of the list, or else [#firstGroup].
  int endGroup(int list) {
    return isEmpty(list) ? firstGroup(list) : (starts[list + 1] + GROUP - 1) / GROUP;
  }

  /// Returns the mask of a list's lanes in one of its groups.
  int lanesOf(int list, int group) {
    int before = Math.max(0, starts[list] - GROUP * group);
    int after = Math.max(0, GROUP * (group + 1) - starts[list + 1]);
    return -1 << before & -1 >>> after;
  }

  int groups() {
    return Math.ceilDiv(starts[lists()], GROUP);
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

  /// Brings the start of a readable list into the CPU cache; see [NativeMemory#touch]. The misses
  /// of all copies and segments of a list then overlap.
  int touch(int list) {
    long bytes = (long) (endGroup(list) - firstGroup(list)) * groupBytes;
    return NativeMemory.touch(addressOf(firstGroup(list)), Math.min(MAX_TOUCHED_BYTES, bytes));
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

  /// Returns the number of rows in a list whose row ids are readable.
  int sizeOf(int list) {
    int end = starts[list + 1];
    while (end > starts[list]
        && NativeMemory.intAt(rowIdsAddress + Integer.BYTES * (end - 1L)) == ClusteredIndex.NONE) {
      end--;
    }
    return end - starts[list];
  }

  long sizeBytes() {
    return (long) Integer.BYTES * starts.length
        + codes.unverified().byteSize()
        + rowIds.unverified().byteSize();
  }
}
