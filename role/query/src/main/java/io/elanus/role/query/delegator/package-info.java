/// Shard delegators, which serve all reads of a VChannel.
///
/// [Delegators] implements the service. Each [ShardDelegator] consumes its WAL, tracks ServiceTime
/// (Milvus's tSafe), and publishes the [ShardReadView] that a [ShardRead] runs on.
///
/// ServiceTime passes a time tick only after all messages up to it are applied, including deletes
/// on remote sealed segments. In every view, each row is in exactly one segment.
@NullMarked
package io.elanus.role.query.delegator;

import org.jspecify.annotations.NullMarked;
