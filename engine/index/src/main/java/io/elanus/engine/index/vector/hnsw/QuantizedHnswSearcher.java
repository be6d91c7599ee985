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

/// A best-first walk over [NeighbourCodes]: neighbours are ranked by their codes, and only the rows
/// that end in the pool are scored by their vectors.
///
/// Keys of the pool hold `0x7FFF - code score` above the row, [HnswSearcher#EXPANDED] as there.
///
/// Confined to the caller.
final class QuantizedHnswSearcher {
  private static final FastScanKernels KERNELS = FastScanKernels.BEST;
  private static final int BEST_SCORE = 0x7FFF;

  /// Rows of a filter that are looked at to see how it lies in the graph.
  private static final int SAMPLE_ROWS = 32;

  /// A filter's rows hang together when their links lead out of it this much less often than they
  /// would by chance.
  private static final double CLUSTERED_THRESHOLD = 0.5;

  /// Some of them are linked through others only; this much more `ef` makes up.
  private static final double CLUSTERED_EF_FACTOR = 1.5;

  private final NeighbourCodes codes;
  private final VectorRows rows;
  private final SearchScratch scratch;
  private final Cancellation cancellation = WorkScope.cancellation();

  QuantizedHnswSearcher(NeighbourCodes codes, VectorRows rows, SearchScratch scratch) {
    this.codes = codes;
    this.rows = rows;
    this.scratch = scratch;
    scratch.ensureCodes(codes.subspaces, codes.subDim, codes.width());
  }

  /// Walks from `entryRow` and offers the best `ef` rows by code, and the entry, with their true
  /// scores.
  void search(int entryRow, int ef, TopK out) {
    codes.fillTable(scratch.queries.address(0), rows.isL2(), scratch);
    traverse(entryRow, ef);
    ExactScan.rescore(rows, scratch, scratch.pool.size, null, out);
  }

  /// The same for rows of `filter` alone: through all rows, until none is left that is better than
  /// the worst of `ef` passing ones. Where the filter's rows hang together, few rows outside are
  /// gone through, for a query that lies far from the filter would lead through all between. False,
  /// and then nothing was offered, when the walk gave up after meeting more than `visitLimit` rows.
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

  /// A walk that keeps `width` rows of `filter`, starts from `seedRow` too, goes on from at most
  /// `detours` rows that don't pass, and meets no more than `visitLimit` rows.
  private record FilteredSearch(
      RowSet filter, int width, int detours, int visitLimit, int seedRow) {}

  /// Puts rows of the filter, spread over the segment, into `scratch.ids`; answers how many.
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
        int row = NeighbourCodes.linkAt(block, i);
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

  private boolean traverseFiltered(int entryRow, FilteredSearch search) {
    RowSet filter = search.filter;
    scratch.resetVisited(rows.count());
    long[] visited = scratch.visited;
    visited[entryRow >> 6] |= 1L << entryRow;
    CandidatePool passing = scratch.pool;
    passing.start(
        entryRow, search.width + 2); // As in an unfiltered walk, whether it passes or not.
    LongHeap candidates = scratch.candidates;
    candidates.clear();
    candidates.push(entryRow);
    if (search.seedRow != entryRow) {
      visited[search.seedRow >> 6] |= 1L << search.seedRow;
      passing.insert(search.seedRow);
      candidates.push(search.seedRow);
    }
    byte[] table = scratch.codeTable;
    short[] scores = scratch.codeScores;
    int floor = -1;
    int visitedCount = 0;
    int detours = 0;
    while (!candidates.isEmpty()) {
      long key = candidates.pop();
      if (passing.isFull() && key > passing.last()) {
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
        int above = KERNELS.scoreGroup(lanes, table, floor, scores, 16 * group);
        while (above != 0) {
          int i = 16 * group + Integer.numberOfTrailingZeros(above);
          above &= above - 1;
          int row = NeighbourCodes.linkAt(block, i);
          if (row < 0) {
            break;
          }
          if (scores[i] > floor && (visited[row >> 6] >>> row & 1) == 0) {
            visited[row >> 6] |= 1L << row;
            visitedCount++;
            long next = (long) (BEST_SCORE - scores[i]) << 32 | row;
            candidates.push(next);
            if (filter.contains(row)) {
              passing.insert(next);
              floor = passing.isFull() ? BEST_SCORE - (int) (passing.last() >>> 32) : -1;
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
    // The entry's own code is in none of its lists: it takes a place of its own, ahead of all.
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
        int above = KERNELS.scoreGroup(lanes, table, floor, scores, 16 * group);
        while (above != 0) {
          int i = 16 * group + Integer.numberOfTrailingZeros(above);
          above &= above - 1;
          int row = NeighbourCodes.linkAt(block, i);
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

  /// Reads a word of each line of a block, so that their cache misses overlap: the kernel's own
  /// loads wait for one another's sums.
  private void prefetch(long block) {
    long sum = 0;
    for (int offset = 0; offset < codes.blockBytes; offset += 64) {
      sum += NativeMemory.intAt(block + offset);
    }
    scratch.prefetchSink += sum;
  }
}
