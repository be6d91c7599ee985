package io.elanus.role.streaming.pchannel;

import com.dynatrace.hash4j.hashing.Hasher64;
import com.dynatrace.hash4j.hashing.Hashing;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.id.VChannel;
import io.elanus.base.schema.FieldSchema;
import io.elanus.common.ingest.RowPartitioner;
import io.elanus.role.streaming.shard.ShardState;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.WalMessage;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;

/// The primary keys that an append writes on its VChannel, as 64-bit hashes. A collision causes a
/// needless retry or wait, never a missed conflict. INT64 keys are their own hashes. Hashes are
/// never persisted.
///
/// Confined to the sequencer's event loop.
final class WriteKeyHashes {

  private static final Hasher64 HASHER = Hashing.xxh3_64();

  private final VChannel vchannel;
  private final long[] hashes;
  private boolean sorted;

  private WriteKeyHashes(VChannel vchannel, long[] hashes) {
    this.vchannel = vchannel;
    this.hashes = hashes;
  }

  /// Returns the [#size] of the hashes of `append` without computing them.
  static int count(PendingAppend append) {
    int count = 0;
    for (WalMessage message : append.request().messages()) {
      count +=
          switch (message.body()) {
            case Message.Insert insert -> insert.rows().rows();
            case Message.Delete delete -> delete.keys().size();
            default -> 0;
          };
    }
    return count;
  }

  static WriteKeyHashes of(PendingAppend append, ShardState shard) {
    FieldSchema keyField = shard.collection().schema().primaryKey();
    long[] hashes = new long[count(append)];
    int offset = 0;
    for (WalMessage message : append.request().messages()) {
      if (message.body() instanceof Message.Insert insert) {
        offset =
            hash(
                PrimaryKeys.ofColumn(RowPartitioner.column(insert.rows(), keyField)),
                hashes,
                offset);
      } else if (message.body() instanceof Message.Delete delete) {
        offset = hash(delete.keys(), hashes, offset);
      }
    }
    return new WriteKeyHashes(append.vchannel(), hashes);
  }

  /// Writes the hashes of `keys` to `out` at `offset` and returns the offset after them.
  private static int hash(PrimaryKeys keys, long[] out, int offset) {
    switch (keys) {
      case PrimaryKeys.Longs(long[] values) ->
          System.arraycopy(values, 0, out, offset, values.length);
      case PrimaryKeys.Strings(String[] values) -> {
        for (int i = 0; i < values.length; i++) {
          out[offset + i] = hash(values[i]);
        }
      }
    }
    return offset + keys.size();
  }

  /// Hashes the UTF-8 form, which is what is stored: a key from a filter may differ from it in
  /// unpaired surrogates.
  private static long hash(String key) {
    return HASHER.hashBytesToLong(key.getBytes(StandardCharsets.UTF_8));
  }

  VChannel vchannel() {
    return vchannel;
  }

  int size() {
    return hashes.length;
  }

  boolean overlaps(WriteKeyHashes other) {
    if (other.size() > size()) {
      return other.overlaps(this);
    }
    if (vchannel.equals(other.vchannel)) {
      for (long hash : other.hashes) {
        if (contains(hash)) {
          return true;
        }
      }
    }
    return false;
  }

  boolean containsAll(WriteKeyHashes other) {
    return vchannel.equals(other.vchannel) && Arrays.stream(other.hashes).allMatch(this::contains);
  }

  /// Sorts on first use: most appends are never compared with another.
  private boolean contains(long hash) {
    if (!sorted) {
      Arrays.sort(hashes);
      sorted = true;
    }
    return Arrays.binarySearch(hashes, hash) >= 0;
  }
}
