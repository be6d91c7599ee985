package io.elanus.engine.text.function;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.FunctionSchema;
import io.elanus.base.schema.FunctionType;
import java.util.List;
import java.util.Objects;

/// A schema function that converts strings to vectors, for both stored rows and queries.
///
/// Immutable.
public abstract sealed class TextFunction permits Bm25Function, MinHashFunction {
  private final FunctionType type;
  private final FieldSchema input;
  private final FieldSchema output;

  /// Creates the function from a validated schema.
  TextFunction(FunctionSchema function, CollectionSchema schema) {
    this.type = function.type();
    this.input = Objects.requireNonNull(schema.field(function.inputs().getFirst()));
    this.output = Objects.requireNonNull(schema.field(function.outputs().getFirst()));
  }

  public FunctionType type() {
    return type;
  }

  /// Returns the string input field.
  public FieldSchema input() {
    return input;
  }

  public FieldSchema output() {
    return output;
  }

  /// Returns the fields that [#apply] reads.
  public List<FieldSchema> inputs() {
    return List.of(input);
  }

  /// Computes the output column for the rows `[from, to)`. A null input is treated as an empty
  /// string.
  ///
  /// @param rows a batch that contains all of [#inputs]
  /// @param isStored whether the rows were accepted before the function existed; see
  ///   [io.elanus.engine.text.analyzer.Analyzer#tokenizeStored]
  public abstract Column apply(ColumnBatch rows, int from, int to, boolean isStored);

  /// Returns one vector per query string.
  ///
  /// @param analyzerName selects the analyzer of a multi-analyzer field; an unknown name selects
  ///   the default
  public abstract Column encodeQueries(List<String> texts, String analyzerName);
}
