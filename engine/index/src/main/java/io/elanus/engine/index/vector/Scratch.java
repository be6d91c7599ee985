package io.elanus.engine.index.vector;

import io.elanus.engine.index.vector.quantize.CodeQuery;
import java.util.Arrays;

/// What a search needs beside its result; grows to the largest search it has served.
///
/// Confined to the caller, from a [ScratchPool].
final class Scratch {
  static final ScratchPool<Scratch> POOL = new ScratchPool<>(Scratch::new, Scratch::sizeBytes);

  final QueryBatch queries = new QueryBatch();
  int[] ids = new int[64];
  int[] moreIds = new int[64];
  float[] similarities = new float[64];
  long[] visited = new long[16];
  final SortedPool pool = new SortedPool();
  short[] codeScores = new short[0];
  byte[] codeTable = new byte[0];
  float[] codeTerms = new float[0];
  float[] codeQuery = new float[0];

  final CodeQuery aimed = new CodeQuery();

  /// Only there so that reads made for their side effect on the cache have a use.
  long touched;

  final LongHeap candidates = new LongHeap();
  final TopK found = new TopK();
  final BestKeys best = new BestKeys();

  /// Room for `n` rows scored at once.
  void ensureBatch(int n) {
    if (ids.length < n) {
      ids = new int[n];
      moreIds = new int[n];
      similarities = new float[n];
    }
  }

  /// Room for a table and a block's scores.
  void ensureCodes(NeighbourCodes codes) {
    // The kernels take the shape from the arrays, and the previous search may have had another.
    if (codeTable.length != 16 * codes.subspaces
        || codeQuery.length != codes.subspaces * codes.subDim) {
      codeTable = new byte[16 * codes.subspaces];
      codeTerms = new float[16 * codes.subspaces];
      codeQuery = new float[codes.subspaces * codes.subDim];
    }
    if (codeScores.length < codes.width()) {
      codeScores = new short[codes.width()];
    }
  }

  /// An empty visited set over `n` nodes.
  void resetVisited(int n) {
    int words = (n + 63) >> 6;
    if (visited.length < words) {
      visited = new long[words];
    } else {
      Arrays.fill(visited, 0, words, 0);
    }
  }

  /// Returns the heap size of the buffers that grow with the segment or the search parameters.
  long sizeBytes() {
    return 12L * ids.length
        + 8L * (visited.length + pool.keys.length)
        + aimed.sizeBytes()
        + candidates.sizeBytes()
        + found.sizeBytes()
        + best.sizeBytes();
  }
}
