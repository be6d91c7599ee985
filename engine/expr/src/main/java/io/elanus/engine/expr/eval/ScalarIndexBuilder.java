package io.elanus.engine.expr.eval;

import io.elanus.base.column.ArrayRows;
import io.elanus.base.column.Column;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.memory.Workspace;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.IndexParamKeys;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.expr.index.NGrams;
import io.elanus.engine.expr.index.ScalarIndex;
import io.elanus.engine.expr.index.ScalarIndex.Kind;
import io.elanus.engine.expr.index.SortableKeys;
import io.elanus.engine.expr.index.SpatialGrid;
import io.elanus.engine.expr.index.ValueIndexBuilder;
import io.elanus.engine.expr.index.ValueIndexBuilder.KeySink;
import io.elanus.engine.expr.index.ValueIndexBuilder.KeySource;
import io.elanus.engine.expr.json.JsonIndexKeys;
import io.elanus.engine.expr.json.JsonPathReader;
import io.elanus.engine.expr.json.JsonScalarExtractor;
import io.elanus.engine.expr.tree.FieldRef;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/// Builds the scalar index of a sealed column. The kind of index follows from the field type and
/// the index parameters.
///
/// Thread-safe.
public final class ScalarIndexBuilder {
  private ScalarIndexBuilder() {}

  /// Builds an index that is valid while `workspace` is open.
  ///
  /// @param params the already validated parameters of CreateIndex
  /// @throws DbException `INDEX_NOT_SUPPORTED` if the type cannot be indexed or there are too many
  ///   keys
  public static ScalarIndex build(
      FieldSchema field, Column column, Map<String, String> params, Workspace workspace) {
    int rows = column.rows();
    boolean isJson = field.type() == DataType.JSON;
    List<String> path =
        isJson
            ? JsonPathReader.parsePointer(params.getOrDefault(IndexParamKeys.JSON_PATH, ""))
            : List.of();
    if (IndexParamKeys.indexType(params).equalsIgnoreCase("NGRAM")) {
      int gramLength =
          NGrams.gramLength(intParam(params, "min_gram"), intParam(params, "max_gram"));
      KeySource grams =
          sink ->
              emitStrings(
                  column,
                  path,
                  isJson,
                  (row, text, from, to) -> NGrams.add(row, text, from, to, gramLength, sink));
      return new ScalarIndex(
          Kind.GRAMS, path, gramLength, List.of(), ValueIndexBuilder.build(rows, grams, workspace));
    }
    return isJson
        ? ofJson(
            column,
            path,
            typesOf(params.getOrDefault(IndexParamKeys.JSON_CAST_TYPE, ""))
                | (params.containsKey(IndexParamKeys.JSON_CAST_FUNCTION)
                    ? JsonIndexKeys.CAST_TEXT
                    : 0),
            workspace)
        : ofValues(field, column, workspace);
  }

  /// Builds an index of the values of a field, or of the scalars and array elements at a JSON path.
  public static ScalarIndex build(FieldRef field, Column column, Workspace workspace) {
    return field.isJson()
        ? ofJson(column, field.path(), JsonIndexKeys.ALL_AT_PATH, workspace)
        : ofValues(field.field(), column, workspace);
  }

  private static ScalarIndex ofJson(
      Column column, List<String> path, int types, Workspace workspace) {
    KeySource keys =
        sink -> {
          JsonIndexKeys json = new JsonIndexKeys(types, sink);
          forEachValue(
              column,
              (row, text) -> {
                workspace.checkCancelled();
                json.add(row, text, path);
              });
        };
    return new ScalarIndex(
        Kind.JSON, path, types, List.of(), ValueIndexBuilder.build(column.rows(), keys, workspace));
  }

  private static ScalarIndex ofValues(FieldSchema field, Column column, Workspace workspace) {
    int rows = column.rows();
    return switch (field.type()) {
      case GEOMETRY -> SpatialGrid.buildIndex(column, workspace);
      case ARRAY -> {
        KeySource elements = sink -> emitElements(field.arrayElement(), column, sink);
        // A detail of 1 marks the keys as array elements, of which a row can have several.
        yield new ScalarIndex(
            Kind.VALUES,
            List.of(),
            /* detail= */ 1,
            List.of(),
            ValueIndexBuilder.build(rows, elements, workspace));
      }
      default ->
          ScalarIndex.ofValues(
              ValueIndexBuilder.build(rows, sink -> emitValues(column, sink), workspace));
    };
  }

