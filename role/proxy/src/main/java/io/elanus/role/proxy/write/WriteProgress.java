package io.elanus.role.proxy.write;

import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.HybridTs;
import io.elanus.role.proxy.api.WriteResponse;
import io.elanus.wire.message.WriteReceipt;
import java.util.BitSet;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.IntStream;

/// What the shards have committed of one write, in this request or, if it has an idempotency key,
/// in an earlier one.
///
/// Thread-safe.
final class WriteProgress {
  /// Keeps a receipt within a WAL record and a metadata value.
  private static final int MAX_SKIPPED_OFFSET = 1 << 20;

  /// What the response needs to know of a shard's part, besides the request.
  ///
  /// @param deleted the number of rows that a delete or an update by filter replaced or removed
  /// @param skipped the offsets of the rows that were not written
  record Outcome(int deleted, BitSet skipped) {
    static final Outcome COMPLETE = new Outcome(0, new BitSet());

    WriteReceipt toReceipt(WriteReceipt.Key key, long digest, long firstId) {
      if (skipped.length() > MAX_SKIPPED_OFFSET) {
        throw DbException.withMessageSuffix(
            ErrorCode.PARAMETER_TOO_LARGE,
            "a conditional write with an idempotency key can have at most "
                + MAX_SKIPPED_OFFSET
                + " rows");
      }
      return new WriteReceipt(key, digest, firstId, deleted, skipped.toByteArray(), HybridTs.ZERO);
    }
  }

  private final Set<VChannel> committed = new TreeSet<>();
  private final BitSet skipped = new BitSet();
  private int deleted;
  private HybridTs tick = HybridTs.ZERO;

  /// Records the part of a shard, and returns false if it was known.
  synchronized boolean commit(VChannel shard, HybridTs shardTick, Outcome outcome) {
    if (!committed.add(shard)) {
      return false;
    }
    skipped.or(outcome.skipped);
    deleted += outcome.deleted;
    tick = HybridTs.max(tick, shardTick);
    return true;
  }

  synchronized boolean isCommitted(VChannel shard) {
    return committed.contains(shard);
  }

  synchronized boolean isSkipped(int row) {
    return skipped.get(row);
  }

  synchronized boolean hasSkipped() {
    return !skipped.isEmpty();
  }

  synchronized int deleted() {
    return deleted;
  }

  synchronized HybridTs tick() {
    return tick;
  }

  /// Returns the response of a completed insert or upsert whose rows have the primary keys `keys`.
  synchronized WriteResponse toResponse(PrimaryKeys keys, boolean isUpsert) {
    PrimaryKeys written =
        skipped.isEmpty()
            ? keys
            : keys.take(IntStream.range(0, keys.size()).filter(row -> !skipped.get(row)).toArray());
    int upserted = isUpsert ? written.size() : 0;
    return new WriteResponse(
        written, written.size(), /* deleted= */ upserted, upserted, tick, skipped);
  }
}
