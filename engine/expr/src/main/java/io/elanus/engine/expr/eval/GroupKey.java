package io.elanus.engine.expr.eval;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.engine.expr.json.JsonScalarExtractor;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// What rows are grouped by: the value of a scalar field, or the one at a place of a JSON field
/// (search contract, section 7). With `others`, scalar fields too, rows of a group are equal in all
/// of them.
///
/// `jsonType` is what a JSON value has to be; one that is something else counts as null, or with
/// `strict` as an error. Without a type, values are compared as their JSON texts.
///
/// Immutable.
public record GroupKey(
    FieldSchema field,
    List<String> path,
    @Nullable DataType jsonType,
    boolean strict,
    List<FieldSchema> others) {
  /// The group of rows without a value.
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

  /// A key of one field.
  public GroupKey(
      FieldSchema field, List<String> path, @Nullable DataType jsonType, boolean strict) {
    this(field, path, jsonType, strict, List.of());
  }

  /// All fields that the key looks at.
  public List<FieldSchema> fields() {
    List<FieldSchema> fields = new ArrayList<>(others);
    fields.addFirst(field);
    return fields;
  }

  /// The type of a single field's values.
  public DataType type() {
    if (field.type() != DataType.JSON) {
      return field.type();
    }
    return jsonType == null ? DataType.VARCHAR : jsonType;
  }

  /// The values that rows are grouped by, of the columns of the fields: as they are for one field,
  /// texts for several. Error 2000 when a value has the wrong type and that is not allowed.
  public Column valuesOf(Function<FieldSchema, Column> columns) {
    Column first = columns.apply(field);
    if (others.isEmpty()) {
      return valuesOf(first);
    }
    List<Column> parts = new ArrayList<>(List.of(first));
    others.forEach(other -> parts.add(columns.apply(other)));
    ColumnBuilder values = new ColumnBuilder(DataType.VARCHAR, 0, first.rows());
    StringBuilder text = new StringBuilder();
    for (int row = 0; row < first.rows(); row++) {
      text.setLength(0);
      for (Column part : parts) {
        append(text, valueAt(part, row));
      }
      values.addString(text.toString());
    }
    return values.build();
  }

  /// A text after its length, so that no two lists of values are written alike.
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
    ColumnBuilder values = new ColumnBuilder(type(), 0, column.rows());
    JsonScalarExtractor scalar = new JsonScalarExtractor(jsonType, values);
    for (int row = 0; row < column.rows(); row++) {
      if (column.isNull(row)) {
        values.addNull();
        continue;
      }
      byte[] document = column.bytesAt(row);
      if (!scalar.extract(document, path)) {
        if (strict) {
          throw DbException.verbatim(
                  ErrorCode.SEGCORE,
                  "failed to cast json value to " + type() + ", wrong json data inner type")
              .asInput();
        }
        values.addNull();
      }
    }
    return values.build();
  }

  /// Row `row` of a column that [#valuesOf] gave as an object that is equal within a group.
  public static Object valueAt(Column values, int row) {
    if (values.isNull(row)) {
      return NONE;
    }
    if (values.offsets() != null) {
      return values.stringAt(row);
    }
    return values.type() == DataType.BOOL ? (Object) values.boolAt(row) : values.integerAt(row);
  }

  /// Returns the heap size of what [#valueAt] returns for all rows of `values`.
  public static long boxedBytes(Column values) {
    return values.offsets() == null
        ? 24L * values.rows()
        : 48L * values.rows() + 2 * values.sizeBytes();
  }
}
