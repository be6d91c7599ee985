/// Vector indexes over the rows of one sealed segment. Read [VectorIndex] (what a search is),
/// [io.elanus.engine.index.VectorIndexBuilder] (how one is made),
/// [io.elanus.engine.index.VectorIndexFormat] (how one is stored), then the kinds:
/// [io.elanus.engine.index.vector.flat.FlatIndex], [io.elanus.engine.index.vector.hnsw.HnswIndex]
/// (with codes: AUTOINDEX), [io.elanus.engine.index.vector.ivf.IvfIndex],
/// [io.elanus.engine.index.vector.sparse.SparseIndex],
/// [io.elanus.engine.index.vector.minhash.MinHashIndex]. [io.elanus.engine.index.ChunkScanner] is
/// for growing segments, which have no index. [io.elanus.engine.index.IndexParams] checks users'
/// parameters.
///
/// Invariants: a built index never changes; no result lies outside the row set that was passed in.
@NullMarked
package io.elanus.engine.index.vector;

import org.jspecify.annotations.NullMarked;
