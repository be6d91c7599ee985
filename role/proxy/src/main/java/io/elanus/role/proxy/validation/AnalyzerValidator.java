package io.elanus.role.proxy.validation;

import io.elanus.base.error.DbException;
import io.elanus.base.schema.FieldSchema;
import io.elanus.engine.text.analyzer.FieldAnalyzer;

/// Validates the analyzer of a string field with `enable_match`. As in Milvus, analyzer parameters
/// that are never used are not validated.
final class AnalyzerValidator {
  private AnalyzerValidator() {}

  static void check(FieldSchema field) {
    if (!field.type().isString() || !FieldAnalyzer.isMatchEnabled(field)) {
      return;
    }
    if (!FieldAnalyzer.isEnabled(field)) {
      throw DbException.invalid(
          "field "
              + field.name()
              + " which has enable_match or is input of BM25 function must also enable_analyzer");
    }
    if (field.typeParams().containsKey(FieldAnalyzer.MULTI_PARAMS)) {
      throw DbException.invalid(
          "multi analyzer now only support for bm25, but now field "
              + field.name()
              + " enable match");
    }
    FieldAnalyzer.of(field); // Throws if the parameters are invalid.
  }
}
