package io.elanus.engine.text.function;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.FunctionSchema;
import io.elanus.base.schema.FunctionType;
import java.util.List;
import java.util.Objects;

/// Computes a vector field of a field of texts, for rows as for queries.
///
/// Immutable.
public abstract sealed class TextFunction permits Bm25Function, MinHashFunction {
  private final FunctionType type;
  private final FieldSchema input;
  private final FieldSchema output;

  /// A checked function of a schema.
  TextFunction(FunctionSchema function, CollectionSchema schema) {
    this.type = function.type();
    this.input = Objects.requireNonNull(schema.field(function.inputs().getFirst()));
    this.output = Objects.requireNonNull(schema.field(function.outputs().getFirst()));
  }

  public FunctionType type() {
    return type;
  }

  /// The field of texts.
  public FieldSchema input() {
    return input;
  }

  public FieldSchema output() {
    return output;
  }

  /// The fields that [#apply] reads.
  public List<FieldSchema> inputs() {
    return List.of(input);
  }

  /// The output for rows `from` to `to` of those that have all inputs; null counts as an empty
  /// text.
  public abstract Column apply(ColumnBatch rows, int from, int to);

  /// The vectors of queries, a row each; `analyzerName` chooses one of several analyzers.
  public abstract Column encodeQueries(List<String> texts, String analyzerName);
}
