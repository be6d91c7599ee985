/// Exact search over dense and binary vectors. [FlatFamily] implements FLAT and BIN_FLAT.
/// [FlatIndex] also serves unindexed segments, and exhaustive searches on the other dense families.
///
/// The index stores nothing but the inverse norms for COSINE, and its recall is always 1.
@NullMarked
package io.elanus.engine.index.vector.flat;

import org.jspecify.annotations.NullMarked;
