package io.elanus.engine.index;

import io.elanus.engine.index.vector.IndexType;
import io.elanus.engine.index.vector.cluster.ClusteredFamily;
import io.elanus.engine.index.vector.flat.FlatFamily;
import io.elanus.engine.index.vector.hnsw.HnswFamily;
import io.elanus.engine.index.vector.ivf.IvfFamily;
import io.elanus.engine.index.vector.minhash.MinHashFamily;
import io.elanus.engine.index.vector.sparse.SparseFamily;
import io.elanus.engine.index.vector.spi.IndexFamily;

/// The registry that maps each [IndexType] to its [IndexFamily].
public final class IndexFamilies {
  private IndexFamilies() {}

  /// Returns the family that implements `type`.
  public static IndexFamily of(IndexType type) {
    // A switch, so that an unregistered type is a compile error and families initialize lazily.
    return switch (type) {
      case FLAT, BIN_FLAT -> FlatFamily.INSTANCE;
      case HNSW, HNSW_SQ, HNSW_PQ, HNSW_PRQ, DISKANN -> HnswFamily.INSTANCE;
      case IVF_FLAT, BIN_IVF_FLAT, IVF_SQ8, IVF_PQ, SCANN -> IvfFamily.INSTANCE;
      case IVF_RABITQ -> ClusteredFamily.INSTANCE;
      case SPARSE_INVERTED_INDEX, SPARSE_WAND -> SparseFamily.INSTANCE;
      case MINHASH_LSH -> MinHashFamily.INSTANCE;
      case AUTOINDEX -> AutoIndexFamily.INSTANCE;
    };
  }
}
