/// Sorting and grouping with memory that depends on the result and not on the input.
///
/// A [Reduction] describes the work, and a [Reducer] does it. The same code reduces the rows of
/// segments and merges the partial results of QueryNodes and shards.
@NullMarked
package io.elanus.base.reduce;

import org.jspecify.annotations.NullMarked;
