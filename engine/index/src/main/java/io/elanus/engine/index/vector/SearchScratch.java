package io.elanus.engine.index.vector;

import io.elanus.engine.index.vector.quantize.QuantizedQuery;
import java.util.Arrays;

/// What a search needs beside its result; grows to the largest search it has served.
///
/// Confined to the caller, from a [ScratchPool].
final class SearchScratch {
  static final ScratchPool<SearchScratch> POOL =
      new ScratchPool<>(SearchScratch::new, SearchScratch::sizeBytes);

  final QueryBatch queries = new QueryBatch();
  int[] ids = new int[64];
  int[] auxIds = new int[64];
  float[] similarities = new float[64];
  long[] visited = new long[16];
  final CandidatePool pool = new CandidatePool();
  short[] codeScores = new short[0];
  byte[] codeTable = new byte[0];
  float[] partialScores = new float[0];
  float[] codeQuery = new float[0];

  final QuantizedQuery quantizedQuery = new QuantizedQuery();

  /// Only there so that reads made for their side effect on the cache have a use.
  long prefetchSink;

  final LongHeap candidates = new LongHeap();
  final TopK results = new TopK();
  final ReservoirTopK reservoir = new ReservoirTopK();

  /// Room for `n` rows scored at once.
  void ensureBatch(int n) {
    if (ids.length < n) {
      ids = new int[n];
      auxIds = new int[n];
      similarities = new float[n];
    }
  }

  /// Room for a table and a block's scores.
  void ensureCodes(int subspaces, int subDim, int neighbours) {
    // The kernels take the shape from the arrays, and the previous search may have had another.
    if (codeTable.length != 16 * subspaces || codeQuery.length != subspaces * subDim) {
      codeTable = new byte[16 * subspaces];
      partialScores = new float[16 * subspaces];
      codeQuery = new float[subspaces * subDim];
    }
    if (codeScores.length < neighbours) {
      codeScores = new short[neighbours];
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
        + quantizedQuery.sizeBytes()
        + candidates.sizeBytes()
        + results.sizeBytes()
        + reservoir.sizeBytes();
  }
}
