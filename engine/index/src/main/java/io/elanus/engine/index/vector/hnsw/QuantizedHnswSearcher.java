package io.elanus.engine.index.vector.hnsw;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.dense.ExactScan;
import io.elanus.engine.index.vector.dense.QueryBatch;
import io.elanus.engine.index.vector.dense.SearchScratch;
import io.elanus.engine.index.vector.dense.VectorRows;
import io.elanus.engine.index.vector.kernel.FastScanKernels;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import io.elanus.engine.index.vector.util.CandidatePool;
import io.elanus.engine.index.vector.util.LongHeap;
import io.elanus.engine.index.vector.util.ScoredId;

/// Best-first search of level 0 with [NeighborCodes]. Neighbors are ranked by their codes, and only
/// the final candidates are scored with the original vectors.
///
/// Codes are scored in groups of 16 neighbors. `floor` is the code score that a neighbor must beat,
/// or -1 until the pool is full. An entry point's key is its bare row, which ranks first.
///
/// A key holds `0x7FFF - code score` in its high half and the row in its low half, with
/// [HnswSearcher#EXPANDED] as the flag bit.
///
/// Not thread-safe.
final class QuantizedHnswSearcher {
  private static final FastScanKernels KERNELS = FastScanKernels.BEST;
  private static final int BEST_SCORE = 0x7FFF;

  /// The number of accepted rows that are sampled to detect a clustered filter.
  private static final int SAMPLE_ROWS = 32;

  /// A filter is clustered if its rows link to rejected rows at less than this fraction of the rate
  /// expected of a random filter.
  private static final double CLUSTERED_THRESHOLD = 0.5;

  /// Compensates for accepted rows that are reachable only through rejected ones.
  private static final double CLUSTERED_EF_FACTOR = 1.5;

  private final NeighborCodes codes;
  private final VectorRows rows;
  private final SearchScratch scratch;
  private final Cancellation cancellation = WorkScope.cancellation();

  QuantizedHnswSearcher(NeighborCodes codes, VectorRows rows, SearchScratch scratch) {
    this.codes = codes;
    this.rows = rows;
    this.scratch = scratch;
    scratch.ensureCodes(codes.subspaces, codes.subDim, codes.width());
  }

  /// Searches from `entryRow`, then offers it and the best `ef` candidates with exact scores.
  void search(int entryRow, int ef, TopK out) {
    codes.fillTable(scratch.queries.address(0), rows.isL2(), scratch);
    traverse(entryRow, ef);
    ExactScan.rescore(rows, scratch, scratch.pool.size, /* filter= */ null, out);
  }

  /// Searches through all nodes until no candidate beats the worst of `ef` accepted rows. For a
  /// clustered filter, only a few rejected nodes are expanded, because a distant query would
  /// otherwise visit every node between itself and the cluster.
  ///
  /// @return false, with nothing offered, if more than `visitLimit` rows were visited
  boolean search(int entryRow, int ef, RowSet filter, int visitLimit, TopK out) {
    codes.fillTable(scratch.queries.address(0), rows.isL2(), scratch);
    int sampled = sample(filter);
    boolean isClustered = isClustered(filter, sampled);
    FilteredSearch search =
        new FilteredSearch(
            filter,
            isClustered ? (int) (CLUSTERED_EF_FACTOR * ef) : ef,
            isClustered ? ef : Integer.MAX_VALUE,
            visitLimit,
            bestOfSample(sampled));
    if (!traverseFiltered(entryRow, search)) {
      return false;
    }
    ExactScan.rescore(rows, scratch, scratch.pool.size, filter, out);
    return true;
  }

  /// The settings of a filtered traversal.
  ///
  /// @param width the number of accepted rows to keep
  /// @param detours the maximum number of rejected nodes to expand
  /// @param seedRow an accepted row that serves as a second entry point
  private record FilteredSearch(
      RowSet filter, int width, int detours, int visitLimit, int seedRow) {}

  /// Collects evenly spaced accepted rows in `scratch.ids` and returns their number.
  private int sample(RowSet filter) {
    long[] words = filter.words();
    int n = 0;
    for (int i = 0; i < SAMPLE_ROWS; i++) {
      int offset = (int) ((long) words.length * i / SAMPLE_ROWS);
      int end = (int) ((long) words.length * (i + 1) / SAMPLE_ROWS);
      while (offset < end && words[offset] == 0) {
        offset++;
      }
      if (offset < end) {
        scratch.ids[n++] = (offset << 6) + Long.numberOfTrailingZeros(words[offset]);
      }
    }
    return n;
  }

  private boolean isClustered(RowSet filter, int sampled) {
    int links = 0;
    int outgoing = 0;
    for (int s = 0; s < sampled; s++) {
      long block = codes.block(scratch.ids[s]);
      for (int i = 0; i < 16 * codes.groups; i++) {
        int row = NeighborCodes.linkAt(block, i);
        if (row < 0) {
          break;
        }
        links++;
        outgoing += filter.contains(row) ? 0 : 1;
      }
    }
    double expectedRatio = 1 - (double) filter.cardinality() / filter.rows();
    return outgoing < CLUSTERED_THRESHOLD * expectedRatio * links;
  }

