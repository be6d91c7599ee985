package io.elanus.engine.index.vector.qg;

import static io.elanus.engine.index.vector.qg.QuantizedGraphSearcher.NO_ROW;

import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.dense.DenseIndex;
import io.elanus.engine.index.vector.qg.QuantizedGraphSearcher.Limits;
import java.util.SplittableRandom;

/// Translates `ef` to the limits of a [QuantizedGraphSearcher], and chooses a graph's default `ef`.
///
/// The effort that a given recall needs varies widely between data sets, so the default is measured
/// when the graph is built. The queries are a sample of the nodes, each hidden from its own search.
///
/// Thread-safe: stateless.
final class SearchEffort {
  /// The number of hits that the default is calibrated for. Searches for fewer also track this
  /// many, because the distance of the very nearest node says little.
  static final int K = 10;

  /// The slack is 0 at this ratio of `ef` to the number of hits, and grows with its logarithm. On
  /// text embeddings, a search then expands roughly `ef` nodes.
  private static final double ZERO_SLACK_RATIO = 2;

  private static final double SLACK_PER_E_FOLD = 0.04;

  /// Expanding a node costs about as much as scanning this many rows.
  private static final int ROWS_PER_EXPANSION = 80;

  private static final int QUERIES = 200;
  private static final int MIN_DEFAULT_EF = 96;
  private static final double EF_GROWTH = 1.4;

  /// Leaves a margin above 0.95 for the sampling error, and for queries that resemble the rows less
  /// than they resemble each other.
  private static final double TARGET_RECALL = 0.985;

  private SearchEffort() {}

  /// Returns the slack for `ef` and a number of hits.
  static float slack(int ef, int hits) {
    return (float) (SLACK_PER_E_FOLD * Math.log(Math.max(ef, hits) / (ZERO_SLACK_RATIO * hits)));
  }

  /// Returns the number of expansions that cost as much as a scan of `rows` rows.
  static int expansionsPerScan(long rows) {
    return (int) (rows / ROWS_PER_EXPANSION);
  }

  /// Returns the smallest sufficient `ef` for [#K] hits. If scanning is cheaper, as it is for
  /// random vectors, the result is too large for any search to use the graph.
  ///
  /// @param scan an index of the same rows whose results are taken as exact
  static int calibrate(QuantizedGraph graph, DenseIndex scan, BuildContext context) {
    RowSet nodes = graph.duplicates().nodes();
    SplittableRandom random = new SplittableRandom(context.seed());
    int[] queries = new int[QUERIES];
    TopK[] truth = new TopK[QUERIES];
    for (int q = 0; q < QUERIES; q++) {
      context.checkCancelled();
      do {
        queries[q] = random.nextInt(nodes.rows());
      } while (!nodes.contains(queries[q]));
      truth[q] = new TopK();
      scan.search(scan.vectors(), queries[q], K + 1, SearchParams.DEFAULT, nodes, truth[q]);
    }
    RowQuery query = new RowQuery(graph, scan.vectorRows());
    int budget = expansionsPerScan(nodes.rows());
    for (int ef = MIN_DEFAULT_EF; ef <= budget; ef = (int) (ef * EF_GROWTH)) {
      Limits limits = new Limits(K, slack(ef, K), budget);
      int missed = 0;
      int cutOff = 0;
      for (int q = 0; q < QUERIES; q++) {
        context.checkCancelled();
        if (query.set(queries[q]) && query.search(limits, queries[q], NO_ROW)) {
          missed += countMissed(query, truth[q]);
        } else {
          cutOff++;
        }
      }
      if (cutOff > QUERIES / 2) {
        break;
      }
      if (missed <= (1 - TARGET_RECALL) * K * QUERIES) {
        return ef;
      }
    }
    return Integer.MAX_VALUE;
  }

  /// The query's own row is among the true hits, and counts as visited because it is hidden.
  private static int countMissed(RowQuery query, TopK truth) {
    int missed = 0;
    for (int i = 0; i < truth.size(); i++) {
      missed += query.hasVisited(truth.rowAt(i)) ? 0 : 1;
    }
    return missed;
  }
}
