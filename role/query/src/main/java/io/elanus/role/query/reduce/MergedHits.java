package io.elanus.role.query.reduce;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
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
