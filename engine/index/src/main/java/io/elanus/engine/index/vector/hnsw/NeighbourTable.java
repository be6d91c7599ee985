package io.elanus.engine.index.vector.hnsw;

import io.elanus.base.memory.IntArray;
import io.elanus.base.memory.Workspace;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import java.lang.foreign.MemorySegment;

/// Link lists under construction: `lists × width` ids, -1 = free, with the similarity of each link
/// beside it and how many leading links are known to be diverse among themselves (see
/// [NeighbourSelector]).
///
/// Thread-safe: the writer of a list holds its stripe ([#lockOf]); readers of ids take what they
/// see.
final class NeighbourTable {
  private static final int STRIPES = 1024;

  final int width;
  final MemorySegment links;
  private final MemorySegment similarities;
  private final IntArray diverse;
  private final Object[] stripes = new Object[STRIPES];

  /// The links are allocated in `result`, everything else in `temporary`.
  NeighbourTable(int lists, int width, Workspace result, Workspace temporary) {
    this.width = width;
    links = result.allocate(4L * lists * width);
    for (int list = 0; list < lists; list++) {
      result.check();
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
    return NativeMemory.intAt(links.address() + 4L * ((long) list * width + i));
  }

  float similarityAt(int list, int i) {
    return NativeMemory.floatAt(similarities.address() + 4L * ((long) list * width + i));
  }

  void put(int list, int i, int id, float similarity) {
    long pos = 4L * ((long) list * width + i);
    NativeMemory.putFloat(similarities.address() + pos, similarity);
    NativeMemory.putInt(links.address() + pos, id);
  }

  /// Links in a list.
  int count(int list) {
    int n = 0;
    while (n < width && idAt(list, n) >= 0) {
      n++;
    }
    return n;
  }

  /// Frees the places from `from` on.
  void truncate(int list, int from) {
    for (int i = from; i < width && idAt(list, i) >= 0; i++) {
      NativeMemory.putInt(links.address() + 4L * ((long) list * width + i), -1);
    }
  }
}
