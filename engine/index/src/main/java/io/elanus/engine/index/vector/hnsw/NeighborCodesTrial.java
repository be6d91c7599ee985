package io.elanus.engine.index.vector.hnsw;

import io.elanus.base.column.Column;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.dense.VectorRows;

/// Decides whether an AUTOINDEX graph gets [NeighborCodes], by measuring their recall with sample
/// rows as queries.
///
/// Thread-safe: stateless.
final class NeighborCodesTrial {
  private static final int QUERIES = 100;
  private static final int EF = 64;
  private static final int K = 10;

  /// The required recall, relative to a search of the same graph with exact distances.
  private static final double MIN_RECALL = 0.85;

  private NeighborCodesTrial() {}

  /// Returns an index with neighbor codes if they suit the vectors, otherwise a plain HNSW index.
  static HnswIndex chooseIndex(VectorRows rows, HnswGraph graph, BuildContext context) {
    HnswIndex plain = new HnswIndex(rows, graph);
    if (rows.isBinary() || !NeighborCodes.supportsDim(rows.dim())) {
      return plain;
    }
    NeighborCodes codes = NeighborCodesBuilder.build(rows, graph, context);
    HnswIndex quantized =
        new HnswIndex(rows, graph.withLinks(codes.blocks, codes.blockBytes), codes);
    return preservesRecall(quantized, plain) ? quantized : plain;
  }

  /// Counts a hit as correct if it scores at least as well as the plain graph's last hit, so ties
  /// do not matter.
  private static boolean preservesRecall(HnswIndex quantized, HnswIndex plain) {
    Column column = plain.vectors();
    SearchParams params = SearchParams.ofEf(EF);
    TopK expected = new TopK();
    TopK actual = new TopK();
    int total = 0;
    int found = 0;
    for (int i = 0; i < QUERIES && column.rows() > 0; i++) {
      int query = (int) ((long) column.rows() * i / QUERIES);
      plain.search(column, query, K, params, null, expected);
      quantized.search(column, query, K, params, null, actual);
      float worst = expected.scoreAt(expected.size() - 1);
      total += expected.size();
      for (int hit = 0; hit < actual.size(); hit++) {
        float score = actual.scoreAt(hit);
        found += (plain.metric().isLargerBetter() ? score >= worst : score <= worst) ? 1 : 0;
      }
    }
    return found >= MIN_RECALL * total;
  }
}
