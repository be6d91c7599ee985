package io.elanus.engine.index.vector.qg;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.dense.VectorRows;
import io.elanus.engine.index.vector.kernel.ArrayKernels;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import io.elanus.engine.index.vector.rabitq.RaBitQQuery;
import io.elanus.engine.index.vector.util.CandidatePool;
import io.elanus.engine.index.vector.util.LongHeap;
import io.elanus.engine.index.vector.util.ScoredId;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/// Best-first search of a [QuantizedGraph]. Candidates are ranked by estimates. A node is scored
/// exactly when it is expanded, because its neighbors' estimates are relative to it, so the results
/// need no rescoring. A node can be a candidate several times, with an independent estimate from
/// each expanded neighbor, which makes it unlikely to be missed.
///
/// The search does not expand a fixed number of candidates. It ends when the best one is farther
/// than the worst hit by a *slack*, so hard queries get more work than easy ones. See Al-Jazzazi et
/// al., "Distance Adaptive Beam Search for Provably Accurate Graph-Based Nearest Neighbor Search"
/// (2025).
///
/// Call [#setQuery], then [#search], then read [#visitedAt].
///
/// Not thread-safe. Instances are reusable.
final class QuantizedGraphSearcher {
  static final int NO_ROW = -1;

  private static final ArrayKernels KERNELS = ArrayKernels.BEST;

  /// The number of candidates that are expanded together. Java cannot prefetch, so this is how the
  /// cache misses of several nodes overlap.
  private static final int BEAM = 4;

  /// The number of nodes per search whose worse neighbors may be deferred; see [#expand].
  private static final int MAX_DEFERRED = 32;

  private static final int MIN_DEFERRED_LANES = 6;

  private static final int CACHE_LINE_BYTES = 64;

  /// The extent of a search.
  ///
  /// @param hits the number of accepted nodes whose worst one the slack refers to
  /// @param slack the fraction by which a candidate's squared distance may exceed that node's
  /// @param maxExpansions the number of expanded nodes at which the search is cut off
  record Limits(int hits, float slack, int maxExpansions) {}

  /// The nodes that count as hits.
  ///
  /// @param nodes the accepted nodes, or null for all
  /// @param maxSimilarity the inner bound of a range search; NaN for none
  record Acceptance(@Nullable RowSet nodes, float maxSimilarity) {
    static final Acceptance ALL = new Acceptance(null, Float.NaN);

    boolean accepts(int node, float similarity) {
      return !(similarity > maxSimilarity) && (nodes == null || nodes.contains(node));
    }
  }

  private final RaBitQQuery query = new RaBitQQuery();

  /// The [ScoredId] keys of the candidates, with their estimates.
  private final LongHeap candidates = new LongHeap();

  /// The complements of the hits' keys, so that the worst one is on top.
  private final LongHeap hits = new LongHeap();

  private final CandidatePool seeds = new CandidatePool();
  private final int[] beam = new int[BEAM];
  private final float[] beamSimilarities = new float[BEAM];
  private final int[] neighbors = new int[QuantizedGraph.DEGREE];
  private final float[] neighborSimilarities = new float[QuantizedGraph.DEGREE];

  /// The estimates of each deferred node's neighbors, followed by those of the current node.
  private final float[] estimates = new float[QuantizedGraph.DEGREE * (MAX_DEFERRED + 1)];

  private final long[] deferredBlocks = new long[MAX_DEFERRED];
  private final int[] deferredLanes = new int[MAX_DEFERRED];
  private int deferredCount;

  /// A bit set of the expanded nodes.
  private long[] isVisited = new long[0];

  /// The keys of the expanded nodes, with their exact similarities.
  private long[] visited = new long[256];

  private int visitedCount;
  private long queryAddress;
  private float queryFactor;

  /// The estimate that a candidate must beat.
  private float floor;

  /// Consumes the loads of [#touch], so that the JIT compiler does not eliminate them.
  @SuppressWarnings("UnusedVariable")
  private int touched;

  /// Sets the query of the following searches; see [RaBitQQuery#prepare].
  boolean setQuery(QuantizedGraph graph, VectorRows rows, long address, float factor) {
    queryAddress = address;
    queryFactor = factor;
    return query.prepare(graph.space(), rows, address, factor);
  }

