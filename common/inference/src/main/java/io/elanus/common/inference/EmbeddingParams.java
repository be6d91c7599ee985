package io.elanus.common.inference;

import io.elanus.base.error.DbException;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.FunctionSchema;

/// What a function says of the model that embeds its texts, and of the field that it fills.
///
/// Immutable.
final class EmbeddingParams extends ModelParams {
  private final boolean isInt8;
  private final int dim;

  /// Error 1100 when the provider is disabled, or for another dimension than the field's.
  EmbeddingParams(FunctionSchema function, FieldSchema output, ModelConfig config) {
    super(function.params(), config, config.embedding());
    this.isInt8 = output.type() == DataType.INT8_VECTOR;
    this.dim = (int) getLong("dim", 0);
    if (dim != 0 && dim != output.dim()) {
      throw DbException.invalid(
          "function output field:[%s]'s dimension [%d] does not match the dimension [%d] provided in Function params"
              .formatted(output.name(), output.dim(), dim));
    }
    if (!isEnabled()) {
      throw DbException.invalid("text embedding model provider [" + provider() + "] is disabled");
    }
  }

  boolean isInt8() {
    return isInt8;
  }

  /// The dimension that the function names, 0 for none.
  int dim() {
    return dim;
  }

  /// Put before a text by models that tell queries from what is stored; may be empty.
  String prompt(boolean isQuery) {
    return get(isQuery ? "search_prompt" : "ingestion_prompt", "");
  }

  /// Error 1100 when the field takes no floats.
  void requireFloats() {
    if (isInt8) {
      throw DbException.invalid(
          "embedding model output and field type mismatch, model output is FloatVector, field type"
              + " is Int8Vector");
    }
  }
}
