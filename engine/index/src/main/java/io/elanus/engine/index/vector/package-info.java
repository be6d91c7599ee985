/// The vector search API. A [VectorIndex] takes [SearchParams] and an optional [RowSet] filter, and
/// collects its hits in a [TopK]. [IndexType], [BuildParams] and [BuildContext] describe a build.
///
/// Invariants: a built index never changes, a search never returns a row outside its filter, and
/// returned scores never come from quantized vectors.
@NullMarked
package io.elanus.engine.index.vector;

import org.jspecify.annotations.NullMarked;
