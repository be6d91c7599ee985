package io.elanus.role.proxy.task;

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

/// Query vectors as searches carry them.
///
/// Thread-safe: stateless.
final class QueryVectors {
  private QueryVectors() {}

  /// The queries as a column of the field's type, or for single elements of a field of lists of the
  /// elements' type, one a row; error 1100 when one is not a vector of the field. Fields of FLOAT16
  /// and BFLOAT16 numbers take float32 vectors too.
  static Column read(SearchRequest.Queries queries, FieldSchema field) {
    DataType given = queries.type();
    boolean isOfElements =
        field.type() == DataType.ARRAY_OF_VECTOR && given != DataType.ARRAY_OF_VECTOR;
    DataType wanted = isOfElements ? field.arrayElement() : field.type();
    boolean isRounded = given == DataType.FLOAT_VECTOR && VectorValues.isHalfPrecision(wanted);
    if (given != wanted && !isRounded) {
      throw planFault(
          "vector type must be the same, field "
              + field.name()
              + " - type "
              + field.type().wireName()
              + ", search info type "
              + given.wireName());
    }
    if (given == DataType.ARRAY_OF_VECTOR) {
      return lists(queries, field);
    }
    int bytes = given.isVariableWidth() ? 0 : given.widthBytes(field.dim());
    ColumnBuilder out = new ColumnBuilder(given, field.dim(), queries.values().size());
    for (byte[] blob : queries.values()) {
      if (!given.isVariableWidth() && blob.length != bytes) {
        throw planFault(
            "vector dimension mismatch, expected vector size(byte) "
                + bytes
                + ", actual "
                + blob.length);
      }
      out.addBytes(blob);
    }
    Column vectors = out.build();
    VectorValues.check(vectors);
    return isRounded ? VectorValues.toHalfPrecision(vectors, wanted) : vectors;
  }

  private static Column lists(SearchRequest.Queries queries, FieldSchema field) {
    DataType wanted = field.arrayElement();
    DataType given = Objects.requireNonNullElse(queries.listed(), wanted);
    boolean isRounded = given == DataType.FLOAT_VECTOR && VectorValues.isHalfPrecision(wanted);
    if (given != wanted && !isRounded) {
      throw planFault(
          "vector type must be the same, field "
              + field.name()
              + " - lists of "
              + wanted.wireName()
              + ", search info lists of "
              + given.wireName());
    }
    int width = given.widthBytes(field.dim());
    ColumnBuilder out =
        new ColumnBuilder(DataType.ARRAY_OF_VECTOR, field.dim(), queries.values().size());
    for (byte[] blob : queries.values()) {
      if (blob.length % width != 0) {
        throw planFault(
            "vector dimension mismatch, expected a multiple of "
                + width
                + " bytes, actual "
                + blob.length);
      }
      out.addBytes(blob);
    }
    Column lists = out.build();
    VectorValues.check(lists.elements(given));
    return isRounded ? VectorValues.listsToHalfPrecision(lists, wanted) : lists;
  }

  /// The queries of a search by what a function of this type makes of texts; error 1100 for
  /// vectors.
  static List<String> texts(SearchRequest.Queries queries, FunctionType function) {
    if (queries.type() != DataType.VARCHAR) {
      throw DbException.invalid(
          "please provide varchar/text for "
              + function.wireName()
              + " Function based search, got "
              + queries.type().wireName());
    }
    return queries.values().stream().map(text -> new String(text, StandardCharsets.UTF_8)).toList();
  }

  private static DbException planFault(String message) {
    return DbException.invalid("failed to create query plan: " + message);
  }
}
