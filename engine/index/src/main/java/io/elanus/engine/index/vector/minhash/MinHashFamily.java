package io.elanus.engine.index.vector.minhash;

import io.elanus.base.column.Column;
import io.elanus.base.error.DbException;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.MetricType;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.BuildParams;
import io.elanus.engine.index.vector.IndexType;
import io.elanus.engine.index.vector.MinHashParams;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.SparseParams;
import io.elanus.engine.index.vector.VectorIndex;
import io.elanus.engine.index.vector.spi.IndexCodec;
import io.elanus.engine.index.vector.spi.IndexFamily;
import io.elanus.engine.index.vector.spi.IndexParamParser;
import io.elanus.engine.index.vector.spi.InvalidParamException;
import java.util.Map;

/// Implements the index type MINHASH_LSH. The error for a range search uses Milvus's wording.
public final class MinHashFamily implements IndexFamily {
  public static final IndexFamily INSTANCE = new MinHashFamily();

  private static final String BANDS = "mh_lsh_band";
  private static final String ELEMENT_BITS = "mh_element_bit_width";
  private static final int DEFAULT_BANDS = 1;
  private static final int DEFAULT_ELEMENT_BITS = 8;
  private static final int MIN_BLOCK_BYTES = 4096;

  private MinHashFamily() {}

  @Override
  public boolean supports(IndexType type, DataType dataType) {
    return dataType == DataType.BINARY_VECTOR;
  }

  @Override
  public boolean supportsMetric(IndexType type, MetricType metric) {
    return metric == MetricType.MHJACCARD;
  }

  @Override
  public BuildParams parseBuild(IndexType type, Map<String, String> params) {
    // Validated for compatibility only: the band tables are not divided into blocks.
    IndexParamParser.buildInt(
        params, "mh_lsh_aligned_block_size", MIN_BLOCK_BYTES, MIN_BLOCK_BYTES, Integer.MAX_VALUE);
    return BuildParams.minHash(parseBands(params, /* scoreByJaccard= */ false));
  }

  @Override
  public BuildParams resolve(BuildParams params, int dim) {
    if (dim < 8 * params.minHashParams().elementBytes()) {
      throw DbException.invalid(ELEMENT_BITS + " should not be larger than dim " + dim);
    }
    return params;
  }

  /// Adds the signature parameters that are missing from `params`.
  public static void fillDefaults(Map<String, String> params) {
    params.putIfAbsent(BANDS, Integer.toString(DEFAULT_BANDS));
    params.putIfAbsent(ELEMENT_BITS, Integer.toString(DEFAULT_ELEMENT_BITS));
  }

  /// Parses the parameters of an MHJACCARD search, with or without an index.
  public static SearchParams parseSearch(Map<String, String> params) throws InvalidParamException {
    if (params.containsKey("radius") || params.containsKey("range_filter")) {
      throw new InvalidParamException("minhash not support range search");
    }
    // Validated for compatibility only: every row with a matching band is scored.
    IndexParamParser.searchInt(
        params, "refine_k", /* defaultValue= */ 1, /* min= */ 1, Integer.MAX_VALUE);
    MinHashParams bands =
        parseBands(params, IndexParamParser.searchFlag(params, "mh_search_with_jaccard"));
    return new SearchParams(
        /* ef= */ 0,
        /* nprobe= */ 0,
        Float.NaN,
        Float.NaN,
        /* refineK= */ 1,
        SparseParams.DEFAULT,
        bands);
  }

  /// Accepts any band count; [MinHashSignatures] clamps it to the length of the signature.
  private static MinHashParams parseBands(Map<String, String> params, boolean scoreByJaccard) {
    int bits =
        IndexParamParser.buildInt(
            params, ELEMENT_BITS, DEFAULT_ELEMENT_BITS, /* min= */ 8, /* max= */ 256);
    if (bits % 8 != 0) {
      throw DbException.invalid(ELEMENT_BITS + " (" + bits + ") should be a multiple of 8");
    }
    int bandCount =
        IndexParamParser.buildInt(
            params, BANDS, DEFAULT_BANDS, Integer.MIN_VALUE, Integer.MAX_VALUE);
    return new MinHashParams(bandCount, bits / 8, scoreByJaccard);
  }

  @Override
  public VectorIndex build(
      BuildParams params, MetricType metric, Column vectors, BuildContext context) {
    return MinHashIndex.build(vectors, params.minHashParams(), context.workspace());
  }

  @Override
  public IndexCodec codec() {
    return new MinHashCodec();
  }
}
