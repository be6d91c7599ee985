/// Search operators on top of a segment's top-k search. [DistinctSearch] removes duplicate primary
/// keys, [GroupSearch] implements grouping search, and [ScoreBooster] implements the boost ranker.
///
/// They use only the `Segment` interface, so they apply to growing and sealed segments and to every
/// index type.
@NullMarked
package io.elanus.engine.segment.search;

import org.jspecify.annotations.NullMarked;
