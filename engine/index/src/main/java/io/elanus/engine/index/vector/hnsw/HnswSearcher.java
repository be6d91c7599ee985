package io.elanus.engine.index.vector.hnsw;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.dense.QuantizedVectors;
import io.elanus.engine.index.vector.dense.SearchScratch;
import io.elanus.engine.index.vector.dense.VectorRows;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import io.elanus.engine.index.vector.util.CandidatePool;
import io.elanus.engine.index.vector.util.LongHeap;
import io.elanus.engine.index.vector.util.ScoredId;
import org.jspecify.annotations.Nullable;

/// Best-first search of an [HnswGraph], used by queries and by the builder (Malkov and Yashunin,
/// algorithm 2). Call [#setQuery], then [#descend], then one of the search methods.
///
/// Nodes are identified by row on level 0 and by *slot* above it. A negative id ends a neighbor
/// list. In the loops, `floor` is the similarity that a candidate must beat, and all candidates
/// before `cursor` are expanded.
///
/// Candidates are [ScoredId] keys in `scratch.pool`, with [#EXPANDED] as the flag bit. The pool is
/// both the candidate queue and the result list, because a candidate that drops out of the best
/// `ef` would never be expanded.
///
/// Not thread-safe.
final class HnswSearcher {
  /// Marks a candidate whose neighbors have been visited.
  private static final long EXPANDED = 1L << 31;

  private final HnswGraph graph;
  private final VectorRows rows;
  private final SearchScratch scratch;
  private final Cancellation cancellation;
  private long query;

  /// The query's inverse norm for COSINE, otherwise 1.
  private float factor;

  private @Nullable QuantizedVectors codes;

  /// The current entry point; set by [#descend].
  private int entryRow;

  private int entrySlot;
  private float entrySimilarity;

  private long visitedNodes;

  HnswSearcher(HnswGraph graph, VectorRows rows, SearchScratch scratch) {
    this(graph, rows, scratch, WorkScope.cancellation());
  }

  HnswSearcher(HnswGraph graph, VectorRows rows, SearchScratch scratch, Cancellation cancellation) {
    this.cancellation = cancellation;
    this.graph = graph;
    this.rows = rows;
    this.scratch = scratch;
    scratch.ensureBatch(Math.max(64, 4 * graph.maxDegree0));
  }

  /// Sets the query of all subsequent calls.
  void setQuery(long queryAddress, float queryFactor) {
    query = queryAddress;
    factor = queryFactor;
  }

  /// Makes [#descend] and the searches of level 0 use quantized vectors. Keys then hold estimated
  /// similarities.
  void useQuantized(QuantizedVectors quantized) {
    codes = quantized;
    quantized.prepareQuery(query, scratch.quantizedQuery);
  }

  /// Returns the number of nodes that [#descend] and the searches of level 0 have scored.
  long visitedNodes() {
    return visitedNodes;
  }

  private void score(int[] ids, int count) {
    visitedNodes += count;
    QuantizedVectors quantized = codes;
    if (quantized == null) {
      rows.scoreRows(query, factor, ids, count, scratch.similarities);
    } else {
      quantized.estimate(
          scratch.quantizedQuery, /* base= */ 0, ids, /* from= */ 0, count, scratch.similarities);
    }
  }

  /// Searches the levels above `toLevel` greedily to find the entry point for `toLevel`.
  void descend(int toLevel) {
    entrySlot = graph.entrySlot;
    entryRow = entrySlot < 0 ? 0 : graph.rowOfSlot(entrySlot);
    scratch.ids[0] = entryRow;
    score(scratch.ids, 1);
    entrySimilarity = scratch.similarities[0];
    for (int level = graph.maxLevel; level > toLevel; level--) {
      boolean moved = true;
      while (moved) {
        moved = greedyStep(level);
      }
    }
  }

