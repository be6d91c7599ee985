package io.elanus.engine.segment;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.column.DefaultColumns;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.expr.eval.GroupKey;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.sparse.TermStatistics;
import io.elanus.engine.segment.format.HashedKeys;
import io.elanus.engine.segment.memory.TermDictionaries;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.IntUnaryOperator;
import org.jspecify.annotations.Nullable;

/// The read interface of growing and sealed segments. Rows are numbered from 0 and never move, so a
/// row number stays valid across calls.
///
/// A segment is reference-counted: call [#retain] before using it and [#release] afterwards.
///
/// Thread-safe.
public interface Segment {
  /// Returns the number of rows, including deleted and expired ones.
  int rows();

  /// Adds a reference, or returns false if the segment has already been freed.
  boolean retain();

  /// Drops a reference. The last release frees the segment's memory.
  void release();

  /// Returns the memory that the segment uses, including mapped files.
  long memoryBytes();

  /// Makes the function outputs of a newer schema readable. Outputs that the segment predates are
  /// computed on first use.
  void updateSchema(CollectionSchema schema);

  /// Returns false if the segment's statistics prove that no row matches `filter`. Reads no column
  /// values.
  default boolean mayMatch(@Nullable SegmentFilter filter) {
    return true;
  }

  /// Returns the rows that are visible at `point` and match `filter`. A null filter matches all.
  Selection select(ReadPoint point, @Nullable SegmentFilter filter);

  /// Describes how a filter is evaluated: `keys` for a primary key lookup, `scan` for a scan, and
  /// otherwise the use of indexes.
  String describePlan(SegmentFilter filter);

  /// Selects at `readTs` without a TTL.
  default Selection select(HybridTs readTs, @Nullable SegmentFilter filter) {
    return select(ReadPoint.at(readTs), filter);
  }

  /// Searches the selected rows for the queries `[fromQuery, toQuery)` of `spec`. Equal scores are
  /// ordered by primary key, and an exact search keeps the smallest keys among ties at the limit.
  ///
  /// @param selection a result of [#select] on this segment
  /// @param outs `outs[q]` receives the hits of query `q`; this method resets and finishes it.
  ///   Resolve the hits with [#hitMapping].
  /// @throws io.elanus.base.error.DbException PARAMETER_INVALID if the queries do not match the
  ///   field, or an error of [SearchSpec#paramsFor]
  void search(SearchSpec spec, Selection selection, int fromQuery, int toQuery, TopK[] outs);

  /// Returns the mapping from the hit ids of this search to rows and list elements.
  HitIdMapping hitMapping(SearchSpec spec);

  /// Returns the cached mapping from rows to their groups under `key`.
  GroupOrdinals groupOrdinals(GroupKey key);

  /// Adds the selected rows of a sparse field to the BM25 statistics in `out`.
  void collectTermStatistics(FieldId field, Selection selection, TermStatistics out);

  /// Returns the terms of the text fields, which indexes have only as hashes.
  TermDictionaries termDictionaries();

  /// Returns the selected rows in primary key order, with only the newest row of each key.
  ///
  /// @param limit the maximum number of rows, or -1 for all
  int[] firstByKey(Selection selection, long limit);

  /// Returns, in any order, all selected rows of the lowest keys from `from` on. These are at least
  /// `count` rows, unless there are no more.
  ///
  /// @param from one key, or null to start with the first
  int[] nextByKey(Selection selection, @Nullable PrimaryKeys from, int count);

  /// Returns whether there are scalar indexes that may serve `filter`.
  boolean hasIndexesFor(SegmentFilter filter);

  /// Returns the primary key of each of `rows`.
  PrimaryKeys keysAt(int[] rows);

  /// Returns the rows of `selection` that have one of `keys`, which must be distinct.
  int[] rowsOf(HashedKeys keys, Selection selection);

  /// Returns all values of a field in consecutive columns, which stay valid like a [#reader].
  List<Column> chunks(FieldSchema field);

  /// Returns the insert timestamp of a row as a [HybridTs] value.
  long rowTsAt(int row);

  /// Returns a reader for use by one thread. A field that the segment predates reads as its default
  /// or null.
  FieldReader reader(FieldSchema field);

  /// Deletes every row of primary key `i` that was inserted strictly before the delete timestamp
  /// `ticks[i]`. Idempotent.
  default void applyDeletes(PrimaryKeys keys, long[] ticks) {
    applyDeletes(new HashedKeys(keys), ticks);
  }

  /// Applies deletes that several segments receive, whose keys are hashed only once.
  void applyDeletes(HashedKeys keys, long[] ticks);

  /// Returns whether deleting `keys` may change more than `limit` rows, because inserts can repeat
  /// a key. It takes time for at most that many. Only the thread that applies deletes may call
  /// this.
  boolean mayDeleteMoreThan(int limit, HashedKeys keys);

  /// Provides random access to the values of one field.
  interface FieldReader {
    /// Appends the value of `row` to `to`.
    void copy(int row, ColumnBuilder to);

    /// Returns the bytes that [#copy] adds to a column's data.
    int dataBytes(int row);

    /// Starts reading the values of `rows` from the disk, in parallel and without waiting.
    default void prefetch(int[] rows) {}

    /// Returns a reader that yields the field's default value, or null, for every row.
    static FieldReader ofDefault(FieldSchema field) {
      return of(DefaultColumns.column(field, 1), _ -> 0);
    }

    /// Returns a reader of the rows of `column`.
    static FieldReader of(Column column) {
      return new FieldReader() {
        @Override
        public void copy(int row, ColumnBuilder to) {
          to.addFrom(column, row);
        }

        @Override
        public int dataBytes(int row) {
          return column.dataBytesAt(row);
        }

        @Override
        public void prefetch(int[] rows) {
          column.prefetch(rows, rows.length);
        }
      };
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

  /// Copies `fields` of `rows` to the heap, in the order of `rows`.
  default ColumnBatch fetch(int[] rows, List<FieldSchema> fields) {
    Map<FieldId, Column> columns = new TreeMap<>();
    for (FieldSchema field : fields) {
      ColumnBuilder builder = new ColumnBuilder(field.type(), field.dim(), rows.length);
      FieldReader reader = reader(field);
      reader.prefetch(rows);
      for (int row : rows) {
        reader.copy(row, builder);
      }
      columns.put(field.id(), builder.build());
    }
    return new ColumnBatch(rows.length, columns);
  }

  /// Returns the version of the schema whose function outputs all rows have stored.
  int schemaVersion();
}