  private static int intParam(Map<String, String> params, String name) {
    return Integer.parseInt(params.getOrDefault(name, "1"));
  }

  /// Maps `json_cast_type` to the type flags of [JsonIndexKeys]. Multiplying by `ELEMENT` shifts a
  /// flag to its array variant.
  private static int typesOf(String cast) {
    return switch (cast.strip().toUpperCase(Locale.ROOT)) {
      case "BOOL" -> JsonIndexKeys.BOOL;
      case "DOUBLE" -> JsonIndexKeys.NUMBER;
      case "VARCHAR" -> JsonIndexKeys.TEXT;
      case "ARRAY_BOOL" -> JsonIndexKeys.ELEMENT * JsonIndexKeys.BOOL;
      case "ARRAY_DOUBLE" -> JsonIndexKeys.ELEMENT * JsonIndexKeys.NUMBER;
      case "ARRAY_VARCHAR" -> JsonIndexKeys.ELEMENT * JsonIndexKeys.TEXT;
      default -> JsonIndexKeys.ALL;
    };
  }

  private interface RowBytes {
    void accept(int row, byte[] bytes);
  }

  private static void forEachValue(Column column, RowBytes to) {
    for (int row = 0; row < column.rows(); row++) {
      if (!column.isNull(row)) {
        WorkScope.reserve(column.lengthBytesAt(row));
        to.accept(row, column.bytesAt(row));
        WorkScope.release(column.lengthBytesAt(row));
      }
    }
  }

  private static void emitStrings(Column column, List<String> path, boolean isJson, KeySink to) {
    forEachValue(
        column,
        (row, bytes) -> {
          byte[] text = isJson ? JsonScalarExtractor.stringAt(bytes, path) : bytes;
          if (text != null) {
            to.add(row, text, 0, text.length);
          }
        });
  }

  private static void emitElements(DataType element, Column column, KeySink sink) {
    byte[] key = new byte[Long.BYTES];
    forEachValue(
        column,
        (row, bytes) -> {
          int length = ArrayRows.length(element, bytes, 0, bytes.length);
          for (int i = 0; i < length; i++) {
            if (element == DataType.VARCHAR) {
              sink.add(
                  row,
                  bytes,
                  ArrayRows.stringOffset(bytes, 0, i),
                  ArrayRows.stringOffset(bytes, 0, i + 1));
            } else if (element.isFloating()) {
              addReal(row, ArrayRows.realAt(element, bytes, 0, i), key, sink);
            } else {
              addInteger(row, ArrayRows.integerAt(element, bytes, 0, i), key, sink);
            }
          }
        });
  }

  private static void emitValues(Column column, KeySink sink) {
    DataType type = column.type();
    if (type.isVariableWidth() && type.isOrderable()) {
      forEachValue(column, (row, text) -> sink.add(row, text, 0, text.length));
      return;
    }
    boolean isIntegral = type == DataType.BOOL || type.isIntegerBacked();
    if (!isIntegral && !type.isFloating()) {
      throw DbException.withMessageSuffix(
          ErrorCode.INDEX_NOT_SUPPORTED, "scalar index over " + type.wireName());
    }
    byte[] key = new byte[Long.BYTES];
    for (int row = 0; row < column.rows(); row++) {
      if (column.isNull(row)) {
        continue;
      }
      switch (type) {
        case BOOL -> addInteger(row, column.boolAt(row) ? 1 : 0, key, sink);
        case FLOAT -> addReal(row, column.floatAt(row), key, sink);
        case DOUBLE -> addReal(row, column.doubleAt(row), key, sink);
        default -> addInteger(row, column.integerAt(row), key, sink);
      }
    }
  }

  private static void addInteger(int row, long value, byte[] key, KeySink sink) {
    SortableKeys.putLong(value, key, 0);
    sink.add(row, key, 0, key.length);
  }

  private static void addReal(int row, double value, byte[] key, KeySink sink) {
    if (!Double.isNaN(value)) {
      addInteger(row, SortableKeys.sortable(value), key, sink);
    }
  }
}