  /// Moves the entry point to its best neighbor on `level`. Returns false if no neighbor is better.
  private boolean greedyStep(int level) {
    int[] slots = scratch.auxIds;
    int[] ids = scratch.ids;
    float[] similarities = scratch.similarities;
    long list = graph.upperList(entrySlot, level);
    int n = 0;
    for (int i = 0; i < graph.m; i++) {
      int slot = NativeMemory.optionalIndexAt(list + 4L * i, graph.upperCount);
      if (slot < 0) {
        break;
      }
      slots[n] = slot;
      ids[n++] = graph.rowOfSlot(slot);
    }
    score(ids, n);
    boolean moved = false;
    for (int i = 0; i < n; i++) {
      if (similarities[i] > entrySimilarity) {
        entrySimilarity = similarities[i];
        entrySlot = slots[i];
        entryRow = ids[i];
        moved = true;
      }
    }
    return moved;
  }

  private void start(int node, float similarity, int nodes, int ef) {
    scratch.resetVisited(nodes);
    scratch.visited[node >> 6] |= 1L << node;
    scratch.pool.start(ScoredId.pack(similarity, node), ef);
  }

  /// Searches level 0 from the entry point and leaves up to `ef` rows in the pool.
  void searchLevel0(int ef) {
    start(entryRow, entrySimilarity, graph.rows, ef);
    int[] ids = scratch.ids;
    float[] similarities = scratch.similarities;
    CandidatePool pool = scratch.pool;
    float floor = ef == 1 ? entrySimilarity : Float.NEGATIVE_INFINITY;
    int cursor = 0;
    while (cursor < pool.size) {
      long key = pool.keys[cursor];
      if ((key & EXPANDED) != 0) {
        cursor++;
        continue;
      }
      pool.keys[cursor++] = key | EXPANDED;
      int n = unvisitedNeighbors(ScoredId.id(key));
      score(ids, n);
      for (int i = 0; i < n; i++) {
        if (similarities[i] > floor) {
          cursor = Math.min(cursor, pool.insert(ScoredId.pack(similarities[i], ids[i])));
          if (pool.isFull()) {
            floor = ScoredId.similarity(pool.last());
          }
        }
      }
    }
  }

  /// Collects the unvisited level 0 neighbors of `row` in `scratch.ids`, marks them as visited and
  /// returns their number.
  private int unvisitedNeighbors(int row) {
    cancellation.check();
    int[] ids = scratch.ids;
    long[] visited = scratch.visited;
    long list = graph.list0(row);
    int n = 0;
    for (int i = 0; i < graph.maxDegree0; i++) {
      int neighbor = NativeMemory.optionalIndexAt(list + 4L * i, graph.rows);
      if (neighbor < 0) {
        break;
      }
      // Branchless, because the CPU cannot predict whether a neighbor was visited.
      int wordIndex = neighbor >> 6;
      long word = visited[wordIndex];
      ids[n] = neighbor;
      n += (int) (~word >>> neighbor) & 1;
      visited[wordIndex] = word | 1L << neighbor;
    }
    return n;
  }

  /// Searches an upper level, leaves up to `ef` slots in the pool, and makes the best one the entry
  /// point.
  void searchUpperLevel(int level, int ef) {
    start(entrySlot, entrySimilarity, graph.upperCount, ef);
    int[] slots = scratch.auxIds;
    int[] ids = scratch.ids;
    float[] similarities = scratch.similarities;
    CandidatePool pool = scratch.pool;
    int cursor = 0;
    while (cursor < pool.size) {
      long key = pool.keys[cursor];
      if ((key & EXPANDED) != 0) {
        cursor++;
        continue;
      }
      pool.keys[cursor++] = key | EXPANDED;
      int n = unvisitedSlots(ScoredId.id(key), level);
      rows.scoreRows(query, factor, ids, n, similarities);
      for (int i = 0; i < n; i++) {
        if (!pool.isFull() || similarities[i] > ScoredId.similarity(pool.last())) {
          cursor = Math.min(cursor, pool.insert(ScoredId.pack(similarities[i], slots[i])));
        }
      }
    }
    entrySlot = ScoredId.id(pool.keys[0]);
    entryRow = graph.rowOfSlot(entrySlot);
    entrySimilarity = ScoredId.similarity(pool.keys[0]);
  }

