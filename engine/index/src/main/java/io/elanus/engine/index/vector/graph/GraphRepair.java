package io.elanus.engine.index.vector.graph;

import io.elanus.base.memory.IntArray;
import io.elanus.base.memory.Workspace;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import io.elanus.engine.index.vector.util.ParallelRows;
import org.jspecify.annotations.Nullable;

/// Adds links to a finished graph until every node can be reached from an entry point, and a narrow
/// search for a node's own vector finds it.
///
/// Pruning removes all links to some nodes, such as outliers, and leaves well-separated clusters
/// unconnected. The repair searches for every node, and links each one that is missed from the
/// nearest node that the search did visit. That is where searches for similar vectors end too. The
/// new link replaces the last one of a full list that is neither in a spanning tree of the graph
/// nor an earlier repair.
///
/// Not thread-safe. Each round searches in parallel before it changes any link.
public final class GraphRepair {
  /// A narrower search than any default, so that queries have a margin.
  private static final int PROBE_WIDTH = 16;

  private static final int MAX_ROUNDS = 2;
  private static final int NODES_PER_TOLERATED_LINK = 1000;

  /// The bottom level of a graph under construction.
  public interface Graph {
    /// Returns the capacity of a neighbor list.
    int degree();

    /// Returns the address of a node's int32 neighbors. A list that is not full ends with -1.
    long links(int node);

    /// Returns the nodes from which searches start.
    int[] entryPoints();

    /// Creates the search state for one thread.
    Prober newProber();
  }

  /// Searches a graph for the vectors of its own nodes.
  public interface Prober {
    /// Returns null if a search with `width` candidates visits `node`. Otherwise, returns the best
    /// nodes that it visits, best first.
    int @Nullable [] probe(int node, int width);
  }

  private final Graph graph;
  private final RowSet nodes;
  private final BuildContext context;

  /// The number of leading links of each list that are never replaced.
  private final int keptLinks;

  /// For each node, 0 if it is unreachable, and otherwise 1 + its parent in the spanning tree.
  private final IntArray parents;

  /// For each repaired node, 1 + the node that now links to it.
  private final IntArray repairedFrom;

  private final IntArray queue;
  private int addedLinks;

  private GraphRepair(
      Graph graph, RowSet nodes, int keptLinks, BuildContext context, Workspace temporary) {
    this.graph = graph;
    this.nodes = nodes;
    this.keptLinks = keptLinks;
    this.context = context;
    parents = IntArray.allocate(temporary, nodes.rows());
    repairedFrom = IntArray.allocate(temporary, nodes.rows());
    queue = IntArray.allocate(temporary, nodes.rows());
  }

  /// Repairs a graph over the rows in `nodes`.
  ///
  /// @param findsItself whether a vector is its own best match, which does not hold for IP; if not,
  ///   only unreachable nodes get a link
  public static void repair(Graph graph, RowSet nodes, boolean findsItself, BuildContext context) {
    // Under IP, all searches end at the same few long vectors, and most short ones are unreachable.
    // Links to those must not displace the links that every search depends on.
    int keptLinks = findsItself ? 0 : graph.degree() - 1;
    try (Workspace temporary = context.workspace().phase()) {
      GraphRepair repair = new GraphRepair(graph, nodes, keptLinks, context, temporary);
      IntArray isMissed = IntArray.allocate(temporary, nodes.rows());
      // New links change the course of other searches, so a round with many is checked again.
      for (int round = 0; round < MAX_ROUNDS; round++) {
        repair.addedLinks = 0;
        if (findsItself) {
          repair.markMissed(isMissed);
        }
        repair.linkMissed(isMissed);
        if (!findsItself || repair.addedLinks <= nodes.cardinality() / NODES_PER_TOLERATED_LINK) {
          break;
        }
      }
    }
  }

