/// Vector, full-text and hybrid search.
///
/// [SearchTask] and [HybridSearchTask] are the entry points. [SearchPlanner] validates a request
/// into an immutable plan, and `SearchExecutor` runs it on the shards. All rounds of one execution
/// use the same guarantee timestamp, and scores are rounded only after the final ranking.
@NullMarked
package io.elanus.role.proxy.search;

import org.jspecify.annotations.NullMarked;
