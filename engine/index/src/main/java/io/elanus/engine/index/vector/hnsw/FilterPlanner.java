package io.elanus.engine.index.vector.hnsw;

import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.graph.NearDuplicates;
import org.jspecify.annotations.Nullable;

/// Chooses the cheapest strategy for a filtered graph search.
///
/// The unit of cost is one row scored in a sequential scan. The constants were fitted on 100,000
/// word vectors of 100 dimensions, with M=16 and filters uncorrelated with the vectors.
final class FilterPlanner {
  private FilterPlanner() {}

  /// A way to find the nearest rows that a filter accepts.
  enum Strategy {
    /// Scores every accepted row.
    EXACT,
    /// Visits accepted nodes only, and reaches past each rejected neighbor to its neighbors.
    TWO_HOP,
    /// Visits all nodes and collects the accepted ones.
    TRAVERSE
  }

  /// A top-k search whose filter accepts at most this many rows is always a scan. That takes well
  /// under a millisecond at 100 dimensions and has perfect recall.
  private static final int ALWAYS_EXACT_ROWS = 12_000;

  /// The cost of expanding one node, in multiples of M. Random access to a row costs more than
  /// twice as much as sequential access.
  private static final double UNFILTERED_STEP_COST = 3;

  /// The step cost if accepted rows must be collected in a separate heap.
  private static final double FILTERED_STEP_COST = 5;

  /// The step cost of a two-hop search, which reads many neighbor lists per step.
  private static final double TWO_HOP_STEP_COST = 20;

  /// Compensates for the recall that a two-hop search loses if the accepted rows are poorly
  /// connected.
  private static final double TWO_HOP_EF_FACTOR = 1.5;

  /// A filter is negatively correlated with the query if its selectivity near the query is below
  /// this fraction of its overall selectivity.
  static final double NEGATIVE_CORRELATION_THRESHOLD = 0.5;

  /// A scan is preferred, for its recall, at up to this multiple of the cost of a graph search.
  private static final double EXACT_BONUS = 1.2;

  /// The cost of one row in a filtered scan, whose memory access is not sequential.
  private static final double EXACT_ROW_COST = 2.2;

  /// Returns the candidate list size of a two-hop search for the requested `ef`.
  static int twoHopEf(int ef) {
    return (int) Math.min(Integer.MAX_VALUE / 2.0, Math.ceil(ef * TWO_HOP_EF_FACTOR));
  }

  /// Returns the strategy for one query.
  ///
  /// @param filter the accepted rows, or null for all
  static Strategy choose(
      HnswGraph graph, MetricType metric, SearchParams params, @Nullable RowSet filter, int ef) {
    int rows = graph.rows;
    int matching = filter == null ? rows : filter.cardinality();
    if (matching <= ef || rows < NearDuplicates.MIN_ROWS) {
      return Strategy.EXACT;
    }
    if (params.isRange()) {
      // Under IP, edges point toward long vectors, so the graph may not reach mid-range rows.
      return metric == MetricType.IP ? Strategy.EXACT : Strategy.TRAVERSE;
    }
    double step = (double) ef * graph.m;
    if (filter == null) {
      return rows <= step * UNFILTERED_STEP_COST ? Strategy.EXACT : Strategy.TRAVERSE;
    }
    double selectivity = (double) matching / rows;
    double exactCost = matching * EXACT_ROW_COST;
    double traversalCost = step * FILTERED_STEP_COST / selectivity;
    double twoHopCost = step * TWO_HOP_STEP_COST;
    boolean isExactCheap = exactCost <= EXACT_BONUS * Math.min(traversalCost, twoHopCost);
    if (matching <= ALWAYS_EXACT_ROWS || isExactCheap) {
      return Strategy.EXACT;
    }
    return twoHopCost < traversalCost ? Strategy.TWO_HOP : Strategy.TRAVERSE;
  }

  /// Returns the number of rows that a traversal may score before it falls back to a scan.
  /// Negatively correlated filters and distant ranges cause such long traversals.
  static int visitLimit(HnswGraph graph, @Nullable RowSet filter) {
    int matching = filter == null ? graph.rows : filter.cardinality();
    // Random access costs about twice as much per row, so this is roughly the cost of a scan.
    return matching / 2;
  }
}
