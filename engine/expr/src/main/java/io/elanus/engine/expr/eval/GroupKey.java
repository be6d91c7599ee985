package io.elanus.engine.expr.eval;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.expr.json.JsonScalarExtractor;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// The key of a grouping search: one or more scalar fields, or a path in a JSON field.
///
/// @param path the path within a JSON field; empty for the field itself
/// @param jsonType the required type of the JSON value, or null to group by canonical JSON text
/// @param strict whether a missing or mistyped JSON value is an error; otherwise it counts as null
/// @param others the remaining scalar fields of a composite key
public record GroupKey(
    FieldSchema field,
    List<String> path,
    @Nullable DataType jsonType,
    boolean strict,
    List<FieldSchema> others) {
  /// The group of rows whose key is null.
  public static final Object NONE =
      new Object() {
        @Override
        public String toString() {
          return "null";
        }
      };

  public GroupKey {
    path = List.copyOf(path);
    others = List.copyOf(others);
  }

  /// Creates a single-field key.
  public GroupKey(
      FieldSchema field, List<String> path, @Nullable DataType jsonType, boolean strict) {
    this(field, path, jsonType, strict, List.of());
  }

  /// Returns all fields that the key reads.
  public List<FieldSchema> fields() {
    List<FieldSchema> fields = new ArrayList<>(others);
    fields.addFirst(field);
    return fields;
  }

  /// Estimates the heap that this key keeps alive.
  public long heapBytes() {
    return fields().stream().mapToLong(FieldSchema::heapBytes).sum()
        + path.stream().mapToLong(name -> 48 + 2L * name.length()).sum();
  }

  /// Returns the value type of a single-field key.
  public DataType type() {
    if (field.type() != DataType.JSON) {
      return field.type();
    }
    return jsonType == null ? DataType.VARCHAR : jsonType;
  }

  /// Computes the key of each row. Composite keys are encoded as strings.
  ///
  /// @param columns supplies the column of each of [#fields]; all have the same row count
  /// @throws DbException `SEGCORE` if a strict JSON cast fails
  public Column valuesOf(Function<FieldSchema, Column> columns) {
    Column first = columns.apply(field);
    if (others.isEmpty()) {
      return valuesOf(first);
    }
    List<Column> parts = new ArrayList<>(List.of(first));
    others.forEach(other -> parts.add(columns.apply(other)));
    ColumnBuilder values = new ColumnBuilder(DataType.VARCHAR, /* dim= */ 0, first.rows());
    StringBuilder text = new StringBuilder();
    for (int row = 0; row < first.rows(); row++) {
      text.setLength(0);
      long rowBytes = 0;
      for (Column part : parts) {
        rowBytes += part.dataBytesAt(row);
      }
      // The builder, the string and its encoding, at up to two bytes per character.
      WorkScope.reserve(6 * rowBytes);
      for (Column part : parts) {
        append(text, valueAt(part, row));
      }
      values.addString(text.toString());
      WorkScope.release(6 * rowBytes);
    }
    return values.build();
  }

  /// Appends one component. Strings are length-prefixed to keep the encoding unambiguous.
  private static void append(StringBuilder out, Object value) {
    if (value instanceof String text) {
      out.append(text.length()).append(':').append(text);
    } else {
      out.append(value == NONE ? "" : value).append(';');
    }
  }

  private Column valuesOf(Column column) {
    if (field.type() != DataType.JSON) {
      return column;
    }
    ColumnBuilder values = new ColumnBuilder(type(), /* dim= */ 0, column.rows());
    JsonScalarExtractor scalar = new JsonScalarExtractor(jsonType, values);
    for (int row = 0; row < column.rows(); row++) {
      if (column.isNull(row)) {
        values.addNull();
        continue;
      }
      byte[] document = column.bytesAt(row);
      if (!scalar.extract(document, path)) {
        if (strict) {
          throw DbException.withExactMessage(
                  ErrorCode.SEGCORE,
                  "failed to cast json value to " + type() + ", wrong json data inner type")
              .asInput();
        }
        values.addNull();
      }
    }
    return values.build();
  }

  /// Boxes one row of the result of [#valuesOf]. Rows of the same group yield equal objects.
  public static Object valueAt(Column values, int row) {
    if (values.isNull(row)) {
      return NONE;
    }
    if (values.offsets() != null) {
      return values.stringAt(row);
    }
    return values.type() == DataType.BOOL ? (Object) values.boolAt(row) : values.integerAt(row);
  }

  /// Estimates the heap bytes needed to box all rows of `values` with [#valueAt]: 24 for a `Long`,
  /// and 48 for a `String` plus 2 per character.
  public static long boxedBytes(Column values) {
    return values.offsets() == null
        ? 24L * values.rows()
        : 48L * values.rows() + 2 * values.sizeBytes();
  }
}
