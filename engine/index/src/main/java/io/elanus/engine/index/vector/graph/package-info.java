/// The safeguards of the HNSW graphs. [NearDuplicates] keeps groups of almost equal rows out of a
/// graph, [GraphRepair] links the nodes that a search cannot find, and [BallCarver] partitions rows
/// for algorithms that compare all pairs within a small set.
///
/// Invariant: every row of a finished index is either a node that can be reached from an entry
/// point, or a follower of such a node.
@NullMarked
package io.elanus.engine.index.vector.graph;

import org.jspecify.annotations.NullMarked;
