/// Parses the scoring functions of a search and calls reranking models.
///
/// [RerankerParser] produces the scorer that `Fusion` applies after the shards are merged, and
/// [ModelReranker] supplies the scores of a model. [BoostParser] produces boosts, which QueryNodes
/// apply. A search has at most one reranker and any number of boosts.
@NullMarked
package io.elanus.role.proxy.rerank;

import org.jspecify.annotations.NullMarked;
