package io.elanus.role.proxy.write;

import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.Invariant;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.common.ingest.KeyHashing;
import io.elanus.common.ingest.RowPartitioner;
import io.elanus.role.proxy.cache.CachedCollection;
import java.util.Arrays;

/// Generates the new primary keys of a partial upsert into a collection with auto ids. Each key
/// hashes to the shard of the key it replaces, so one transaction deletes the old row and inserts
/// the new one.
///
/// Confined to its request.
final class ColocatedKeyGenerator {
  private static final int IDS_PER_STEP = 1 << 10;

  /// With twice the ids that a shard needs and this many more, the chance of too few is below
  /// 10⁻²⁵.
  private static final int SPARE_IDS = 64;

  private final FieldSchema field;
  private final int shardCount;
  private final int[] shardOfRow;

  /// For each shard, the row at which the search for its next row without an id resumes.
  private final int[] nextRowOfShard;

  /// The new id of each row.
  private final long[] ids;

  /// The number of rows that have no id yet.
  private int missing;

  ColocatedKeyGenerator(CachedCollection collection, PrimaryKeys replaced) {
    this.field = collection.primaryKey();
    this.shardCount = collection.meta().vchannels().size();
    this.shardOfRow = KeyHashing.buckets(replaced, shardCount);
    this.nextRowOfShard = new int[shardCount];
    this.ids = new long[replaced.size()];
    this.missing = ids.length;
  }

  /// Returns the size of the range that [#generate] needs. On average, one in `shardCount` ids
  /// hashes to a given shard.
  int idCount() {
    return Math.clamp((2L * ids.length + SPARE_IDS) * shardCount, 1, Integer.MAX_VALUE);
  }

  /// Returns the new keys, in the order of the replaced ones. They depend only on the range that
  /// starts at `first`, so a retry can reproduce them.
  PrimaryKeys generate(long first) {
    for (long done = 0; missing > 0; done += IDS_PER_STEP) {
      Invariant.check(done < idCount(), "too few of the ids from %s hash to a shard", first);
      assign(first + done, (int) Math.min(IDS_PER_STEP, idCount() - done));
    }
    return field.type() == DataType.INT64
        ? PrimaryKeys.of(ids)
        : PrimaryKeys.of(Arrays.stream(ids).mapToObj(Long::toString).toArray(String[]::new));
  }

  /// Gives each id of the range to the next row of its shard that has none. Surplus ids are
  /// discarded.
  private void assign(long first, int count) {
    int[] shards =
        KeyHashing.buckets(
            PrimaryKeys.ofColumn(RowPartitioner.autoIdColumn(field, first, count)), shardCount);
    for (int i = 0; i < count; i++) {
      int row = nextRowOfShard[shards[i]];
      while (row < ids.length && shardOfRow[row] != shards[i]) {
        row++;
      }
      if (row < ids.length) {
        ids[row++] = first + i;
        missing--;
      }
      nextRowOfShard[shards[i]] = row;
    }
  }
}
