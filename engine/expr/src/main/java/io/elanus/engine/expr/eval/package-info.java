/// Entry points for evaluating filters and other expressions over columns.
///
/// [FilterCompiler] turns an expression tree into a [CompiledFilter], which scans rows or plans an
/// index lookup. [ScalarIndexBuilder] builds the indexes that such plans read, and [GroupKey]
/// extracts the keys of a grouping search.
///
/// Compiled filters are immutable and independent of any segment, so they can be cached and shared.
/// A filter selects the same rows with and without indexes.
@NullMarked
package io.elanus.engine.expr.eval;

import org.jspecify.annotations.NullMarked;
