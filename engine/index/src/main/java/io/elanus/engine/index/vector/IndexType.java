package io.elanus.engine.index.vector;

import org.jspecify.annotations.Nullable;

/// The vector index types, named as in Milvus's `index_type` parameter. The registry
/// `IndexFamilies` maps each type to its implementation.
public enum IndexType {
  /// Exact search that scores every row.
  FLAT,
  /// A hierarchical navigable small world graph.
  HNSW,
  /// An inverted file: rows are grouped by the nearest of `nlist` centroids.
  IVF_FLAT,
  /// An inverted file with scalar quantization.
  IVF_SQ8,
  /// An inverted file with product quantization.
  IVF_PQ,
  /// An inverted file with one-bit RaBitQ codes.
  IVF_RABITQ,
  /// An inverted file with 4-bit product quantization and reranking.
  SCANN,
  /// [#HNSW] with scalar quantization.
  HNSW_SQ,
  /// [#HNSW] with product quantization.
  HNSW_PQ,
  /// [#HNSW] with product residual quantization.
  HNSW_PRQ,
  /// A memory-mapped graph that stores vectors with their neighbor lists and navigates by PQ codes.
  DISKANN,
  /// [#FLAT] for binary vectors.
  BIN_FLAT,
  /// [#IVF_FLAT] for binary vectors.
  BIN_IVF_FLAT,
  /// An inverted index of sparse vectors with dynamic pruning.
  SPARSE_INVERTED_INDEX,
  /// An older name for [#SPARSE_INVERTED_INDEX].
  SPARSE_WAND,
  /// Locality-sensitive hashing of MinHash signatures.
  MINHASH_LSH,
  /// Lets the server choose. Dense vectors get the structure of [#IVF_RABITQ], with as many lists
  /// as suit the segment. Binary and low-dimensional vectors get an HNSW graph.
  AUTOINDEX;

  /// Returns the type with this case-sensitive name, or null if there is none.
  public static @Nullable IndexType ofName(String name) {
    for (IndexType type : values()) {
      if (type.name().equals(name)) {
        return type;
      }
    }
    return null;
  }
}
