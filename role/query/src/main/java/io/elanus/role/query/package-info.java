/// The read path: shard delegators and QueryNodes. See `docs/internals/query-execution.md`.
///
/// - `delegator` consumes a shard's WAL, waits for guarantee timestamps and coordinates reads.
/// - `load` implements the QueryNode, which loads and serves sealed segments.
/// - `search` executes a read on the segments of one process.
/// - `reduce` merges the results of segments and nodes.
///
/// A read returns a complete result or fails. It never returns a partial result.
@NullMarked
package io.elanus.role.query;

import org.jspecify.annotations.NullMarked;
