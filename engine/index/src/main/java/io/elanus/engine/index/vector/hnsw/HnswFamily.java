package io.elanus.engine.index.vector.hnsw;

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
import io.elanus.engine.index.vector.graph.NearDuplicates;
import io.elanus.engine.index.vector.quantize.Quantization;
import io.elanus.engine.index.vector.spi.IndexCodec;
import io.elanus.engine.index.vector.spi.IndexFamily;
import io.elanus.engine.index.vector.spi.IndexParamParser;
import io.elanus.engine.index.vector.spi.InvalidParamException;
import java.util.Map;

/// Implements the index types HNSW, HNSW_SQ, HNSW_PQ, HNSW_PRQ and DISKANN, and AUTOINDEX for
/// binary and low-dimensional vectors.
public final class HnswFamily extends DenseIndexFamily {
  public static final IndexFamily INSTANCE = new HnswFamily();

  private static final String M = "M";
  private static final String EF_CONSTRUCTION = "efConstruction";
  private static final int DEFAULT_M = 30;
  private static final int MAX_M = 2048;
  private static final int DEFAULT_EF_CONSTRUCTION = 360;
  private static final int DEFAULT_PQ_SUBSPACES = 32;
  private static final int DEFAULT_PRQ_SUBSPACES = 2;
  private static final int DEFAULT_PRQ_STAGES = 2;
  private static final int DEFAULT_MAX_DEGREE = 56;
  private static final int DEFAULT_SEARCH_LIST_SIZE = 100;

  private HnswFamily() {
    super(FlatIndex::new);
  }

  @Override
  public boolean supports(IndexType type, DataType dataType) {
    return switch (dataType) {
      case INT8_VECTOR -> type != IndexType.DISKANN;
      case BINARY_VECTOR -> type == IndexType.HNSW;
      default -> isFloatVector(dataType);
    };
  }

  @Override
  public BuildParams parseBuild(IndexType type, Map<String, String> params) {
    if (type == IndexType.DISKANN) {
      return parseDiskAnn(params);
    }
    BuildParams graph =
        BuildParams.hnsw(
            IndexParamParser.buildInt(params, M, DEFAULT_M, /* min= */ 2, MAX_M),
            IndexParamParser.buildInt(
                params, EF_CONSTRUCTION, DEFAULT_EF_CONSTRUCTION, /* min= */ 1, Integer.MAX_VALUE));
    return type == IndexType.HNSW
        ? graph
        : graph.withQuantization(type, parseQuantization(type, params));
  }

  private static Quantization parseQuantization(IndexType type, Map<String, String> params) {
    return switch (type) {
      case HNSW_SQ ->
          Quantization.of(
              QuantizationParams.parseScalarKind(params),
              QuantizationParams.parseRefine(params, /* allowSq4= */ true));
      case HNSW_PQ ->
          QuantizationParams.parseProduct(
              params,
              DEFAULT_PQ_SUBSPACES,
              /* stages= */ 1,
              QuantizationParams.parseRefine(params, /* allowSq4= */ true));
      case HNSW_PRQ ->
          QuantizationParams.parseProduct(
              params,
              DEFAULT_PRQ_SUBSPACES,
              IndexParamParser.buildInt(
                  params, "nrq", DEFAULT_PRQ_STAGES, /* min= */ 1, Quantization.MAX_STAGES),
              QuantizationParams.parseRefine(params, /* allowSq4= */ false));
      default -> throw new IllegalArgumentException(type + " is not a quantized HNSW type");
    };
  }

  private static BuildParams parseDiskAnn(Map<String, String> params) {
    int maxDegree =
        IndexParamParser.buildIntOrDefault(params, "max_degree", DEFAULT_MAX_DEGREE, MAX_M);
    int listSize =
        IndexParamParser.buildIntOrDefault(
            params, "search_list_size", DEFAULT_SEARCH_LIST_SIZE, Integer.MAX_VALUE);
    // One byte per two dimensions is an eighth of the size of float32 vectors.
    Quantization quantization =
        Quantization.productBySubDim(/* subDim= */ 2, /* bits= */ 8, /* isRefined= */ true);
    // Level 0 has 2M neighbors per node, so M is half of max_degree.
    return BuildParams.hnsw(Math.max(2, (maxDegree + 1) / 2), listSize)
        .withQuantization(IndexType.DISKANN, quantization);
  }

  @Override
  public BuildParams resolve(BuildParams params, int dim) {
    if (params.type() == IndexType.DISKANN && dim % 2 != 0) {
      // The dimensions cannot be paired; four bits for each one give the same code size.
      return params.withQuantization(
          IndexType.DISKANN,
          Quantization.product(dim, /* bits= */ 4, /* stages= */ 1, /* isRefined= */ true));
    }
    return super.resolve(params, dim);
  }

  @Override
  public Map<String, String> persistedParams(BuildParams params) {
    return Map.of(
        M,
        Integer.toString(params.m()),
        EF_CONSTRUCTION,
        Integer.toString(params.efConstruction()));
  }

  @Override
  public int parseEf(IndexType type, Map<String, String> params) throws InvalidParamException {
    String key = "ef";
    if (type == IndexType.DISKANN) {
      key = params.containsKey("search_list") ? "search_list" : "search_list_size";
    }
    return IndexParamParser.candidateCount(params, key);
  }

  @Override
  public float parseRefineK(IndexType type, Map<String, String> params)
      throws InvalidParamException {
    return type == IndexType.HNSW || type == IndexType.DISKANN
        ? 1
        : QuantizationParams.parseRefineK(params);
  }

  @Override
  protected DenseIndex buildIndex(VectorRows rows, BuildParams params, BuildContext context) {
    NearDuplicates duplicates = NearDuplicates.find(rows, context);
    HnswGraph graph =
        HnswBuilder.build(rows, duplicates.nodes(), params.m(), params.efConstruction(), context);
    if (params.quantization() == null) {
      return new HnswIndex(rows, graph, duplicates, params.type() == IndexType.AUTOINDEX);
    }
    QuantizedVectors quantized = QuantizedVectorsBuilder.build(rows, params, null, context);
    DiskNodeBlocks blocks =
        params.type() == IndexType.DISKANN
            ? DiskNodeBlocks.write(rows, graph, context.workspace())
            : null;
    return new HnswIndex(rows, graph, duplicates, quantized, blocks);
  }

  @Override
  public IndexCodec codec() {
    return new HnswCodec();
  }
}