  /// Like [#unvisitedNeighbors] for an upper level; also stores the slots in `scratch.auxIds`.
  private int unvisitedSlots(int slot, int level) {
    cancellation.check();
    long[] visited = scratch.visited;
    long list = graph.upperList(slot, level);
    int n = 0;
    for (int i = 0; i < graph.m; i++) {
      int neighbor = NativeMemory.optionalIndexAt(list + 4L * i, graph.upperCount);
      if (neighbor < 0) {
        break;
      }
      long bit = 1L << neighbor;
      if ((visited[neighbor >> 6] & bit) == 0) {
        visited[neighbor >> 6] |= bit;
        scratch.auxIds[n] = neighbor;
        scratch.ids[n++] = graph.rowOfSlot(neighbor);
      }
    }
    return n;
  }

  /// Returns the fraction of the entry point's second-degree neighbors that `filter` accepts.
  double selectivityNearEntry(RowSet filter) {
    int accepted = 0;
    int seen = 0;
    long list = graph.list0(entryRow);
    for (int i = 0; i < graph.maxDegree0; i++) {
      int via = NativeMemory.optionalIndexAt(list + 4L * i, graph.rows);
      if (via < 0) {
        break;
      }
      long next = graph.list0(via);
      for (int j = 0; j < graph.maxDegree0; j++) {
        int neighbor = NativeMemory.optionalIndexAt(next + 4L * j, graph.rows);
        if (neighbor < 0) {
          break;
        }
        accepted += filter.contains(neighbor) ? 1 : 0;
        seen++;
      }
    }
    return seen == 0 ? 1 : (double) accepted / seen;
  }

  /// Searches level 0 through accepted nodes only, replacing each rejected neighbor with its
  /// accepted neighbors, similar to ACORN-1 (Patel et al., 2024). The pool then holds accepted
  /// rows, and possibly the entry point even if it is rejected.
  void searchTwoHop(RowSet filter, int ef) {
    start(entryRow, entrySimilarity, graph.rows, ef);
    int[] ids = scratch.ids;
    float[] similarities = scratch.similarities;
    CandidatePool pool = scratch.pool;
    float floor = Float.NEGATIVE_INFINITY;
    int cursor = 0;
    while (cursor < pool.size) {
      long key = pool.keys[cursor];
      if ((key & EXPANDED) != 0) {
        cursor++;
        continue;
      }
      pool.keys[cursor++] = key | EXPANDED;
      int n = acceptedWithinTwoHops(ScoredId.id(key), filter);
      score(ids, n);
      for (int i = 0; i < n; i++) {
        if (similarities[i] > floor) {
          cursor = Math.min(cursor, pool.insert(ScoredId.pack(similarities[i], ids[i])));
          if (pool.isFull()) {
            floor = ScoredId.similarity(pool.last());
          }
        }
      }
    }
  }

  /// Collects in `scratch.ids` the unvisited accepted neighbors of `row` and of its rejected
  /// neighbors, and returns their number.
  private int acceptedWithinTwoHops(int row, RowSet filter) {
    cancellation.check();
    int[] ids = scratch.ids;
    long[] visited = scratch.visited;
    int limit = 2 * graph.maxDegree0;
    long list = graph.list0(row);
    int n = 0;
    for (int i = 0; i < graph.maxDegree0 && n < limit; i++) {
      int neighbor = NativeMemory.optionalIndexAt(list + 4L * i, graph.rows);
      if (neighbor < 0) {
        break;
      }
      long bit = 1L << neighbor;
      if ((visited[neighbor >> 6] & bit) != 0) {
        continue;
      }
      visited[neighbor >> 6] |= bit;
      if (filter.contains(neighbor)) {
        ids[n++] = neighbor;
      } else {
        n = addAccepted(neighbor, filter, n, limit);
      }
    }
    return n;
  }