  private int bestOfSample(int sampled) {
    QueryBatch queries = scratch.queries;
    float[] similarities = scratch.similarities;
    rows.scoreRows(queries.address(0), queries.factor(0), scratch.ids, sampled, similarities);
    int best = 0;
    for (int i = 1; i < sampled; i++) {
      best = similarities[i] > similarities[best] ? i : best;
    }
    return scratch.ids[best];
  }

  /// Leaves the entry points and the best accepted rows in the pool. Returns false if it exceeds
  /// the visit limit.
  private boolean traverseFiltered(int entryRow, FilteredSearch search) {
    RowSet filter = search.filter;
    scratch.resetVisited(rows.count());
    long[] visited = scratch.visited;
    visited[entryRow >> 6] |= 1L << entryRow;
    CandidatePool accepted = scratch.pool;
    accepted.start(entryRow, search.width + 2); // Both entry points take an extra slot.
    LongHeap candidates = scratch.candidates;
    candidates.clear();
    candidates.push(entryRow);
    if (search.seedRow != entryRow) {
      visited[search.seedRow >> 6] |= 1L << search.seedRow;
      accepted.insert(search.seedRow);
      candidates.push(search.seedRow);
    }
    byte[] table = scratch.codeTable;
    short[] scores = scratch.codeScores;
    int floor = -1;
    int visitedCount = 0;
    int detours = 0;
    while (!candidates.isEmpty()) {
      long key = candidates.pop();
      if (accepted.isFull() && key > accepted.last()) {
        return true;
      }
      if (!filter.contains(ScoredId.id(key)) && detours++ >= search.detours) {
        continue;
      }
      long block = codes.block(ScoredId.id(key));
      cancellation.check();
      prefetch(block);
      for (int group = 0; group < codes.groups; group++) {
        long offset = codes.codes(block, group);
        FastScanKernels.Group lanes = new FastScanKernels.Group(offset, codes.subspaces);
        int competitiveLanes = KERNELS.scoreGroup(lanes, table, floor, scores, 16 * group);
        while (competitiveLanes != 0) {
          int i = 16 * group + Integer.numberOfTrailingZeros(competitiveLanes);
          competitiveLanes &= competitiveLanes - 1;
          int row = NeighborCodes.linkAt(block, i);
          if (row < 0) {
            break;
          }
          if (scores[i] > floor && (visited[row >> 6] >>> row & 1) == 0) {
            visited[row >> 6] |= 1L << row;
            visitedCount++;
            long next = (long) (BEST_SCORE - scores[i]) << 32 | row;
            candidates.push(next);
            if (filter.contains(row)) {
              accepted.insert(next);
              floor = accepted.isFull() ? BEST_SCORE - (int) (accepted.last() >>> 32) : -1;
            }
          }
        }
      }
      if (visitedCount > search.visitLimit) {
        return false;
      }
    }
    return true;
  }

  private void traverse(int entryRow, int ef) {
    scratch.resetVisited(rows.count());
    long[] visited = scratch.visited;
    visited[entryRow >> 6] |= 1L << entryRow;
    // The entry point's own code is not in its block, so it takes an extra slot at the front.
    CandidatePool pool = scratch.pool;
    pool.start(entryRow, ef + 1);
    byte[] table = scratch.codeTable;
    short[] scores = scratch.codeScores;
    int floor = -1;
    int cursor = 0;
    while (cursor < pool.size) {
      long key = pool.keys[cursor];
      if ((key & HnswSearcher.EXPANDED) != 0) {
        cursor++;
        continue;
      }
      pool.keys[cursor++] = key | HnswSearcher.EXPANDED;
      long block = codes.block(ScoredId.id(key));
      cancellation.check();
      prefetch(block);
      for (int group = 0; group < codes.groups; group++) {
        long offset = codes.codes(block, group);
        FastScanKernels.Group lanes = new FastScanKernels.Group(offset, codes.subspaces);
        int competitiveLanes = KERNELS.scoreGroup(lanes, table, floor, scores, 16 * group);
        while (competitiveLanes != 0) {
          int i = 16 * group + Integer.numberOfTrailingZeros(competitiveLanes);
          competitiveLanes &= competitiveLanes - 1;
          int row = NeighborCodes.linkAt(block, i);
          if (row < 0) {
            break;
          }
          if (scores[i] > floor && (visited[row >> 6] >>> row & 1) == 0) {
            visited[row >> 6] |= 1L << row;
            long next = (long) (BEST_SCORE - scores[i]) << 32 | row;
            cursor = Math.min(cursor, pool.insert(next));
            floor = pool.isFull() ? BEST_SCORE - (int) (pool.last() >>> 32) : -1;
          }
        }
      }
    }
  }

  /// Reads one word per cache line of a block, so that the cache misses overlap. In the kernel,
  /// they would be serialized by the running sums.
  private void prefetch(long block) {
    long sum = 0;
    for (int offset = 0; offset < codes.blockBytes; offset += 64) {
      sum += NativeMemory.intAt(block + offset);
    }
    scratch.prefetchSink += sum;
  }
}
