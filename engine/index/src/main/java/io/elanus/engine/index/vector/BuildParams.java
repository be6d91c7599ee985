package io.elanus.engine.index.vector;

import io.elanus.engine.index.vector.quantize.Quantization;
import org.jspecify.annotations.Nullable;

/// Validated build parameters with defaults applied. Each index family reads only its own
/// components.
///
/// @param m HNSW: the maximum number of neighbors per node; twice as many at level 0
/// @param efConstruction HNSW: the size of the candidate list during the build
/// @param nlist IVF: the requested number of inverted lists
/// @param quantization null if searches read the original vectors
/// @param minHashParams MINHASH_LSH: the division of signatures into bands
public record BuildParams(
    IndexType type,
    int m,
    int efConstruction,
    int nlist,
    @Nullable Quantization quantization,
    MinHashParams minHashParams) {
  /// The parameters of the HNSW graph that AUTOINDEX builds for binary and low-dimensional vectors.
  private static final int AUTO_M = 16;

  private static final int AUTO_EF_CONSTRUCTION = 240;

  /// Creates the parameters of an index without quantization.
  public BuildParams(IndexType type, int m, int efConstruction, int nlist) {
    this(type, m, efConstruction, nlist, null, MinHashParams.DEFAULT);
  }

  public static BuildParams flat() {
    return new BuildParams(IndexType.FLAT, /* m= */ 0, /* efConstruction= */ 0, /* nlist= */ 0);
  }

  public static BuildParams hnsw(int m, int efConstruction) {
    return new BuildParams(IndexType.HNSW, m, efConstruction, /* nlist= */ 0);
  }

  public static BuildParams ivfFlat(int nlist) {
    return new BuildParams(IndexType.IVF_FLAT, /* m= */ 0, /* efConstruction= */ 0, nlist);
  }

  public static BuildParams sparse() {
    return new BuildParams(
        IndexType.SPARSE_INVERTED_INDEX, /* m= */ 0, /* efConstruction= */ 0, /* nlist= */ 0);
  }

  public static BuildParams minHash(MinHashParams minHashParams) {
    return new BuildParams(IndexType.MINHASH_LSH, 0, 0, 0, null, minHashParams);
  }

  /// Returns the parameters of AUTOINDEX.
  public static BuildParams auto() {
    return new BuildParams(IndexType.AUTOINDEX, AUTO_M, AUTO_EF_CONSTRUCTION, /* nlist= */ 0);
  }

  /// Returns the quantized variant `newType` of this index.
  public BuildParams withQuantization(IndexType newType, Quantization newQuantization) {
    return new BuildParams(newType, m, efConstruction, nlist, newQuantization, minHashParams);
  }
}
