package io.elanus.common.inference;

import io.elanus.base.error.DbException;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.FunctionSchema;

/// The parameters of a TextEmbedding function, together with the type of its output field.
///
/// Immutable.
final class EmbeddingParams extends ModelParams {
  private final boolean isInt8;
  private final int dim;

  /// Throws PARAMETER_INVALID if the provider is disabled or `dim` differs from the field's
  /// dimension.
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

  /// Returns the `dim` parameter, or 0 if it is not set.
  int dim() {
    return dim;
  }

  /// Returns the prefix for a query or a document, which may be empty.
  String prompt(boolean isQuery) {
    return get(isQuery ? "search_prompt" : "ingestion_prompt", "");
  }

  /// Throws PARAMETER_INVALID if the output field is an INT8_VECTOR.
  void requireFloats() {
    if (isInt8) {
      throw DbException.invalid(
          "embedding model output and field type mismatch, model output is FloatVector, field type"
              + " is Int8Vector");
    }
  }
}
