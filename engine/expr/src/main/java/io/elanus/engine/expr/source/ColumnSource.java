package io.elanus.engine.expr.source;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.FieldSchema;
import io.elanus.engine.expr.index.ScalarIndex;
import io.elanus.engine.expr.json.ShreddedJson;
import io.elanus.engine.text.fuzzy.TermDictionary;
import io.elanus.engine.text.terms.TermIndex;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// The columns and indexes that a filter is evaluated on, typically those of one segment.
public interface ColumnSource {
  /// Returns the number of rows, including deleted ones.
  int rows();

  /// Returns the column of a field, which has at least [#rows] rows.
  ///
  /// @return null if the field was added after the rows were written. Every row then reads as the
  ///   field's default value, or as null if it has none.
  @Nullable Column column(FieldId id);

  /// Returns the text match index of a string field, or null if values must be analyzed on each
  /// read.
  default @Nullable TermIndex terms(FieldId id) {
    return null;
  }

  /// Returns a dictionary with all terms of a string field, or null if values must be analyzed on
  /// each read.
  default @Nullable TermDictionary dictionary(FieldSchema field) {
    return null;
  }

  /// Returns shredded JSON that starts at or before `row` and has the values at `path`, or null if
  /// the documents must be parsed.
  ///
  /// @param wantedRows how many rows of the chunk at `row` the caller would parse otherwise
  default @Nullable ShreddedJson shredded(FieldId id, List<String> path, int row, int wantedRows) {
    return null;
  }

  /// Returns the scalar indexes of a field. Each covers all rows of this source.
  default List<ScalarIndex> indexes(FieldId id) {
    return List.of();
  }

  /// Returns a view of `batch` without indexes.
  static ColumnSource of(ColumnBatch batch) {
    return new ColumnSource() {
      @Override
      public int rows() {
        return batch.rows();
      }

      @Override
      public @Nullable Column column(FieldId id) {
        return batch.column(id);
      }
    };
  }
}
