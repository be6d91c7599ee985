package io.elanus.engine.index.vector.hnsw;

import io.elanus.base.memory.IntArray;
import io.elanus.base.memory.Workspace;
import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.dense.SearchScratch;
import io.elanus.engine.index.vector.dense.VectorRows;
import io.elanus.engine.index.vector.graph.GraphRepair;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import io.elanus.engine.index.vector.util.ParallelRows;
import io.elanus.engine.index.vector.util.ScoredId;
import java.lang.foreign.MemorySegment;
import java.lang.ref.Reference;
import java.util.Arrays;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// Builds the graph of an [HnswIndex] (Malkov and Yashunin, algorithm 1).
///
/// Level 0 identifies nodes by row. The upper levels identify them by *slot*, their index among the
/// nodes above level 0; see [HnswGraph].
///
/// A node's level depends only on the seed and its row number, so all levels are known in advance.
/// The highest node is the entry point from the start, and concurrent inserts never have to replace
/// it. The other nodes are inserted in row order. The first 1,000 are inserted on one thread, so
/// that the parallel inserts start from a connected graph. [GraphRepair] completes the graph.
///
/// Thread-safe: each neighbor list is written under its lock stripe.
final class HnswBuilder implements GraphRepair.Graph {
  private static final int SERIAL_ROWS = 1000;
  private static final int MAX_LEVEL = 24;

  /// Spreads consecutive row numbers over the range of seeds.
  private static final long SEED_STRIDE = 0x9E3779B97F4A7C15L;

  private final VectorRows rows;
  private final RowSet nodes;
  private final int firstNode;
  private final NeighborTable table0;
  private final NeighborTable upperTable;
  private final HnswGraph graph;
  private final int entryRow;
  private final Workspace temporary;

  private HnswBuilder(
      VectorRows rows,
      RowSet nodes,
      int m,
      int efConstruction,
      BuildContext context,
      Workspace temporary) {
    long seed = context.seed();
    this.temporary = temporary;
    this.rows = rows;
    this.nodes = nodes;
    firstNode = IntStream.range(0, rows.count()).filter(nodes::contains).findFirst().orElse(0);
    int count = rows.count();
    double scale = 1 / Math.log(m);
    int upperCount = 0;
    int listCount = 0;
    for (int row = 0; row < count; row++) {
      int level = levelOf(seed, row, scale);
      upperCount += level > 0 ? 1 : 0;
      listCount += level;
    }
    IntArray upperRows = IntArray.allocate(context.workspace(), upperCount);
    IntArray upperStarts = IntArray.allocate(context.workspace(), upperCount + 1);
    int slot = 0;
    int start = 0;
    int maxLevel = 0;
    int entrySlot = -1;
    int entry = 0;
    for (int row = 0; row < count; row++) {
      int level = levelOf(seed, row, scale);
      if (level > 0) {
        upperRows.set(slot, row);
        upperStarts.set(slot, start);
        start += level;
        if (level > maxLevel) {
          maxLevel = level;
          entrySlot = slot;
          entry = row;
        }
        slot++;
      }
    }
    upperStarts.set(slot, start);
    table0 = new NeighborTable(count, 2 * m, context.workspace(), temporary);
    upperTable = new NeighborTable(listCount, m, context.workspace(), temporary);
    entryRow = entry;
    graph =
        new HnswGraph(
            new HnswGraph.Shape(m, efConstruction, count, upperCount, maxLevel, entrySlot),
            new MemorySegment[] {
              table0.links, upperRows.memory(), upperStarts.memory(), upperTable.links
            });
  }

  /// Builds the graph over the rows in `nodes`, in the context's workspace.
  static HnswGraph build(
      VectorRows rows, RowSet nodes, int m, int efConstruction, BuildContext context) {
    int serial = Math.min(rows.count(), SERIAL_ROWS);
    BuildContext serialContext =
        new BuildContext(
            context.seed(), context.executor(), /* parallelism= */ 1, context.workspace());
    try (Workspace temporary = context.workspace().phase()) {
      HnswBuilder builder = new HnswBuilder(rows, nodes, m, efConstruction, context, temporary);
      ParallelRows.run(0, serial, serialContext, builder::worker);
      ParallelRows.run(serial, rows.count(), context, builder::worker);
      if (rows.count() > 0) {
        GraphRepair.repair(builder, nodes, rows.metric() != MetricType.IP, context);
      }
      return builder.graph;
    } finally {
      rows.keepAlive();
    }
  }

  /// Draws a node's level as `floor(-ln(u) × scale)`, where `u` is uniform in `(0, 1]` and is
  /// derived from the top 53 random bits.
  private int levelOf(long seed, int row, double scale) {
    if (!nodes.contains(row)) {
      return 0;
    }
    long bits = new SplittableRandom(seed ^ row * SEED_STRIDE).nextLong();
    double uniform = ((bits >>> 11) + 1) * 0x1.0p-53;
    int level = (int) Math.min(MAX_LEVEL, -Math.log(uniform) * scale);
    // Without upper levels, a search would enter at row 0, which may not be a node.
    return row > 0 && row == firstNode ? Math.max(1, level) : level;
  }

  private ParallelRows.Worker worker() {
    Inserter inserter = new Inserter();
    return row -> {
      if (row != entryRow && nodes.contains(row)) {
        inserter.insert(row);
      }
    };
  }

  @Override
  public int degree() {
    return graph.maxDegree0;
  }

  @Override
  public long links(int node) {
    return graph.list0(node);
  }

  @Override
  public int[] entryPoints() {
    return new int[] {entryRow};
  }

  @Override
  public GraphRepair.Prober newProber() {
    return new Inserter()::probe;
  }

