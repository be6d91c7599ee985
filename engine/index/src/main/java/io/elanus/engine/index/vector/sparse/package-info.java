/// The inverted index for sparse vectors and BM25 full-text search. [SparseFamily] is the entry
/// point. [SparseIndex] searches [SparsePostings] with [MaxScoreSearcher], and [TermStatistics]
/// collects the corpus statistics of BM25. In this package, a *term* is the uint32 index of a
/// sparse vector entry, and a *document* is a row.
///
/// Invariants: values are never negative, and pruning changes neither the hits nor their scores.
@NullMarked
package io.elanus.engine.index.vector.sparse;

import org.jspecify.annotations.NullMarked;
