package io.elanus.role.proxy.search;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.error.DbException;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.FunctionType;
import io.elanus.common.ingest.VectorValues;
import io.elanus.role.proxy.api.SearchRequest;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Objects;

/// Decodes and validates the queries of a search.
final class QueryVectors {
  private QueryVectors() {}

  /// Returns one row per query, in the field's vector type or, for an element-level search, in its
  /// element type. Float32 queries are rounded for FLOAT16 and BFLOAT16 fields.
  ///
  /// @throws DbException PARAMETER_INVALID if the type or dimension does not match the field
  static Column decode(SearchRequest.Queries queries, FieldSchema field) {
    DataType actual = queries.type();
    boolean elementLevel =
        field.type() == DataType.ARRAY_OF_VECTOR && actual != DataType.ARRAY_OF_VECTOR;
    DataType expected = elementLevel ? field.arrayElement() : field.type();
    boolean needsHalfPrecision =
        actual == DataType.FLOAT_VECTOR && VectorValues.isHalfPrecision(expected);
    if (actual != expected && !needsHalfPrecision) {
      throw planError(
          "vector type must be the same, field "
              + field.name()
              + " - type "
              + field.type().wireName()
              + ", search info type "
              + actual.wireName());
    }
    if (actual == DataType.ARRAY_OF_VECTOR) {
      return decodeEmbeddingLists(queries, field);
    }
    int bytes = actual.isVariableWidth() ? 0 : actual.widthBytes(field.dim());
    ColumnBuilder out = new ColumnBuilder(actual, field.dim(), queries.values().size());
    for (byte[] blob : queries.values()) {
      if (!actual.isVariableWidth() && blob.length != bytes) {
        throw planError(
            "vector dimension mismatch, expected vector size(byte) "
                + bytes
                + ", actual "
                + blob.length);
      }
      out.addBytes(blob);
    }
    Column vectors = out.build();
    VectorValues.checkQueries(vectors);
    return needsHalfPrecision ? VectorValues.toHalfPrecision(vectors, expected) : vectors;
  }

  /// Decodes queries that each consist of several concatenated vectors, as the MAX_SIM metrics take
  /// them.
  private static Column decodeEmbeddingLists(SearchRequest.Queries queries, FieldSchema field) {
    DataType expected = field.arrayElement();
    DataType actual = Objects.requireNonNullElse(queries.elementType(), expected);
    boolean needsHalfPrecision =
        actual == DataType.FLOAT_VECTOR && VectorValues.isHalfPrecision(expected);
    if (actual != expected && !needsHalfPrecision) {
      throw planError(
          "vector type must be the same, field "
              + field.name()
              + " - lists of "
              + expected.wireName()
              + ", search info lists of "
              + actual.wireName());
    }
    int width = actual.widthBytes(field.dim());
    ColumnBuilder out =
        new ColumnBuilder(DataType.ARRAY_OF_VECTOR, field.dim(), queries.values().size());
    for (byte[] blob : queries.values()) {
      if (blob.length % width != 0) {
        throw planError(
            "vector dimension mismatch, expected a multiple of "
                + width
                + " bytes, actual "
                + blob.length);
      }
      out.addBytes(blob);
    }
    Column lists = out.build();
    VectorValues.check(lists.elements(actual));
    return needsHalfPrecision ? VectorValues.listsToHalfPrecision(lists, expected) : lists;
  }

  /// Returns the query strings for a field that is the output of `function`. Throws
  /// PARAMETER_INVALID if the queries are vectors.
  static List<String> decodeStrings(SearchRequest.Queries queries, FunctionType function) {
    if (queries.type() != DataType.VARCHAR) {
      throw DbException.invalid(
          "please provide varchar/text for "
              + function.wireName()
              + " Function based search, got "
              + queries.type().wireName());
    }
    return queries.values().stream().map(text -> new String(text, StandardCharsets.UTF_8)).toList();
  }

  private static DbException planError(String message) {
    return DbException.invalid("failed to create query plan: " + message);
  }
}
