package io.elanus.engine.index.vector.ivf;

import io.elanus.base.schema.DataType;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.BuildParams;
import io.elanus.engine.index.vector.IndexType;
import io.elanus.engine.index.vector.dense.DenseIndex;
import io.elanus.engine.index.vector.dense.DenseIndexFamily;
import io.elanus.engine.index.vector.dense.QuantizationParams;
import io.elanus.engine.index.vector.dense.QuantizedVectors;
import io.elanus.engine.index.vector.dense.QuantizedVectorsBuilder;
import io.elanus.engine.index.vector.dense.VectorRows;
import io.elanus.engine.index.vector.flat.FlatIndex;
import io.elanus.engine.index.vector.quantize.Quantization;
import io.elanus.engine.index.vector.spi.IndexCodec;
import io.elanus.engine.index.vector.spi.IndexFamily;
import io.elanus.engine.index.vector.spi.IndexParamParser;
import io.elanus.engine.index.vector.spi.InvalidParamException;
import java.util.Map;

/// Implements the index types IVF_FLAT, BIN_IVF_FLAT, IVF_SQ8, IVF_PQ and SCANN.
public final class IvfFamily extends DenseIndexFamily {
  public static final IndexFamily INSTANCE = new IvfFamily();

  private static final String NLIST = "nlist";
  private static final int DEFAULT_NLIST = 128;
  private static final int MAX_NLIST = 65536;
  private static final int DEFAULT_PQ_SUBSPACES = 32;
  private static final int DEFAULT_SCANN_SUB_DIM = 2;
  private static final int MAX_SCANN_SUB_DIM = 65536;

  private IvfFamily() {
    super(FlatIndex::new);
  }

  @Override
  public boolean supports(IndexType type, DataType dataType) {
    return type == IndexType.BIN_IVF_FLAT
        ? dataType == DataType.BINARY_VECTOR
        : isFloatVector(dataType);
  }

  /// Returns false for IVF_PQ, on which Milvus rejects grouping search.
  @Override
  public boolean supportsGroupBy(IndexType type) {
    return type != IndexType.IVF_PQ;
  }

  @Override
  public BuildParams parseBuild(IndexType type, Map<String, String> params) {
    BuildParams lists =
        BuildParams.ivfFlat(
            IndexParamParser.buildInt(params, NLIST, DEFAULT_NLIST, /* min= */ 1, MAX_NLIST));
    return type == IndexType.IVF_FLAT || type == IndexType.BIN_IVF_FLAT
        ? lists
        : lists.withQuantization(type, parseQuantization(type, params));
  }

  private static Quantization parseQuantization(IndexType type, Map<String, String> params) {
    return switch (type) {
      case IVF_SQ8 ->
          Quantization.of(
              QuantizationParams.parseScalarKind(params),
              QuantizationParams.parseRefine(params, /* allowSq4= */ false));
      case IVF_PQ ->
          QuantizationParams.parseProduct(
              params, DEFAULT_PQ_SUBSPACES, /* stages= */ 1, /* isRefined= */ false);
      case SCANN ->
          Quantization.productBySubDim(
              IndexParamParser.buildInt(
                  params, "sub_dim", DEFAULT_SCANN_SUB_DIM, /* min= */ 1, MAX_SCANN_SUB_DIM),
              /* bits= */ 4,
              IndexParamParser.buildFlag(params, "with_raw_data", /* defaultValue= */ true));
      default -> throw new IllegalArgumentException(type + " is not a quantized IVF type");
    };
  }

  @Override
  public Map<String, String> persistedParams(BuildParams params) {
    return Map.of(NLIST, Integer.toString(params.nlist()));
  }

  @Override
  public int parseNprobe(Map<String, String> params) throws InvalidParamException {
    return IndexParamParser.searchInt(
        params, "nprobe", IvfIndex.DEFAULT_NPROBE, /* min= */ 1, MAX_NLIST);
  }

  /// Parses SCANN's `reorder_k`, the number of candidates to rescore.
  @Override
  public int parseEf(IndexType type, Map<String, String> params) throws InvalidParamException {
    return type == IndexType.SCANN ? IndexParamParser.candidateCount(params, "reorder_k") : 0;
  }

  @Override
  public float parseRefineK(IndexType type, Map<String, String> params)
      throws InvalidParamException {
    return type == IndexType.IVF_SQ8 ? QuantizationParams.parseRefineK(params) : 1;
  }

  @Override
  protected DenseIndex buildIndex(VectorRows rows, BuildParams params, BuildContext context) {
    IvfLists lists = IvfBuilder.build(rows, params, context);
    QuantizedVectors codes =
        params.quantization() == null
            ? null
            : QuantizedVectorsBuilder.build(rows, params, lists, context);
    return new IvfIndex(rows, lists, codes);
  }

  @Override
  public IndexCodec codec() {
    return new IvfCodec();
  }
}
