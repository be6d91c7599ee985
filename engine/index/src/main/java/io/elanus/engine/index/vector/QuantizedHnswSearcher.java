package io.elanus.engine.index.vector;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.index.vector.kernel.CodeKernels;
import io.elanus.engine.index.vector.kernel.NativeMemory;

/// A best-first walk over [NeighbourCodes]: neighbours are ranked by their codes, and only the rows
/// that end in the pool are scored by their vectors.
///
/// Keys of the pool hold `0x7FFF - code score` above the row, [HnswSearcher#EXPANDED] as there.
///
/// Confined to the caller.
final class QuantizedHnswSearcher {
  private static final CodeKernels KERNELS = CodeKernels.BEST;
  private static final int BEST_SCORE = 0x7FFF;

  /// Rows of a filter that are looked at to see how it lies in the graph.
  private static final int SAMPLE = 32;

  /// A filter's rows hang together when their links lead out of it this much less often than they
  /// would by chance.
  private static final double HANGS_TOGETHER = 0.5;

  /// Some of them are linked through others only; this much more `ef` makes up.
  private static final double WIDENING = 1.5;

  private final NeighbourCodes codes;
  private final VectorRows rows;
  private final Scratch scratch;
  private final Cancellation cancellation = WorkScope.cancellation();

  QuantizedHnswSearcher(NeighbourCodes codes, VectorRows rows, Scratch scratch) {
    this.codes = codes;
    this.rows = rows;
    this.scratch = scratch;
    scratch.ensureCodes(codes);
  }

  /// Walks from `entryRow` and offers the best `ef` rows by code, and the entry, with their true
  /// scores.
  void search(int entryRow, int ef, TopK out) {
    codes.fillTable(scratch.queries.address(0), rows.isL2(), scratch);
    walk(entryRow, ef);
    ExactScan.rescore(rows, scratch, scratch.pool.size, null, out);
  }

  /// The same for rows of `filter` alone: through all rows, until none is left that is better than
  /// the worst of `ef` passing ones. Where the filter's rows hang together, few rows outside are
  /// gone through, for a query that lies far from the filter would lead through all between. False,
  /// and then nothing was offered, when the walk gave up after meeting more than `budget` rows.
  boolean search(int entryRow, int ef, RowSet filter, int budget, TopK out) {
    codes.fillTable(scratch.queries.address(0), rows.isL2(), scratch);
    int sampled = sample(filter);
    boolean hangs = hangsTogether(filter, sampled);
    Keeping how =
        new Keeping(
            filter,
            hangs ? (int) (WIDENING * ef) : ef,
            hangs ? ef : Integer.MAX_VALUE,
            budget,
            bestOfSample(sampled));
    if (!walkKeeping(entryRow, how)) {
      return false;
    }
    ExactScan.rescore(rows, scratch, scratch.pool.size, filter, out);
    return true;
  }

  /// A walk that keeps `width` rows of `filter`, starts from `passingRow` too, goes on from at most
  /// `detours` rows that don't pass, and meets no more than `budget` rows.
  private record Keeping(RowSet filter, int width, int detours, int budget, int passingRow) {}

  /// Puts rows of the filter, spread over the segment, into `scratch.ids`; answers how many.
  private int sample(RowSet filter) {
    long[] words = filter.words();
    int n = 0;
    for (int i = 0; i < SAMPLE; i++) {
      int at = (int) ((long) words.length * i / SAMPLE);
      int end = (int) ((long) words.length * (i + 1) / SAMPLE);
      while (at < end && words[at] == 0) {
        at++;
      }
      if (at < end) {
        scratch.ids[n++] = (at << 6) + Long.numberOfTrailingZeros(words[at]);
      }
    }
    return n;
  }

  private boolean hangsTogether(RowSet filter, int sampled) {
    int links = 0;
    int out = 0;
    for (int s = 0; s < sampled; s++) {
      long block = codes.block(scratch.ids[s]);
      for (int i = 0; i < 16 * codes.groups; i++) {
        int row = NeighbourCodes.linkAt(block, i);
        if (row < 0) {
          break;
        }
        links++;
        out += filter.contains(row) ? 0 : 1;
      }
    }
    double byChance = 1 - (double) filter.cardinality() / filter.rows();
    return out < HANGS_TOGETHER * byChance * links;
  }

  private int bestOfSample(int sampled) {
    QueryBatch queries = scratch.queries;
    float[] similarities = scratch.similarities;
    rows.gather(queries.address(0), queries.factor(0), scratch.ids, sampled, similarities);
    int best = 0;
    for (int i = 1; i < sampled; i++) {
      best = similarities[i] > similarities[best] ? i : best;
    }
    return scratch.ids[best];
  }

  private boolean walkKeeping(int entryRow, Keeping how) {
    RowSet filter = how.filter;
    scratch.resetVisited(rows.count());
    long[] visited = scratch.visited;
    visited[entryRow >> 6] |= 1L << entryRow;
    SortedPool passing = scratch.pool;
    passing.start(entryRow, how.width + 2); // As in an unfiltered walk, whether it passes or not.
    LongHeap candidates = scratch.candidates;
    candidates.clear();
    candidates.push(entryRow);
    if (how.passingRow != entryRow) {
      visited[how.passingRow >> 6] |= 1L << how.passingRow;
      passing.insert(how.passingRow);
      candidates.push(how.passingRow);
    }
    byte[] table = scratch.codeTable;
    short[] scores = scratch.codeScores;
    int floor = -1;
    int met = 0;
    int detours = 0;
    while (!candidates.isEmpty()) {
      long key = candidates.pop();
      if (passing.isFull() && key > passing.last()) {
        return true;
      }
      if (!filter.contains(HnswSearcher.nodeOf(key)) && detours++ >= how.detours) {
        continue;
      }
      long block = codes.block(HnswSearcher.nodeOf(key));
      cancellation.check();
      touch(block);
      for (int group = 0; group < codes.groups; group++) {
        long at = codes.codes(block, group);
        CodeKernels.Group lanes = new CodeKernels.Group(at, codes.subspaces);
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
            met++;
            long next = (long) (BEST_SCORE - scores[i]) << 32 | row;
            candidates.push(next);
            if (filter.contains(row)) {
              passing.insert(next);
              floor = passing.isFull() ? BEST_SCORE - (int) (passing.last() >>> 32) : -1;
            }
          }
        }
      }
      if (met > how.budget) {
        return false;
      }
    }
    return true;
  }

  private void walk(int entryRow, int ef) {
    scratch.resetVisited(rows.count());
    long[] visited = scratch.visited;
    visited[entryRow >> 6] |= 1L << entryRow;
    // The entry's own code is in none of its lists: it takes a place of its own, ahead of all.
    SortedPool pool = scratch.pool;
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
      long block = codes.block(HnswSearcher.nodeOf(key));
      cancellation.check();
      touch(block);
      for (int group = 0; group < codes.groups; group++) {
        long at = codes.codes(block, group);
        CodeKernels.Group lanes = new CodeKernels.Group(at, codes.subspaces);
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
  private void touch(long block) {
    long sum = 0;
    for (int at = 0; at < codes.blockBytes; at += 64) {
      sum += NativeMemory.intAt(block + at);
    }
    scratch.touched += sum;
  }
}
