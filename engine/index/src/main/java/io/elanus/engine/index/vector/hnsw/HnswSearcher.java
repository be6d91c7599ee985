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

/// Best-first walks over a graph by its vectors, shared by search and build;
/// [QuantizedHnswSearcher] is the one by codes.
///
/// The walk keeps its nodes in `scratch.pool` as keys: similarity bits (best smallest) above
/// [#EXPANDED] and the node. One pool serves as candidate queue and as result, because a candidate
/// that has fallen out of the best `ef` would never be expanded anyway.
///
/// Confined to the caller.
final class HnswSearcher {
  /// Set in a key once the node's neighbours were looked at.
  static final long EXPANDED = 1L << 31;

  private final HnswGraph graph;
  private final VectorRows rows;
  private final SearchScratch scratch;
  private final Cancellation cancellation;
  private long query;
  private float factor;
  private @Nullable QuantizedVectors codes;

  /// Set by [#descend].
  private int entryRow;

  private int entrySlot;
  private float entrySimilarity;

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

  /// The query all following calls are about.
  void setQuery(long queryAddress, float queryFactor) {
    query = queryAddress;
    factor = queryFactor;
  }

  /// From now on [#descend] and [#searchLevel0] go by codes: keys then hold estimates.
  void useQuantized(QuantizedVectors quantized) {
    codes = quantized;
    quantized.prepareQuery(query, scratch.quantizedQuery);
  }

  private void score(int[] ids, int count) {
    QuantizedVectors quantized = codes;
    if (quantized == null) {
      rows.scoreRows(query, factor, ids, count, scratch.similarities);
    } else {
      quantized.estimate(scratch.quantizedQuery, 0, ids, 0, count, scratch.similarities);
    }
  }

  int entryRow() {
    return entryRow;
  }

  /// Steepest ascent from the entry point down to `toLevel`, not searching that level itself.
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