  /// Searches for the query.
  ///
  /// @param hidden a node that the search ignores, or [#NO_ROW]
  /// @param target a node whose expansion ends the search, or [#NO_ROW]
  /// @return false if the search was cut off
  boolean search(
      QuantizedGraph graph,
      VectorRows rows,
      Limits limits,
      Acceptance acceptance,
      int hidden,
      int target) {
    Cancellation cancellation = WorkScope.cancellation();
    reset(rows.count());
    if (hidden != NO_ROW) {
      markVisited(hidden);
    }
    seed(graph);
    for (int n = nextBeam(); n > 0; n = nextBeam()) {
      if (target != NO_ROW && hasVisited(target)) {
        break;
      }
      if (visitedCount >= limits.maxExpansions) {
        return false;
      }
      cancellation.check();
      touch(graph, n);
      rows.scoreRows(queryAddress, queryFactor, beam, n, beamSimilarities);
      for (int i = 0; i < n; i++) {
        long key = ScoredId.pack(beamSimilarities[i], beam[i]);
        addVisited(key);
        if (acceptance.accepts(beam[i], beamSimilarities[i])) {
          addHit(key, rows, limits);
        }
      }
      for (int i = 0; i < n; i++) {
        expand(graph.block(beam[i]), rows, beamSimilarities[i]);
      }
    }
    return true;
  }

  private void reset(int rows) {
    int words = (rows + 63) >> 6;
    if (isVisited.length < words) {
      isVisited = new long[words];
    } else {
      Arrays.fill(isVisited, 0, words, 0);
    }
    visitedCount = 0;
    deferredCount = 0;
    candidates.clear();
    hits.clear();
    floor = Float.NEGATIVE_INFINITY;
  }

  /// Makes the best few entry points the first candidates.
  private void seed(QuantizedGraph graph) {
    seeds.clear(BEAM);
    float worst = Float.NEGATIVE_INFINITY;
    for (int b = 0; b < graph.entryBlockCount(); b++) {
      long block = graph.entryBlock(b);
      int lanes =
          query.estimate(
              QuantizedGraph.codesOf(block), query.centerEstimate(), worst, estimates, 0);
      for (; lanes != 0; lanes &= lanes - 1) {
        int lane = Integer.numberOfTrailingZeros(lanes);
        if (estimates[lane] > worst) {
          seeds.insert(ScoredId.pack(estimates[lane], QuantizedGraph.linkAt(block, lane)));
          worst = seeds.isFull() ? ScoredId.similarity(seeds.last()) : worst;
        }
      }
    }
    for (int i = 0; i < seeds.size; i++) {
      candidates.push(seeds.keys[i]);
    }
  }

  /// Moves the best candidates above the floor to `beam` and returns their number.
  private int nextBeam() {
    int n = 0;
    while (n < BEAM && !candidates.isEmpty() && ScoredId.similarity(candidates.peek()) > floor) {
      int node = ScoredId.id(candidates.pop());
      if (node > Integer.MAX_VALUE - MAX_DEFERRED) {
        int slot = Integer.MAX_VALUE - node;
        int pos = slot * QuantizedGraph.DEGREE;
        push(
            deferredBlocks[slot],
            deferredLanes[slot] & KERNELS.atLeast(estimates, pos, floor),
            pos);
      } else if (!hasVisited(node)) {
        markVisited(node);
        beam[n++] = node;
      }
    }
    return n;
  }

  /// Reads a word of each cache line of the beam's blocks, so that the misses overlap.
  private void touch(QuantizedGraph graph, int n) {
    int bytes = QuantizedGraph.blockBytes(graph.space());
    long a = graph.block(beam[0]);
    long b = graph.block(beam[Math.min(1, n - 1)]);
    long c = graph.block(beam[Math.min(2, n - 1)]);
    long d = graph.block(beam[n - 1]);
    int sum = 0;
    for (int i = 0; i < bytes; i += CACHE_LINE_BYTES) {
      sum +=
          (NativeMemory.intAt(a + i) + NativeMemory.intAt(b + i))
              + (NativeMemory.intAt(c + i) + NativeMemory.intAt(d + i));
    }
    touched += sum;
  }

