package io.elanus.engine.index.vector;

/// Kinds of vector index that this module builds.
///
/// Immutable.
public enum IndexType {
  /// Exact: every row is scored.
  FLAT,
  /// Layered proximity graph.
  HNSW,
  /// Rows grouped by the nearest of `nlist` centroids.
  IVF_FLAT,
  /// [#IVF_FLAT] whose lists hold short codes instead of vectors.
  IVF_SQ8,
  IVF_PQ,
  IVF_RABITQ,
  SCANN,
  /// [#HNSW] that is walked by short codes.
  HNSW_SQ,
  HNSW_PQ,
  HNSW_PRQ,
  /// A graph that stays on the disk with its vectors, walked by codes in memory.
  DISKANN,
  /// [#FLAT] over bits.
  BIN_FLAT,
  /// [#IVF_FLAT] over bits.
  BIN_IVF_FLAT,
  /// Postings of each term, of which a search reads few; SPARSE_WAND is the same under an older
  /// name.
  SPARSE_INVERTED_INDEX,
  SPARSE_WAND,
  /// Rows by the bands of their MinHash signatures.
  MINHASH_LSH,
  /// The server's choice: a graph with M=16, efConstruction=240 whose blocks carry the codes of a
  /// row's neighbours beside their ids ([io.elanus.engine.index.vector.hnsw.NeighbourCodes]); twice
  /// as fast as HNSW at equal recall, for several times its memory. Where codes don't pay (few or
  /// very many dimensions, bits, rows that they don't tell apart) a plain graph, an exact index for
  /// metrics that know no distance, postings for sparse vectors.
  AUTOINDEX;

  /// The type of this exact name, or null.
  public static @org.jspecify.annotations.Nullable IndexType ofName(String name) {
    for (IndexType type : values()) {
      if (type.name().equals(name)) {
        return type;
      }
    }
    return null;
  }
}
