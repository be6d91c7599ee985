/// Code that the FLAT, HNSW and IVF families share. [DenseIndexFamily] is their base class.
/// [VectorRows] scores the original vectors, [QuantizedVectors] estimates scores from codes, and
/// [ExactScan] is the brute-force search. [MaxSimSearcher] searches embedding lists with any
/// [DenseIndex]. It and [ReproducibleScan] skip the rows that [CodeBounds] rule out.
///
/// Invariants: internally, a larger similarity is always better. Vectors are accessed by raw
/// address, so callers keep their owners reachable with [VectorRows#keepAlive].
@NullMarked
package io.elanus.engine.index.vector.dense;

import org.jspecify.annotations.NullMarked;