  private void addHit(long key, VectorRows rows, Limits limits) {
    if (hits.size() == limits.hits) {
      if (key > ~hits.peek()) {
        return;
      }
      hits.pop();
    }
    hits.push(~key);
    if (hits.size() == limits.hits) {
      long worst = ~hits.peek();
      floor = query.loosen(rows, ScoredId.id(worst), ScoredId.similarity(worst), limits.slack);
    }
  }

  /// Makes candidates of a node's neighbors. Early in a search, the floor admits most of them, and
  /// pushing them all would cost a fifth of the search. Those that are worse than the node are
  /// therefore deferred: one key with the node's similarity stands for them, and its id is the
  /// number of its slot, counted down from `Integer.MAX_VALUE`. By the time that key is the best,
  /// the floor has risen.
  private void expand(long block, VectorRows rows, float similarity) {
    float anchor = query.toEstimate(similarity);
    if (query.isTooCloseToEstimate(anchor)) {
      expandExactly(block, rows);
      return;
    }
    int pos = deferredCount * QuantizedGraph.DEGREE;
    int lanes = query.estimate(QuantizedGraph.codesOf(block), anchor, floor, estimates, pos);
    if (deferredCount < MAX_DEFERRED
        && anchor > floor
        && Integer.bitCount(lanes) >= MIN_DEFERRED_LANES) {
      int better = KERNELS.atLeast(estimates, pos, anchor);
      deferredBlocks[deferredCount] = block;
      deferredLanes[deferredCount] = lanes & ~better;
      candidates.push(ScoredId.pack(anchor, Integer.MAX_VALUE - deferredCount++));
      lanes &= better;
    }
    push(block, lanes, pos);
  }

  /// Makes candidates of the unvisited neighbors in `lanes`, whose estimates start at `pos`.
  private void push(long block, int lanes, int pos) {
    for (; lanes != 0; lanes &= lanes - 1) {
      int lane = Integer.numberOfTrailingZeros(lanes);
      int row = QuantizedGraph.linkAt(block, lane);
      if (!hasVisited(row)) {
        candidates.push(ScoredId.pack(estimates[pos + lane], row));
      }
    }
  }

  private void expandExactly(long block, VectorRows rows) {
    int n = 0;
    for (int lane = 0; lane < QuantizedGraph.DEGREE; lane++) {
      int row = QuantizedGraph.linkAt(block, lane);
      if (row >= 0 && !hasVisited(row)) {
        neighbors[n++] = row;
      }
    }
    rows.scoreRows(queryAddress, queryFactor, neighbors, n, neighborSimilarities);
    for (int i = 0; i < n; i++) {
      if (query.toEstimate(neighborSimilarities[i]) > floor) {
        candidates.push(ScoredId.pack(query.toEstimate(neighborSimilarities[i]), neighbors[i]));
      }
    }
  }

  /// Returns whether the last search reached `row`.
  boolean hasVisited(int row) {
    return (isVisited[row >> 6] >>> row & 1) != 0;
  }

  private void markVisited(int row) {
    isVisited[row >> 6] |= 1L << row;
  }

  private void addVisited(long key) {
    if (visitedCount == visited.length) {
      WorkScope.reserve((long) Long.BYTES * visitedCount);
      visited = Arrays.copyOf(visited, 2 * visitedCount);
    }
    visited[visitedCount++] = key;
  }

  /// Returns the number of nodes that the last search expanded.
  int visitedCount() {
    return visitedCount;
  }

  /// Returns the [ScoredId] key of an expanded node.
  long visitedAt(int index) {
    return visited[index];
  }

  /// Returns up to `limit` of the expanded nodes, best first.
  int[] bestVisited(int limit) {
    Arrays.sort(visited, 0, visitedCount);
    int[] best = new int[Math.min(limit, visitedCount)];
    Arrays.setAll(best, i -> ScoredId.id(visited[i]));
    return best;
  }

  long sizeBytes() {
    return query.sizeBytes()
        + candidates.sizeBytes()
        + hits.sizeBytes()
        + 8L * (isVisited.length + visited.length);
  }
}
