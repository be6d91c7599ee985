/// The entry points to vector indexes.
///
/// - [IndexParams] validates and parses the client's parameters.
/// - [VectorIndexBuilder] builds an index.
/// - [VectorIndexFormat] writes and opens index files.
/// - [ChunkScanner] searches the unindexed rows of growing segments.
///
/// [IndexFamilies] maps each index type to the family that implements it. The families and the
/// search API are in the `vector` subpackages, none of which depends on this package. See
/// docs/internals/vector-indexes.md for an overview.
@NullMarked
package io.elanus.engine.index;

import org.jspecify.annotations.NullMarked;
