package io.elanus.engine.index.vector.qg;

import io.elanus.base.memory.IntArray;
import io.elanus.base.memory.Workspace;
import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.dense.VectorRows;
import io.elanus.engine.index.vector.graph.DepthFirstOrder;
import io.elanus.engine.index.vector.graph.GraphRepair;
import io.elanus.engine.index.vector.graph.NearDuplicates;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import io.elanus.engine.index.vector.rabitq.RaBitQEncoder;
import io.elanus.engine.index.vector.rabitq.RaBitQSpace;
import io.elanus.engine.index.vector.util.ParallelRows;
import java.util.Arrays;
import java.util.SplittableRandom;

/// Builds a [QuantizedGraph] in batch: it sets near-duplicates aside, collects
/// [NeighborCandidates], prunes and encodes each node's list, and repairs the result.
///
/// Thread-safe: workers write disjoint blocks.
final class QuantizedGraphBuilder implements GraphRepair.Graph {
  /// One in this many nodes is an entry point, within the limits.
  private static final int NODES_PER_ENTRY_POINT = 96;

  private static final int MAX_ENTRY_BLOCKS = 32;

  /// Bounds the search for a node in data where many nodes are equally near.
  private static final int PROBE_EXPANSIONS_PER_WIDTH = 8;

  private final VectorRows rows;
  private final QuantizedGraph graph;
  private final int[] entryPoints;
  private final BlockWriter repairWriter;

  private QuantizedGraphBuilder(VectorRows rows, QuantizedGraph graph, int[] entryPoints) {
    this.rows = rows;
    this.graph = graph;
    this.entryPoints = entryPoints;
    this.repairWriter = new BlockWriter();
  }

  /// Returns the heap that each thread of a build needs.
  static long heapBytesPerThread(int dim) {
    // The encoders, the pruner and the searches need less than a leaf, and not at the same time.
    return DistanceMatrix.heapBytes(dim, NeighborCandidates.leafRows(dim)) + 96L * dim;
  }

  /// Builds the graph of `rows` in the context's workspace.
  static QuantizedGraph build(VectorRows rows, RaBitQSpace space, BuildContext context) {
    NearDuplicates duplicates = NearDuplicates.find(rows, context);
    RowSet nodes = duplicates.nodes();
    QuantizedGraphBuilder builder;
    try (Workspace temporary = context.workspace().phase()) {
      IntArray nodeList = IntArray.allocate(temporary, nodes.cardinality());
      for (int row = 0, n = 0; row < rows.count(); row++) {
        if (nodes.contains(row)) {
          nodeList.set(n++, row);
        }
      }
      NeighborCandidates candidates =
          NeighborCandidates.collect(rows, nodeList, context, temporary);
      int[] entryPoints = sampleEntryPoints(nodeList, context.seed());
      long blockBytes = QuantizedGraph.blockBytes(space);
      QuantizedGraph graph =
          new QuantizedGraph(
              space,
              context.allocate(blockBytes * rows.count()),
              context.allocate(
                  blockBytes * Math.ceilDiv(entryPoints.length, QuantizedGraph.DEGREE)),
              duplicates);
      builder = new QuantizedGraphBuilder(rows, graph, entryPoints);
      builder.writeEntryBlocks();
      builder.writeBlocks(
          candidates,
          DepthFirstOrder.of(rows.count(), candidates::candidateAt, temporary),
          context);
    }
    GraphRepair.repair(builder, nodes, rows.metric() != MetricType.IP, context);
    return builder.graph;
  }

  private static int[] sampleEntryPoints(IntArray nodes, long seed) {
    int blocks = nodes.length() / NODES_PER_ENTRY_POINT / QuantizedGraph.DEGREE;
    int count = QuantizedGraph.DEGREE * Math.clamp(blocks, 1, MAX_ENTRY_BLOCKS);
    int[] sample = new int[Math.min(count, nodes.length())];
    int interval = nodes.length() / sample.length;
    SplittableRandom random = new SplittableRandom(seed);
    Arrays.setAll(sample, i -> nodes.get(i * interval + random.nextInt(interval)));
    return sample;
  }

  private void writeEntryBlocks() {
    RaBitQEncoder encoder = new RaBitQEncoder(graph.space(), rows);
    int[] ids = new int[QuantizedGraph.DEGREE];
    for (int b = 0; b < graph.entryBlockCount(); b++) {
      int from = b * ids.length;
      Arrays.setAll(ids, i -> from + i < entryPoints.length ? entryPoints[from + i] : -1);
      NativeMemory.copy(ids, graph.entryBlock(b));
      encoder.encode(ids, QuantizedGraph.codesOf(graph.entryBlock(b)));
    }
  }

  private void writeBlocks(NeighborCandidates candidates, IntArray order, BuildContext context) {
    ParallelRows.run(
        0,
        rows.count(),
        context,
        () -> {
          NeighborPruner pruner = new NeighborPruner(rows);
          BlockWriter writer = new BlockWriter();
          int[] ids = new int[NeighborCandidates.CAPACITY];
          return i -> {
            int row = order.get(i);
            pruner.select(row, ids, candidates.copy(row, ids), writer.neighbors);
            writer.write(row);
          };
        });
  }

  /// Writes a node's block from `neighbors`.
  private final class BlockWriter {
    private final RaBitQEncoder encoder = new RaBitQEncoder(graph.space(), rows);
    private final int[] neighbors = new int[QuantizedGraph.DEGREE];

    void write(int node) {
      NativeMemory.copy(neighbors, graph.block(node));
      encoder.setAnchor(node);
      encoder.encode(neighbors, QuantizedGraph.codesOf(graph.block(node)));
    }
  }

  @Override
  public int degree() {
    return QuantizedGraph.DEGREE;
  }

  @Override
  public long links(int node) {
    return graph.block(node);
  }

  @Override
  public int[] entryPoints() {
    return entryPoints;
  }

  @Override
  public void onLinksChanged(int node) {
    NativeMemory.copyOut(links(node), repairWriter.neighbors, 0, QuantizedGraph.DEGREE);
    repairWriter.write(node);
  }

  @Override
  public GraphRepair.Prober newProber() {
    RowQuery query = new RowQuery(graph, rows);
    return (node, width) -> {
      if (!query.set(node)) {
        return entryPoints;
      }
      var limits =
          new QuantizedGraphSearcher.Limits(
              SearchEffort.K, /* slack= */ 0, PROBE_EXPANSIONS_PER_WIDTH * width);
      query.search(limits, QuantizedGraphSearcher.NO_ROW, node);
      return query.hasVisited(node) ? null : query.best(width);
    };
  }
}
