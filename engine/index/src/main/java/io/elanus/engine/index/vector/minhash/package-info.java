/// Locality-sensitive hashing for MinHash signatures in BINARY_VECTOR fields. [MinHashFamily] is
/// the entry point, [MinHashIndex] holds the band tables, and [MinHashSignatures] compares
/// signatures.
///
/// Invariant: the candidates of an indexed search are exactly the rows that equal the query in at
/// least one band.
@NullMarked
package io.elanus.engine.index.vector.minhash;

import org.jspecify.annotations.NullMarked;
