package io.elanus.engine.expr.source;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.id.FieldId;
import io.elanus.engine.expr.index.ScalarIndex;
import io.elanus.engine.text.terms.TermIndex;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// The rows a predicate runs over.
public interface ColumnSource {
  int rows();

  /// The column of a field, at least [#rows] long; null when the rows are older than the field,
  /// which then holds its default value, or null without one, in every row.
  @Nullable Column column(FieldId id);

  /// What is known of the terms of a VARCHAR field and kept for later reads; null when nothing is
  /// kept.
  default @Nullable TermIndex terms(FieldId id) {
    return null;
  }

  /// The indexes of a field over these rows.
  default List<ScalarIndex> indexes(FieldId id) {
    return List.of();
  }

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