  private int addAccepted(int via, RowSet filter, int from, int limit) {
    int[] ids = scratch.ids;
    long[] visited = scratch.visited;
    long list = graph.list0(via);
    int n = from;
    for (int i = 0; i < graph.maxDegree0 && n < limit; i++) {
      int neighbor = NativeMemory.optionalIndexAt(list + 4L * i, graph.rows);
      if (neighbor < 0) {
        break;
      }
      long bit = 1L << neighbor;
      if ((visited[neighbor >> 6] & bit) == 0 && filter.contains(neighbor)) {
        visited[neighbor >> 6] |= bit;
        ids[n++] = neighbor;
      }
    }
    return n;
  }

  /// Searches level 0 through all nodes and leaves in the pool the best `ef` rows that satisfy the
  /// filter and the range, and for a range search also the `ef` nearest rows. The search continues
  /// while it can improve the results. A range search also stops once it is outside both the range
  /// and the `ef` nearest rows.
  ///
  /// @return false if the search was abandoned after scoring more than `visitLimit` rows
  boolean searchFiltered(@Nullable RowSet filter, SearchParams params, int ef, int visitLimit) {
    TopK found = scratch.results;
    found.reset(ef, rows.metric());
    LongHeap candidates = scratch.candidates;
    candidates.clear();
    start(entryRow, entrySimilarity, graph.rows, ef);
    collect(entryRow, entrySimilarity, filter, params);
    CandidatePool pool = scratch.pool;
    candidates.push(pool.keys[0]);
    int[] ids = scratch.ids;
    float[] similarities = scratch.similarities;
    int scored = 0;
    while (!candidates.isEmpty()) {
      long key = candidates.pop();
      if (canPrune(ScoredId.similarity(key), params)) {
        break;
      }
      int n = unvisitedNeighbors(ScoredId.id(key));
      scored += n;
      if (scored > visitLimit) {
        return false;
      }
      score(ids, n);
      for (int i = 0; i < n; i++) {
        if (!canPrune(similarities[i], params)) {
          long next = ScoredId.pack(similarities[i], ids[i]);
          candidates.push(next);
          if (params.isRange() && (!pool.isFull() || next < pool.last())) {
            pool.insert(next);
          }
          collect(ids[i], similarities[i], filter, params);
        }
      }
    }
    moveResultsToPool(params);
    return true;
  }

  /// A range search keeps the nearest rows outside its range, whose near-duplicates may be within.
  private void moveResultsToPool(SearchParams params) {
    CandidatePool pool = scratch.pool;
    int kept = 0;
    for (int i = 0; i < pool.size; i++) {
      if (!params.inRange(rows.toScore(ScoredId.similarity(pool.keys[i])), rows.metric())) {
        pool.keys[kept++] = pool.keys[i];
      }
    }
    TopK found = scratch.results;
    pool.size = kept + found.size();
    pool.widen(pool.size);
    for (int i = 0; i < found.size(); i++) {
      float similarity = rows.metric().isLargerBetter() ? found.scoreAt(i) : -found.scoreAt(i);
      pool.keys[kept + i] = ScoredId.pack(similarity, found.rowAt(i));
    }
  }

  private void collect(int row, float similarity, @Nullable RowSet filter, SearchParams params) {
    if (filter == null || filter.contains(row)) {
      float score = rows.toScore(similarity);
      if (params.inRange(score, rows.metric())) {
        scratch.results.offer(row, score);
      }
    }
  }

  /// Returns whether a candidate with this similarity is too far away to be worth expanding.
  private boolean canPrune(float similarity, SearchParams params) {
    TopK found = scratch.results;
    if (found.isFull()) {
      float worst = found.worstScore();
      return similarity < (rows.metric().isLargerBetter() ? worst : -worst);
    }
    CandidatePool pool = scratch.pool;
    if (!params.isRange() || !pool.isFull() || similarity >= ScoredId.similarity(pool.last())) {
      return false;
    }
    float bound = rows.metric().isLargerBetter() ? params.radius() : -params.radius();
    return similarity < bound;
  }
}