  private boolean greedyStep(int level) {
    int[] slots = scratch.auxIds;
    int[] ids = scratch.ids;
    float[] similarities = scratch.similarities;
    long list = graph.upperList(entrySlot, level);
    int n = 0;
    for (int i = 0; i < graph.m; i++) {
      int slot = NativeMemory.intAt(list + 4L * i);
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

  /// Walks level 0 from the entry that [#descend] found. The pool then holds up to `ef` rows.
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
      int n = unvisitedNeighbours(ScoredId.id(key));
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

  private int unvisitedNeighbours(int row) {
    cancellation.check();
    int[] ids = scratch.ids;
    long[] visited = scratch.visited;
    long list = graph.list0(row);
    int n = 0;
    for (int i = 0; i < graph.maxDegree0; i++) {
      int neighbour = NativeMemory.intAt(list + 4L * i);
      if (neighbour < 0) {
        break;
      }
      // Whether a neighbour was seen is a coin toss, so this is arithmetic instead of a branch.
      int wordIndex = neighbour >> 6;
      long word = visited[wordIndex];
      ids[n] = neighbour;
      n += (int) (~word >>> neighbour) & 1;
      visited[wordIndex] = word | 1L << neighbour;
    }
    return n;
  }

  /// Walks an upper level from the entry slot. The pool then holds slots.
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

  private int unvisitedSlots(int slot, int level) {
    cancellation.check();
    long[] visited = scratch.visited;
    long list = graph.upperList(slot, level);
    int n = 0;
    for (int i = 0; i < graph.m; i++) {
      int neighbour = NativeMemory.intAt(list + 4L * i);
      if (neighbour < 0) {
        break;
      }
      long bit = 1L << neighbour;
      if ((visited[neighbour >> 6] & bit) == 0) {
        visited[neighbour >> 6] |= bit;
        scratch.auxIds[n] = neighbour;
        scratch.ids[n++] = graph.rowOfSlot(neighbour);
      }
    }
    return n;
  }

  /// The share of passing rows among those within two links of the entry row.
  double selectivityNearEntry(RowSet filter) {
    int passing = 0;
    int seen = 0;
    long list = graph.list0(entryRow);
    for (int i = 0; i < graph.maxDegree0; i++) {
      int via = NativeMemory.intAt(list + 4L * i);
      if (via < 0) {
        break;
      }
      long next = graph.list0(via);
      for (int j = 0; j < graph.maxDegree0; j++) {
        int neighbour = NativeMemory.intAt(next + 4L * j);
        if (neighbour < 0) {
          break;
        }
        passing += filter.contains(neighbour) ? 1 : 0;
        seen++;
      }
    }
    return seen == 0 ? 1 : (double) passing / seen;
  }

  /// Walks level 0 through passing rows only, reaching over failing neighbours to theirs. The pool
  /// then holds passing rows and perhaps the entry row, which need not pass.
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
      int n = passingWithinTwoHops(ScoredId.id(key), filter);
      rows.scoreRows(query, factor, ids, n, similarities);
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

  private int passingWithinTwoHops(int row, RowSet filter) {
    cancellation.check();
    int[] ids = scratch.ids;
    long[] visited = scratch.visited;
    int limit = 2 * graph.maxDegree0;
    long list = graph.list0(row);
    int n = 0;
    for (int i = 0; i < graph.maxDegree0 && n < limit; i++) {
      int neighbour = NativeMemory.intAt(list + 4L * i);
      if (neighbour < 0) {
        break;
      }
      long bit = 1L << neighbour;
      if ((visited[neighbour >> 6] & bit) != 0) {
        continue;
      }
      visited[neighbour >> 6] |= bit;
      if (filter.contains(neighbour)) {
        ids[n++] = neighbour;
      } else {
        n = addPassing(neighbour, filter, n, limit);
      }
    }
    return n;
  }

  private int addPassing(int via, RowSet filter, int from, int limit) {
    int[] ids = scratch.ids;
    long[] visited = scratch.visited;
    long list = graph.list0(via);
    int n = from;
    for (int i = 0; i < graph.maxDegree0 && n < limit; i++) {
      int neighbour = NativeMemory.intAt(list + 4L * i);
      if (neighbour < 0) {
        break;
      }
      long bit = 1L << neighbour;
      if ((visited[neighbour >> 6] & bit) == 0 && filter.contains(neighbour)) {
        visited[neighbour >> 6] |= bit;
        ids[n++] = neighbour;
      }
    }
    return n;
  }

  /// Walks level 0 through all rows and keeps the best `ef` that pass filter and range in
  /// `scratch.found`. The walk goes on while it can still improve those, or, in a range search,
  /// while it is inside the range or among the best `ef` rows of any kind. False when it gave up
  /// after scoring more than `visitLimit` rows.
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
      int n = unvisitedNeighbours(ScoredId.id(key));
      scored += n;
      if (scored > visitLimit) {
        return false;
      }
      rows.scoreRows(query, factor, ids, n, similarities);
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
    return true;
  }

  private void collect(int row, float similarity, @Nullable RowSet filter, SearchParams params) {
    if (filter == null || filter.contains(row)) {
      float score = rows.toScore(similarity);
      if (params.inRange(score, rows.metric())) {
        scratch.results.offer(row, score);
      }
    }
  }

  /// Whether neither a row of this similarity nor what lies behind it can improve the result.
  private boolean canPrune(float similarity, SearchParams params) {
    TopK found = scratch.results;
    if (found.isFull()) {
      float worst = found.worstScore();
      return similarity < (rows.metric().isLargerBetter() ? worst : -worst);
    }
    CandidatePool pool = scratch.pool;
    if (!params.isRange() || !pool.isFull() || similarity > ScoredId.similarity(pool.last())) {
      return false;
    }
    float bound = rows.metric().isLargerBetter() ? params.radius() : -params.radius();
    return similarity < bound;
  }
}
