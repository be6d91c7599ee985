package io.elanus.engine.segment;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.expr.eval.GroupKey;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.sparse.TermStatistics;
import io.elanus.engine.segment.memory.DefaultColumns;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.IntUnaryOperator;
import org.jspecify.annotations.Nullable;

/// What reads ask of a segment. Rows are numbered from 0 and never change, so row numbers that one
/// call answers hold for later calls.
///
/// A segment's memory is freed when nobody holds it: [#retain] before use, [#release] after.
///
/// Thread-safe.
public interface Segment {
  /// Rows held, visible or not.
  int rows();

  /// Holds the memory; false when it is freed already.
  boolean retain();

  /// Lets go of the memory; whoever is last frees it.
  void release();

  /// Bytes held, mapped files included.
  long memoryBytes();

  /// From now on a field that a function of `schema` fills can be read too when the rows are older
  /// than it.
  void updateSchema(CollectionSchema schema);

  /// False when what is known of the segment's values says that no row passes `filter`; tells
  /// without reading columns.
  default boolean mayMatch(@Nullable SegmentFilter filter) {
    return true;
  }

  /// The rows visible at a point that pass `filter`; null = no filter.
  Selection select(ReadPoint point, @Nullable SegmentFilter filter);

  /// The same without expiry.
  default Selection select(HybridTs readTs, @Nullable SegmentFilter filter) {
    return select(ReadPoint.at(readTs), filter);
  }

  /// The best rows of `selection` for the queries `fromQuery .. toQuery` of `spec`, query `q` into
  /// `outs[q]`, each reset before and finished after. Equal scores are in the order of the keys; of
  /// the rows that tie at the limit, an exact search takes those with the smallest keys.
  void search(SearchSpec spec, Selection selection, int fromQuery, int toQuery, TopK[] outs);

  /// What the hits of this search stand for.
  HitIdMapping hitMapping(SearchSpec spec);

  /// Returns the cached mapping from rows to their groups under `key`.
  GroupOrdinals groupOrdinals(GroupKey key);

  /// Adds the selected rows of a sparse field to the statistics of BM25.
  void collectTermStatistics(FieldId field, Selection selection, TermStatistics out);

  /// The selected rows in the order of their primary keys, at most `limit` (-1 = all). Of rows with
  /// the same key only the newest.
  int[] firstByKey(Selection selection, long limit);

  /// The primary keys of rows.
  PrimaryKeys keysAt(int[] rows);

  /// The timestamp of a row, a [io.elanus.base.time.HybridTs] value.
  long rowTsAt(int row);

  /// Reads a field of single rows; one that these rows don't have reads as its default or null.
  FieldReader reader(FieldSchema field);

  /// Marks every row of the keys that is older than the delete as deleted at `ticks[i]`. Applying a
  /// delete again does nothing.
  void applyDeletes(PrimaryKeys keys, long[] ticks);

  /// Rows with a delete.
  int deletedRows();

  /// The tick at which a row was deleted first, 0 when it was not.
  long deleteTickAt(int row);

  /// Copies a field of one row.
  interface FieldReader {
    void copy(int row, ColumnBuilder to);

    /// Returns the bytes that [#copy] adds to a column's data.
    int dataBytes(int row);

    /// Returns a reader that yields the field's default value, or null, for every row.
    static FieldReader ofDefault(FieldSchema field) {
      return of(DefaultColumns.column(field, 1), _ -> 0);
    }

    /// Returns a reader of the rows of `column`.
    static FieldReader of(Column column) {
      return of(column, row -> row);
    }

    /// Returns a reader whose row `i` is row `index(i)` of `column`.
    static FieldReader of(Column column, IntUnaryOperator index) {
      return new FieldReader() {
        @Override
        public void copy(int row, ColumnBuilder to) {
          to.addFrom(column, index.applyAsInt(row));
        }

        @Override
        public int dataBytes(int row) {
          return column.dataBytesAt(index.applyAsInt(row));
        }
      };
    }
  }

  /// Rows as columns on the heap, in the order asked for.
  default ColumnBatch fetch(int[] rows, List<FieldSchema> fields) {
    Map<FieldId, Column> columns = new TreeMap<>();
    for (FieldSchema field : fields) {
      ColumnBuilder builder = new ColumnBuilder(field.type(), field.dim(), rows.length);
      FieldReader reader = reader(field);
      for (int row : rows) {
        reader.copy(row, builder);
      }
      columns.put(field.id(), builder.build());
    }
    return new ColumnBatch(rows.length, columns);
  }
}