  /// The per-thread state for inserting nodes.
  ///
  /// Not thread-safe.
  private final class Inserter {
    private final SearchScratch scratch = new SearchScratch();
    private final MemorySegment query = temporary.allocate(rows.queryBytes());
    private final HnswSearcher searcher =
        new HnswSearcher(graph, rows, scratch, temporary.cancellation());
    private final int ef = Math.clamp(graph.rows, 1, Math.max(graph.efConstruction, graph.m));
    private final NeighborSelector selected = new NeighborSelector(rows, ef + 1, temporary);
    private final NeighborSelector pruner =
        new NeighborSelector(rows, graph.maxDegree0 + 1, temporary);

    void insert(int row) {
      try {
        connectAll(row);
      } finally {
        Reference.reachabilityFence(this);
      }
    }

    int @Nullable [] probe(int row, int width) {
      searcher.setQuery(rows.asQuery(row, NativeMemory.addressOf(query)), rows.rowFactor(row));
      searcher.descend(0);
      searcher.searchLevel0(width);
      int[] best = new int[scratch.pool.size];
      Arrays.setAll(best, i -> ScoredId.id(scratch.pool.keys[i]));
      return (scratch.visited[row >> 6] >>> row & 1) != 0 ? null : best;
    }

    /// Links a row with its selected neighbors, in both directions, on each of its levels.
    private void connectAll(int row) {
      int slot = graph.slotOfRow(row);
      int level = slot < 0 ? 0 : graph.levelOfSlot(slot);
      searcher.setQuery(rows.asQuery(row, NativeMemory.addressOf(query)), rows.rowFactor(row));
      searcher.descend(level);
      for (int l = Math.min(level, graph.maxLevel); l > 0; l--) {
        searcher.searchUpperLevel(l, ef);
        selectNeighbors(slot, /* isUpper= */ true);
        int ownList = graph.upperListIndex(slot, l);
        connect(upperTable, ownList);
        for (int i = 0; i < selected.count; i++) {
          int neighborList = graph.upperListIndex(selected.ids[i], l);
          link(upperTable, neighborList, slot, row, selected.scores[i]);
        }
      }
      searcher.searchLevel0(ef);
      selectNeighbors(row, /* isUpper= */ false);
      connect(table0, row);
      for (int i = 0; i < selected.count; i++) {
        link(table0, selected.ids[i], row, row, selected.scores[i]);
      }
    }

    /// Selects up to `m` diverse neighbors from the candidate pool, excluding `self`.
    private void selectNeighbors(int self, boolean isUpper) {
      selected.clear(ef + 1);
      for (int i = 0; i < scratch.pool.size; i++) {
        long key = scratch.pool.keys[i];
        int node = ScoredId.id(key);
        if (node != self) {
          int row = isUpper ? graph.rowOfSlot(node) : node;
          selected.add(node, row, ScoredId.similarity(key), /* isDiverse= */ false);
        }
      }
      selected.select(graph.m);
    }

    /// Writes the new node's own neighbor list. Links that other threads have already added to it
    /// move after the selected ones.
    private void connect(NeighborTable table, int list) {
      synchronized (table.lockOf(list)) {
        int existing = table.count(list);
        if (existing > 0) {
          keepEarlierLinks(table, list, existing);
        }
        for (int i = 0; i < selected.count; i++) {
          table.put(list, i, selected.ids[i], selected.scores[i]);
        }
        table.setDiverseCount(list, selected.count);
      }
    }

    private void keepEarlierLinks(NeighborTable table, int list, int existing) {
      int[] ids = new int[existing];
      float[] similarities = new float[existing];
      int n = 0;
      for (int i = 0; i < existing; i++) {
        int id = table.idAt(list, i);
        if (!isSelected(id)) {
          ids[n] = id;
          similarities[n++] = table.similarityAt(list, i);
        }
      }
      table.truncate(list, 0);
      int position = selected.count;
      for (int i = 0; i < n && position < table.width; i++) {
        table.put(list, position++, ids[i], similarities[i]);
      }
    }

    private boolean isSelected(int id) {
      for (int i = 0; i < selected.count; i++) {
        if (selected.ids[i] == id) {
          return true;
        }
      }
      return false;
    }

    /// Adds node `id`, whose vector is `row`, to a neighbor list, and prunes the list if it is
    /// full.
    private void link(NeighborTable table, int list, int id, int row, float similarity) {
      synchronized (table.lockOf(list)) {
        int n = table.count(list);
        for (int i = 0; i < n; i++) {
          if (table.idAt(list, i) == id) {
            return;
          }
        }
        if (n < table.width) {
          table.put(list, n, id, similarity);
          return;
        }
        prune(table, list, id, row, similarity);
      }
    }

    /// Selects diverse neighbors among the entries of a full list and the new node `id`.
    private void prune(NeighborTable table, int list, int id, int row, float similarity) {
      boolean isUpper = table == upperTable;
      pruner.clear(table.width + 1);
      int diverse = table.diverseCount(list);
      for (int i = 0; i < table.width; i++) {
        int other = table.idAt(list, i);
        int otherRow = isUpper ? graph.rowOfSlot(other) : other;
        float linkSimilarity = table.similarityAt(list, i);
        if (i < diverse) {
          pruner.add(other, otherRow, linkSimilarity, /* isDiverse= */ true);
        } else {
          pruner.addSorted(other, otherRow, linkSimilarity);
        }
      }
      pruner.addSorted(id, row, similarity);
      pruner.select(table.width);
      for (int i = 0; i < pruner.count; i++) {
        table.put(list, i, pruner.ids[i], pruner.scores[i]);
      }
      table.truncate(list, pruner.count);
      table.setDiverseCount(list, pruner.count);
    }
  }
}
