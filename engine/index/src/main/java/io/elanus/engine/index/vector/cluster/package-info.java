/// The AUTOINDEX of numeric dense vectors: inverted lists of 1-bit RaBitQ codes, with exact
/// rescoring. Only the codes need to be in memory; a search reads the original vectors of its best
/// candidates in batches.
///
/// [ClusteredIndexBuilder] builds a [ClusteredIndex] for one segment. [ClusteredSearcher] searches
/// the indexes of a shard together, and [StopRule] decides when it has probed enough lists.
///
/// Invariant: codes only select the rows to score; every returned score is exact.
@NullMarked
package io.elanus.engine.index.vector.cluster;

import org.jspecify.annotations.NullMarked;
