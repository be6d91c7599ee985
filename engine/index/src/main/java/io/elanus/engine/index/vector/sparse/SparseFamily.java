package io.elanus.engine.index.vector.sparse;

import io.elanus.base.column.Column;
import io.elanus.base.error.DbException;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.BuildParams;
import io.elanus.engine.index.vector.IndexType;
import io.elanus.engine.index.vector.SparseParams;
import io.elanus.engine.index.vector.VectorIndex;
import io.elanus.engine.index.vector.spi.IndexCodec;
import io.elanus.engine.index.vector.spi.IndexFamily;
import io.elanus.engine.index.vector.spi.IndexParamParser;
import io.elanus.engine.index.vector.spi.InvalidParamException;
import java.util.List;
import java.util.Map;

/// Implements the index type SPARSE_INVERTED_INDEX and its older name SPARSE_WAND.
///
/// Results are always exact, so `inverted_index_algo`, `drop_ratio_build` and `dim_max_score_ratio`
/// are validated for compatibility and otherwise ignored.
public final class SparseFamily implements IndexFamily {
  public static final IndexFamily INSTANCE = new SparseFamily();

  private static final String K1 = "bm25_k1";
  private static final String B = "bm25_b";
  private static final float DEFAULT_K1 = 1.2f;
  private static final float MAX_K1 = 3;
  private static final float DEFAULT_B = 0.75f;
  private static final float DEFAULT_AVERAGE_LENGTH = 100;
  private static final List<String> ALGORITHMS =
      List.of(
          "TAAT_NAIVE",
          "DAAT_WAND",
          "DAAT_MAXSCORE",
          "BLOCK_MAX_MAXSCORE",
          "BLOCK_MAX_WAND",
          "SINDI");

  private SparseFamily() {}

  @Override
  public boolean supports(IndexType type, DataType dataType) {
    return dataType == DataType.SPARSE_FLOAT_VECTOR;
  }

  @Override
  public BuildParams parseBuild(IndexType type, Map<String, String> params) {
    try {
      IndexParamParser.ratio(params, "drop_ratio_build");
      IndexParamParser.nonNegativeFloat(params, K1, DEFAULT_K1, MAX_K1);
      IndexParamParser.nonNegativeFloat(params, B, DEFAULT_B, 1);
    } catch (InvalidParamException e) {
      throw e.toBuildError();
    }
    String algorithm = params.get("inverted_index_algo");
    if (algorithm != null && !ALGORITHMS.contains(algorithm)) {
      throw DbException.invalid(
          "sparse inverted index algo "
              + algorithm
              + " not found or not supported, supported: "
              + ALGORITHMS);
    }
    return BuildParams.sparse();
  }

  /// Adds the BM25 parameters that are missing from `params`.
  public static void fillBm25Defaults(Map<String, String> params) {
    params.putIfAbsent(K1, Float.toString(DEFAULT_K1));
    params.putIfAbsent(B, Float.toString(DEFAULT_B));
  }

  /// Parses the parameters of sparse scoring. They do not depend on the index type, because
  /// unindexed and growing segments must return the same scores.
  public static SparseParams parseSearch(MetricType metric, Map<String, String> params)
      throws InvalidParamException {
    float dropRatio = IndexParamParser.ratio(params, "drop_ratio_search");
    String ratioKey = "dim_max_score_ratio";
    float maxScoreRatio = IndexParamParser.searchFloat(params, ratioKey);
    if (maxScoreRatio < 0.5f || maxScoreRatio > 1.3f) {
      throw IndexParamParser.outOfRange(params, ratioKey, "[0.500000, 1.300000]");
    }
    if (metric != MetricType.BM25) {
      return new SparseParams(
          dropRatio, /* isBm25= */ false, /* k1= */ 0, /* b= */ 0, /* averageLength= */ 1);
    }
    return new SparseParams(
        dropRatio,
        /* isBm25= */ true,
        IndexParamParser.nonNegativeFloat(params, K1, DEFAULT_K1, MAX_K1),
        IndexParamParser.nonNegativeFloat(params, B, DEFAULT_B, 1),
        IndexParamParser.nonNegativeFloat(
            params, "bm25_avgdl", DEFAULT_AVERAGE_LENGTH, Float.MAX_VALUE));
  }

  @Override
  public VectorIndex build(
      BuildParams params, MetricType metric, Column vectors, BuildContext context) {
    SparseRows rows = SparseRows.of(vectors);
    return new SparseIndex(
        rows, metric, SparsePostingsBuilder.build(rows, metric, context.workspace()));
  }

  @Override
  public IndexCodec codec() {
    return new SparseCodec();
  }
}
