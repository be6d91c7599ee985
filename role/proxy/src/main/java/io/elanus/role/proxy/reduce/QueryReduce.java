package io.elanus.role.proxy.reduce;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.work.WorkScope;
import io.elanus.wire.service.ReadResponse;
import java.util.ArrayList;
import java.util.List;

/// Merges the query responses of shards by primary key and removes duplicate keys (rule R-12).
public final class QueryReduce {
  private QueryReduce() {}

  /// Merges the responses, each of which must be in ascending key order.
  ///
  /// @param limit the maximum number of rows after `offset`, or -1 for all
  /// @return the rows in ascending key order, with a single count and no scores
  public static RankedRows merge(List<ReadResponse.Rows> shards, long offset, long limit) {
    long maxRows = limit < 0 ? Long.MAX_VALUE : limit;
    int[] cursors = new int[shards.size()];
    int total = 0;
    for (ReadResponse.Rows rows : shards) {
      total += rows.keys().size();
    }
    RowReferences references = new RowReferences((int) Math.min(total, maxRows));
    long skipped = 0;
    // The position of the previous distinct key; -1 before the first. Duplicates are adjacent.
    int lastShard = -1;
    int lastRow = -1;
    Cancellation cancellation = WorkScope.cancellation();
    while (references.size() < maxRows) {
      cancellation.check();
      int best = smallest(shards, cursors);
      if (best < 0) {
        break;
      }
      int row = cursors[best]++;
      boolean seen =
          lastShard >= 0
              && PrimaryKeys.compare(
                      shards.get(lastShard).keys(), lastRow, shards.get(best).keys(), row)
                  == 0;
      if (seen) {
        continue;
      }
      lastShard = best;
      lastRow = row;
      if (skipped < offset) {
        skipped++;
      } else {
        references.add(best, row);
      }
    }
    List<PrimaryKeys> keys = new ArrayList<>();
    List<ColumnBatch> fields = new ArrayList<>();
    List<ReadResponse.Cost> origins = new ArrayList<>();
    for (ReadResponse.Rows rows : shards) {
      keys.add(rows.keys());
      fields.add(rows.fields());
      origins.add(rows.cost());
    }
    return new RankedRows(
        new int[] {references.size()},
        references.keys(keys),
        new float[0],
        new RankedRows.Source(references, fields, origins));
  }

  /// Returns the shard whose next key, at row `cursors[shard]`, is the smallest, or -1 if all are
  /// exhausted.
  private static int smallest(List<ReadResponse.Rows> shards, int[] cursors) {
    int best = -1;
    for (int shard = 0; shard < cursors.length; shard++) {
      PrimaryKeys keys = shards.get(shard).keys();
      if (cursors[shard] < keys.size()
          && (best < 0
              || PrimaryKeys.compare(keys, cursors[shard], shards.get(best).keys(), cursors[best])
                  < 0)) {
        best = shard;
      }
    }
    return best;
  }
}
