package io.elanus.engine.index.vector.graph;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import org.junit.jupiter.api.Test;

/// Tests [GraphRepair] on graphs that have no vectors.
class GraphRepairTest {
  /// Has two links per node, and searches that visit only node 0.
  private record NarrowGraph(MemorySegment table) implements GraphRepair.Graph {
    @Override
    public int degree() {
      return 2;
    }

    @Override
    public long links(int node) {
      return NativeMemory.addressOf(table) + 8L * node;
    }

    @Override
    public int[] entryPoints() {
      return new int[] {0};
    }

    @Override
    public GraphRepair.Prober newProber() {
      return (node, _) -> node == 0 ? null : entryPoints();
    }
  }

  /// A graph has no links if all distances overflow. Looking further than the preceding node for a
  /// free slot would make its repair quadratic.
  @Test
  void linksIsolatedNodesFromTheirPredecessors() {
    int nodes = 100;
    try (Arena arena = Arena.ofConfined()) {
      NarrowGraph graph = new NarrowGraph(arena.allocate(8L * nodes, 4).fill((byte) -1));

      GraphRepair.repair(
          graph, RowSet.all(nodes), /* findsItself= */ true, BuildContext.singleThreaded(1));

      // Nodes 1 and 2 fill the list of node 0.
      for (int node = 3; node < nodes; node++) {
        assertThat(NativeMemory.intAt(graph.links(node - 1))).isEqualTo(node);
      }
    }
  }
}
