package io.elanus.role.proxy.write;

import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.common.ingest.KeyHashing;
import io.elanus.common.ingest.RowPartitioner;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.TsoService;
import java.util.Arrays;
import java.util.concurrent.CompletableFuture;

/// Generates the new primary keys of a partial upsert into a collection with auto ids. Each key
/// hashes to the shard of the key it replaces, so one transaction deletes the old row and inserts
/// the new one.
///
/// Confined to its request.
final class ColocatedKeyGenerator {
  private static final int MAX_IDS_PER_CALL = 1 << 16;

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

  /// Returns the new keys, in the order of the replaced ones.
  CompletableFuture<PrimaryKeys> generate(CallContext context, TsoService tso) {
    if (missing == 0) {
      return CompletableFuture.completedFuture(
          field.type() == DataType.INT64
              ? PrimaryKeys.of(ids)
              : PrimaryKeys.of(Arrays.stream(ids).mapToObj(Long::toString).toArray(String[]::new)));
    }
    // On average, one in `shardCount` ids hashes to a given shard.
    int count = (int) Math.min(MAX_IDS_PER_CALL, (long) missing * shardCount);
    return tso.allocId(context, new TsoService.AllocId(count))
        .thenCompose(range -> {
          assign(range.first(), count);
          return generate(context, tso);
        });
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
