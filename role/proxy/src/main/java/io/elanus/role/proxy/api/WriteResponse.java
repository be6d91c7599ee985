package io.elanus.role.proxy.api;

import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.time.HybridTs;
import java.util.BitSet;

/// The result of a write.
///
/// @param keys the primary keys of the written rows in request order; empty for an update or a
///   delete
/// @param timestamp the largest time tick over the written VChannels. Clients use it as the
///   guarantee timestamp of Session reads (rule T-03).
/// @param skipped the offsets of the request's rows that were not written; must not be modified
public record WriteResponse(
    PrimaryKeys keys,
    long inserted,
    long deleted,
    long upserted,
    HybridTs timestamp,
    BitSet skipped) {}
