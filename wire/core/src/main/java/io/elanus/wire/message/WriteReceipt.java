package io.elanus.wire.message;

import io.elanus.base.bytes.ByteReader;
import io.elanus.base.bytes.ByteWriter;
import io.elanus.base.time.HybridTs;

/// The result of one shard's part of an idempotent write (rule W-17). It is written to the WAL with
/// the rows, so it exists wherever they do.
///
/// Immutable, provided that the array is not modified.
///
/// @param key identifies the write and the shard
/// @param digest the hash of the request's payload
/// @param firstId the start of the range of the generated primary keys, or 0
/// @param deleted the number of rows that a delete by filter removed
/// @param skipped a `BitSet` of the offsets of the request's rows that were not written
/// @param tick the time tick of the write; zero until it is appended
public record WriteReceipt(
    Key key, long digest, long firstId, int deleted, byte[] skipped, HybridTs tick) {
  /// The size of a receipt and its entries in three hash maps, without `skipped`.
  private static final int HEAP_BYTES = 300;

  /// A 128-bit hash in its `high` and `low` halves.
  public record Key(long high, long low) {}

  public WriteReceipt withTick(HybridTs newTick) {
    return new WriteReceipt(key, digest, firstId, deleted, skipped, newTick);
  }

  public long heapBytes() {
    return (long) HEAP_BYTES + skipped.length;
  }

  /// Appends the components in order: `firstId` and `deleted` as varints, `skipped` as a blob, and
  /// the others as int64.
  public void writeTo(ByteWriter out) {
    out.i64(key.high).i64(key.low).i64(digest).varint(firstId).varint(deleted);
    out.blob(skipped);
    out.i64(tick.value());
  }

  /// Reads the output of [#writeTo], or throws DATA_INTEGRITY.
  public static WriteReceipt readFrom(ByteReader in) {
    return new WriteReceipt(
        new Key(in.i64(), in.i64()),
        in.i64(),
        in.varint(),
        (int) in.varint(),
        in.blob(),
        new HybridTs(in.i64()));
  }
}
