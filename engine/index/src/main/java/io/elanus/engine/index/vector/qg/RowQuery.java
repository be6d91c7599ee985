package io.elanus.engine.index.vector.qg;

import io.elanus.engine.index.vector.dense.VectorRows;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import java.lang.foreign.MemorySegment;
import java.lang.ref.Reference;

/// Searches a [QuantizedGraph] for the vector of one of its own rows.
///
/// Not thread-safe.
final class RowQuery {
  private final QuantizedGraph graph;
  private final VectorRows rows;
  private final QuantizedGraphSearcher searcher = new QuantizedGraphSearcher();
  private final MemorySegment buffer;

  RowQuery(QuantizedGraph graph, VectorRows rows) {
    this.graph = graph;
    this.rows = rows;
    buffer = NativeMemory.allocate(rows.queryBytes());
  }

  /// Makes `row` the query; returns false if its similarities cannot be estimated.
  boolean set(int row) {
    try {
      return searcher.setQuery(
          graph, rows, rows.asQuery(row, NativeMemory.addressOf(buffer)), rows.rowFactor(row));
    } finally {
      Reference.reachabilityFence(buffer);
    }
  }

  /// See [QuantizedGraphSearcher#search].
  boolean search(QuantizedGraphSearcher.Limits limits, int hidden, int target) {
    try {
      return searcher.search(
          graph, rows, limits, QuantizedGraphSearcher.Acceptance.ALL, hidden, target);
    } finally {
      Reference.reachabilityFence(buffer);
    }
  }

  /// Returns up to `limit` nodes that the last search expanded, best first.
  int[] best(int limit) {
    return searcher.bestVisited(limit);
  }

  boolean hasVisited(int row) {
    return searcher.hasVisited(row);
  }
}
