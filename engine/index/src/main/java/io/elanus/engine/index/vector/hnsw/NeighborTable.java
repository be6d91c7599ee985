package io.elanus.engine.index.vector.hnsw;

import io.elanus.base.memory.IntArray;
import io.elanus.base.memory.Workspace;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import java.lang.foreign.MemorySegment;

/// Neighbor lists under construction: `lists × width` ids, with -1 for an unused entry. The table
/// also records the similarity of each link, and how many leading links of each list are known to
/// be diverse (see [NeighborSelector]).
///
/// Thread-safe: a writer holds the list's lock stripe ([#lockOf]); ids may be read without a lock.
final class NeighborTable {
  private static final int STRIPES = 1024;

  final int width;
  final MemorySegment links;
  private final MemorySegment similarities;
  private final IntArray diverse;
  private final Object[] stripes = new Object[STRIPES];

  /// The links are allocated in `result`, everything else in `temporary`.
  NeighborTable(int lists, int width, Workspace result, Workspace temporary) {
    this.width = width;
    links = result.allocate(4L * lists * width);
    for (int list = 0; list < lists; list++) {
      result.checkCancelled();
      links.asSlice(4L * list * width, 4L * width).fill((byte) -1);
    }
    similarities = temporary.allocate(4L * lists * width);
    diverse = IntArray.allocate(temporary, lists);
    for (int i = 0; i < STRIPES; i++) {
      stripes[i] = new Object();
    }
  }

  Object lockOf(int list) {
    return stripes[list & (STRIPES - 1)];
  }

  int diverseCount(int list) {
    return diverse.get(list);
  }

  void setDiverseCount(int list, int count) {
    diverse.set(list, count);
  }

  int idAt(int list, int i) {
    return NativeMemory.intAt(NativeMemory.addressOf(links) + 4L * ((long) list * width + i));
  }

  float similarityAt(int list, int i) {
    return NativeMemory.floatAt(
        NativeMemory.addressOf(similarities) + 4L * ((long) list * width + i));
  }

  void put(int list, int i, int id, float similarity) {
    long pos = 4L * ((long) list * width + i);
    NativeMemory.putFloat(NativeMemory.addressOf(similarities) + pos, similarity);
    NativeMemory.putInt(NativeMemory.addressOf(links) + pos, id);
  }

  /// Returns the number of neighbors in a list.
  int count(int list) {
    int n = 0;
    while (n < width && idAt(list, n) >= 0) {
      n++;
    }
    return n;
  }

  /// Clears the entries of a list from index `from` on.
  void truncate(int list, int from) {
    for (int i = from; i < width && idAt(list, i) >= 0; i++) {
      NativeMemory.putInt(NativeMemory.addressOf(links) + 4L * ((long) list * width + i), -1);
    }
  }
}