  /// Returns the neighbor in a slot of a list, or -1.
  private int linkAt(int row, int slot) {
    if (slot >= graph.degree() || !nodes.contains(row)) {
      return -1;
    }
    // The slots after the end of a list are undefined.
    int neighbor = 0;
    for (int i = 0; i <= slot && neighbor >= 0; i++) {
      neighbor = NativeMemory.intAt(graph.links(row) + 4L * i);
    }
    return neighbor;
  }

  private void markMissed(IntArray isMissed) {
    try (Workspace temporary = context.workspace().phase()) {
      markMissed(DepthFirstOrder.of(nodes.rows(), this::linkAt, temporary), isMissed);
    }
  }

  private void markMissed(IntArray order, IntArray isMissed) {
    ParallelRows.run(
        0,
        nodes.rows(),
        context,
        () -> {
          Prober prober = graph.newProber();
          return i -> {
            int row = order.get(i);
            isMissed.set(
                row, nodes.contains(row) && prober.probe(row, PROBE_WIDTH) != null ? 1 : 0);
          };
        });
  }

  private void linkMissed(IntArray isMissed) {
    for (int entry : graph.entryPoints()) {
      reach(entry, entry);
    }
    Prober prober = graph.newProber();
    for (int row = 0; row < nodes.rows(); row++) {
      if (nodes.contains(row) && (isMissed.get(row) != 0 || parents.get(row) == 0)) {
        context.checkCancelled();
        // An earlier repair has often made the node findable.
        int[] visited = prober.probe(row, PROBE_WIDTH);
        if (!(visited != null && linkFromAny(visited, row)) && parents.get(row) == 0) {
          linkFromSomewhere(row);
        }
      }
    }
  }

  private boolean linkFromAny(int[] candidates, int node) {
    for (int from : candidates) {
      if (tryLink(from, node)) {
        return true;
      }
    }
    return false;
  }

  /// The last resort for an unreachable node. A leaf of the spanning tree has a replaceable link
  /// unless all of them are repairs. The search goes backward, because the preceding nodes are
  /// reachable by now, whereas none of the following ones may be.
  private void linkFromSomewhere(int node) {
    for (int i = 1; i < nodes.rows(); i++) {
      if (tryLink(Math.floorMod(node - i, nodes.rows()), node)) {
        return;
      }
    }
  }

  private boolean tryLink(int from, int to) {
    int slot = parents.get(from) == 0 ? -1 : replaceableSlot(from, to);
    if (slot < 0) {
      return false;
    }
    NativeMemory.putInt(graph.links(from) + 4L * slot, to);
    addedLinks++;
    repairedFrom.set(to, from + 1);
    reach(to, from);
    return true;
  }

  /// Returns the slot of `from` for a link to `to`, or -1 if it has none or has that link already.
  private int replaceableSlot(int from, int to) {
    int replaceable = -1;
    for (int slot = 0; slot < graph.degree(); slot++) {
      int neighbor = NativeMemory.intAt(graph.links(from) + 4L * slot);
      if (neighbor < 0 || neighbor == to) {
        return neighbor < 0 ? slot : -1;
      }
      if (slot >= keptLinks
          && parents.get(neighbor) != from + 1
          && repairedFrom.get(neighbor) != from + 1) {
        replaceable = slot;
      }
    }
    return replaceable;
  }

  /// Adds a node and everything that it makes reachable to the spanning tree.
  private void reach(int start, int parent) {
    if (parents.get(start) != 0) {
      return;
    }
    parents.set(start, parent + 1);
    queue.set(0, start);
    for (int head = 0, tail = 1; head < tail; head++) {
      context.checkCancelled();
      int node = queue.get(head);
      for (int slot = 0; slot < graph.degree(); slot++) {
        int neighbor = NativeMemory.intAt(graph.links(node) + 4L * slot);
        if (neighbor < 0) {
          break;
        }
        if (parents.get(neighbor) == 0) {
          parents.set(neighbor, node + 1);
          queue.set(tail++, neighbor);
        }
      }
    }
  }
}
