package io.elanus.role.proxy.reduce;

import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.merge.RowMerge;
import io.elanus.base.merge.RowPartitions;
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
    int total = 0;
    List<PrimaryKeys> keys = new ArrayList<>();
    List<ColumnBatch> fields = new ArrayList<>();
    List<ReadResponse.Cost> origins = new ArrayList<>();
    for (ReadResponse.Rows rows : shards) {
      keys.add(rows.keys());
      fields.add(rows.fields());
      origins.add(rows.cost());
      total += rows.keys().size();
    }
    RowReferences references = new RowReferences((int) Math.min(total, maxRows));
    RowMerge merge = new RowMerge(keys, /* rowTs= */ List.of(), RowPartitions.NONE);
    for (long rank = 0; references.size() < maxRows && merge.next(); rank++) {
      if (rank >= offset) {
        references.add(merge.source(), merge.position());
      }
    }
    return new RankedRows(
        new int[] {references.size()},
        references.keys(keys),
        new float[0],
        new RankedRows.Source(references, fields, origins));
  }
}
