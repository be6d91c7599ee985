package io.elanus.role.query.reduce;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.id.FieldId;
import io.elanus.base.merge.HitMerge;
import io.elanus.base.merge.HitSource;
import io.elanus.base.merge.RowPartitions;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.work.WorkScope;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/// The merged hits of all queries, concatenated in query order. Hit `i` is row `rows[i]` of source
/// `sources[i]`.
///
/// A *source* is an index into the list of [HitSource]s that was passed to [HitMerge]: one per
/// local segment or remote node.
///
/// Immutable. The arrays must not be modified.
///
/// @param counts the number of hits per query
/// @param elements the struct array index of each hit, or -1 for row-level hits
/// @param rowTs the insert timestamp of each hit
public record MergedHits(
    int[] counts,
    PrimaryKeys keys,
    float[] scores,
    int[] sources,
    int[] rows,
    int[] elements,
    long[] rowTs) {
  /// The size of a merged hit, without the characters of a string key.
  public static final int HIT_BYTES = 32;

  /// Returns, for each of `nq` queries, the best hits of the best `k` groups in score order.
  ///
  /// @param groupSize the maximum hits per group, or 0 for an ungrouped top-k merge
  /// @param stringKeys whether the primary keys are VARCHAR rather than INT64
  public static MergedHits merge(
      List<? extends HitSource> inputs,
      RowPartitions partitions,
      int nq,
      int k,
      int groupSize,
      boolean largerIsBetter,
      boolean stringKeys) {
    long maxHits = HitMerge.maxHits(inputs, nq, (long) k * Math.max(1, groupSize));
    WorkScope.reserve(HIT_BYTES * maxHits);
    int capacity = Math.toIntExact(maxHits);
    MergedHits out =
        new MergedHits(
            new int[nq],
            KeyArrays.allocate(capacity, stringKeys),
            new float[capacity],
            new int[capacity],
            new int[capacity],
            new int[capacity],
            new long[capacity]);
    HitMerge merge = new HitMerge(inputs, partitions, largerIsBetter, out.sources, out.rows);
    int size = 0;
    for (int query = 0; query < nq; query++) {
      int from = size;
      try (var _ = WorkScope.temporary()) {
        // The sources read one long or reference per key.
        WorkScope.reserve(8 * HitMerge.available(inputs, query));
        size = merge.merge(query, k, groupSize, from);
        out.fill(inputs, merge, query, from, size);
      }
      if (stringKeys) {
        // These outlive the query's temporary scope.
        WorkScope.reserve(KeyArrays.slice(out.keys, from, size).heapBytes());
      }
    }
    return size == capacity ? out : out.truncate(size);
  }

  /// Completes the hits of a query, for which `merge` has written positions to `rows`.
  private void fill(List<? extends HitSource> inputs, HitMerge merge, int query, int from, int to) {
    counts[query] = to - from;
    for (int i = from; i < to; i++) {
      HitSource input = inputs.get(sources[i]);
      int position = rows[i];
      KeyArrays.copy(merge.keysOf(sources[i]), position, keys, i);
      scores[i] = input.scoreAt(query, position);
      rows[i] = input.rowAt(query, position);
      elements[i] = input.elementAt(query, position);
      rowTs[i] = input.rowTsAt(query, position);
    }
  }

  private MergedHits truncate(int size) {
    WorkScope.reserve((long) HIT_BYTES * size);
    return new MergedHits(
        counts,
        KeyArrays.slice(keys, 0, size),
        Arrays.copyOf(scores, size),
        Arrays.copyOf(sources, size),
        Arrays.copyOf(rows, size),
        Arrays.copyOf(elements, size),
        Arrays.copyOf(rowTs, size));
  }

  public int size() {
    return rows.length;
  }

  /// Returns `columns`, with a [CollectionSchema#ELEMENT] column added for element-level hits.
  public ColumnBatch withElements(ColumnBatch columns) {
    if (elements.length == 0 || elements[0] < 0) {
      return columns;
    }
    ColumnBuilder out = new ColumnBuilder(DataType.INT32, 0, elements.length);
    for (int element : elements) {
      out.addInteger(element);
    }
    Map<FieldId, Column> all = new TreeMap<>(columns.columns());
    all.put(CollectionSchema.ELEMENT.id(), out.build());
    return new ColumnBatch(elements.length, all);
  }
}
