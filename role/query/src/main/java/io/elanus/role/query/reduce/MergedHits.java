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

/// The best hits of all queries one after another; hit `i` is row `rows[i]` of source `sources[i]`,
/// or its element `elements[i]` unless that is -1.
///
/// Immutable; arrays may not be written.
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

  /// `columns` with [io.elanus.base.schema.CollectionSchema#ELEMENT] when the hits are elements.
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
