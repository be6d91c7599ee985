/// Reranks the hits of a search.
///
/// Every reranker is a [Chain] of steps, which [ChainRunner] applies after the shards are merged.
/// [ChainParser] builds one from a function chain, and [RerankerParser] from a rerank function or
/// the strategy of a hybrid search. [BoostParser] produces boosts, which QueryNodes apply instead.
@NullMarked
package io.elanus.role.proxy.rerank;

import org.jspecify.annotations.NullMarked;
