package io.elanus.common.ingest;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.config.Booleans;
import io.elanus.base.error.DbException;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.FunctionSchema;
import io.elanus.base.schema.FunctionType;
import io.elanus.base.schema.TypeParamKeys;
import io.elanus.wire.meta.CollectionMeta;
import java.nio.charset.StandardCharsets;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// Assembles a client's columns into a complete, validated batch: one column per schema field,
/// coerced to the field's type, with nulls and defaults filled in. Columns that need no change are
/// not copied. Invalid input fails with `PARAMETER_INVALID` and Milvus's wording.
///
/// Not thread-safe.
public final class RowAssembler {
  /// The collection property that lets clients supply the outputs of functions other than BM25.
  public static final String ALLOW_FUNCTION_OUTPUTS =
      "collection.function.allowInsertNonBM25FunctionOutputs";

  private static final byte[] EMPTY_OBJECT = "{}".getBytes(StandardCharsets.UTF_8);

  /// The highest limits that Milvus allows for a field.
  private static final Map<String, Integer> HIGHEST_LIMITS =
      Map.of(TypeParamKeys.MAX_LENGTH, 65_535, TypeParamKeys.MAX_CAPACITY, 4096);

  private final CollectionSchema schema;
  private final int rows;

  /// The columns received so far, by field name.
  private final Map<String, Column> supplied = new HashMap<>();

  /// Set by [#allowStoredDynamicKeys]. Only the length of the dynamic field is then checked.
  private boolean storedDynamicKeys;

  /// Set by [#ofStored].
  private boolean isStored;

  /// Resolves the columns against the schema, rejecting unknown and duplicate fields and function
  /// outputs that clients may not supply.
  ///
  /// @param rows the row count that the client declared, which [#checkRowCounts] verifies
  public RowAssembler(CollectionMeta collection, List<NamedColumn> columns, int rows) {
    this(
        collection.schema(),
        collection.zone(),
        Booleans.isTrue(collection.options().properties().get(ALLOW_FUNCTION_OUTPUTS)),
        columns,
        rows);
  }

  /// Returns an assembler of rows that another collection has stored. They may have the outputs of
  /// functions, dynamic keys with the names of fields that were added later, nulls in nullable
  /// fields with a default, and values above a length or capacity that was lowered later.
  public static RowAssembler ofStored(
      CollectionMeta collection, List<NamedColumn> columns, int rows) {
    CollectionSchema schema = collection.schema();
    RowAssembler assembler =
        new RowAssembler(schema, collection.zone(), /* allowOutputs= */ true, columns, rows);
    assembler.allowStoredDynamicKeys(schema.nextVersion(List.of(), List.of(), List.of()));
    assembler.isStored = true;
    return assembler;
  }

  /// Throws what an insert of `columns` would, except that it accepts the outputs of functions.
  public static void validate(CollectionSchema schema, List<NamedColumn> columns, int rows) {
    RowAssembler assembler =
        new RowAssembler(schema, ZoneOffset.UTC, /* allowOutputs= */ true, columns, rows);
    FieldSchema key = schema.primaryKey();
    if (key.isAutoId() && !assembler.has(key)) {
      assembler.put(key, RowPartitioner.autoIdColumn(key, 1, rows));
    }
    assembler.build();
  }

  /// Creates an assembler without a collection.
  ///
  /// @param zone the time zone of timestamps without an offset
  /// @param allowOutputs whether [#ALLOW_FUNCTION_OUTPUTS] is set
  RowAssembler(
      CollectionSchema schema,
      ZoneId zone,
      boolean allowOutputs,
      List<NamedColumn> columns,
      int rows) {
    if (rows <= 0) {
      throw DbException.invalid(
          "num_rows should be greater than 0", "greater than 0", Integer.toString(rows));
    }
    this.schema = schema;
    this.rows = rows;
    for (NamedColumn column : columns) {
      String name = column.dynamic() ? CollectionSchema.DYNAMIC_FIELD : column.name();
      FieldSchema field = schema.field(name);
      if (field == null) {
        throw column.dynamic()
            ? DbException.invalid("more fieldData has pass in")
            : DbException.invalid("fieldName " + name + " not exist in collection schema");
      }
      if (field.flags().functionOutput()) {
        checkFunctionOutputAllowed(schema.functionOf(field), allowOutputs);
        // In a nullable field, null is what a read returns for an empty text, so a copy has it.
        if (!field.isNullable() && column.column().hasNulls()) {
          throw DbException.invalid(
              "function output field " + name + " cannot be null; omit it to have it computed");
        }
      }
      Column values = column.column();
      if (field.type() == DataType.ARRAY && values.type() == DataType.ARRAY) {
        values = ArrayValues.coerceElements(field, column);
      } else if (field.type() == DataType.ARRAY_OF_VECTOR
          && values.type() == DataType.ARRAY_OF_VECTOR) {
        values = ArrayValues.coerceEmbeddingLists(field, column);
      } else if (field.type().isStringEncoded() && values.type() == DataType.VARCHAR) {
        values = StringEncodedTypes.parseColumn(field, values, zone);
      } else if (field.type() == DataType.TEXT && values.type() == DataType.VARCHAR) {
        values = values.withType(DataType.TEXT);
      }
      if (supplied.put(name, NullNormalizer.normalize(field, values)) != null) {
        throw DbException.invalid("duplicated field " + name + " found");
      }
    }
  }

  private RowAssembler(CollectionSchema schema, int rows) {
    this.schema = schema;
    this.rows = rows;
  }

  /// Returns an independent assembler of the rows at the ascending `indexes`. A single row may be
  /// repeated. Call [#checkRowCounts] first.
  public RowAssembler take(int[] indexes) {
    RowAssembler taken = new RowAssembler(schema, indexes.length);
    taken.supplied.putAll(supplied);
    if (indexes.length != rows) {
      taken.supplied.replaceAll((_, column) -> {
        ColumnBuilder builder = new ColumnBuilder(column.type(), column.dim(), indexes.length);
        for (int row : indexes) {
          builder.addFrom(column, row);
        }
        return builder.build();
      });
    }
    return taken;
  }

  /// Validates the client's dynamic keys now, so that stored ones can be merged in afterwards: a
  /// stored key may have the name of a field that was added later.
  public void allowStoredDynamicKeys() {
    allowStoredDynamicKeys(schema);
  }

  /// Rejects only the keys that have the name of a field or struct of `reservedNames`.
  private void allowStoredDynamicKeys(CollectionSchema reservedNames) {
    FieldSchema field = schema.field(CollectionSchema.DYNAMIC_FIELD);
    Column column = field == null ? null : column(field);
    if (field != null && column != null) {
      ColumnValidator.check(field, column, reservedNames);
    }
    storedDynamicKeys = true;
  }

  private static void checkFunctionOutputAllowed(
      @Nullable FunctionSchema function, boolean allowOutputs) {
    if (function == null || function.type() == FunctionType.BM25) {
      throw DbException.invalid("attempt to insert bm25 function output field");
    }
    if (!allowOutputs) {
      throw DbException.invalid(
          "Insert data has function output field, but collection's property `"
              + ALLOW_FUNCTION_OUTPUTS
              + "` is not enable");
    }
  }

  /// Returns whether a column was supplied for `field`.
  public boolean has(FieldSchema field) {
    return supplied.containsKey(field.name());
  }

  /// Returns the supplied column coerced to the field's type, or null if there is none.
  public @Nullable Column column(FieldSchema field) {
    Column column = supplied.get(field.name());
    return column == null ? null : coerce(field, column);
  }

  /// Sets or replaces the column of a field.
  public void put(FieldSchema field, Column column) {
    supplied.put(field.name(), column);
  }

  /// Coerces the supplied columns and verifies the declared row count. Call this before any per-row
  /// allocation, because a tiny request can declare billions of rows.
  public void checkRowCounts() {
    for (FieldSchema field : schema.fields()) {
      Column column = supplied.get(field.name());
      if (column != null) {
        supplied.put(field.name(), checkRowCount(field, coerce(field, column)));
      }
    }
  }

  private Column checkRowCount(FieldSchema field, Column column) {
    boolean isOptional = field.isNullable() || field.defaultValue() != null;
    if (column.rows() == 0 && !isOptional && field.type() != DataType.ARRAY) {
      throw ColumnValidator.typeMismatch(field, null);
    }
    if (column.rows() != rows) {
      throw DbException.invalid(
          "the num_rows ("
              + column.rows()
              + ") of field ("
              + field.name()
              + ") is not equal to passed num_rows ("
              + rows
              + ")",
          rows,
          column.rows());
    }
    return column;
  }

  /// Checks that every required field was supplied.
  public void checkRequiredFields() {
    for (FieldSchema field : schema.fields()) {
      if (!has(field) && !canBeAbsent(field)) {
        throw DbException.invalid(
            "fieldSchema(" + field.name() + ") has no corresponding fieldData pass in");
      }
    }
  }

  private static boolean canBeAbsent(FieldSchema field) {
    return field.isNullable()
        || field.isDynamic()
        || field.defaultValue() != null
        || field.flags().functionOutput();
  }

  /// Validates and returns the complete batch. Function outputs that are still to be computed are
  /// omitted or null.
  public ColumnBatch build() {
    checkRequiredFields();
    checkRowCounts();
    Map<FieldId, Column> columns = new TreeMap<>();
    for (FieldSchema field : schema.fields()) {
      Column column = supplied.get(field.name());
      if (column == null && field.flags().functionOutput()) {
        continue;
      }
      Column complete =
          column == null ? withDefaults(field, /* column= */ null) : completeColumn(field, column);
      columns.put(field.id(), complete);
    }
    ColumnBatch batch = new ColumnBatch(rows, columns);
    StructRows.check(schema, batch);
    return batch;
  }

  /// Returns the supplied column of `field` as [#build] will.
  public Column completeColumn(FieldSchema field) {
    return completeColumn(field, Objects.requireNonNull(column(field)));
  }

  /// Replaces the nulls of a supplied column where the field has a default, and validates the
  /// values.
  private Column completeColumn(FieldSchema field, Column input) {
    Column column = input;
    if (column.hasNulls() && replacesNulls(field)) {
      column = withDefaults(field, column);
    } else if (column.hasNulls() && !field.isNullable() && !field.flags().functionOutput()) {
      throw DbException.invalid(
          "the length of valid_data of field(" + field.name() + ") is wrong", 0, rows);
    }
    if (field.isDynamic() && storedDynamicKeys) {
      ColumnValidator.checkJsonLengths(field, column);
    } else {
      ColumnValidator.check(isStored ? withHighestLimits(field) : field, column, schema);
    }
    return column;
  }

  private boolean replacesNulls(FieldSchema field) {
    return field.isDynamic() || (field.defaultValue() != null && !(isStored && field.isNullable()));
  }

  private static FieldSchema withHighestLimits(FieldSchema field) {
    Map<String, String> params = new TreeMap<>(field.typeParams());
    HIGHEST_LIMITS.forEach((key, highest) ->
        params.computeIfPresent(
            key, (_, own) -> Integer.toString(Math.max(highest, Integer.parseInt(own)))));
    return field.withTypeParams(params);
  }

  /// Converts a column to the field's type. Only float32 to half-precision vectors and integers of
  /// up to 32 bits are converted; other mismatches are rejected.
  private static Column coerce(FieldSchema field, Column column) {
    DataType expected = field.type();
    DataType actual = column.type();
    boolean needsRounding =
        actual == DataType.FLOAT_VECTOR && VectorValues.isHalfPrecision(expected);
    if (expected == actual || needsRounding) {
      if (actual.isVector() && column.dim() != field.dim()) {
        throw dimensionMismatch(field, column);
      }
      return needsRounding ? VectorValues.toHalfPrecision(column, expected) : column;
    }
    boolean smallInteger = expected.isInteger() && expected != DataType.INT64;
    if (smallInteger && actual.isInteger() && actual != DataType.INT64) {
      return narrow(expected, column);
    }
    throw ColumnValidator.typeMismatch(field, column);
  }

  private static DbException dimensionMismatch(FieldSchema field, Column column) {
    DataType type = column.type();
    if (type != DataType.ARRAY_OF_VECTOR && type != DataType.SPARSE_FLOAT_VECTOR) {
      long sizeBytes = column.data().byteSize();
      if (sizeBytes % type.widthBytes(field.dim()) != 0) {
        return VectorValues.lengthMismatch(type, sizeBytes, field.dim());
      }
    }
    return DbException.invalid(
        "the dim (%d) of field data(%s) is not equal to schema dim (%d)"
            .formatted(column.dim(), field.name(), field.dim()),
        field.dim(),
        column.dim());
  }

  private static Column narrow(DataType expected, Column column) {
    ColumnBuilder builder = new ColumnBuilder(expected, /* dim= */ 0, column.rows());
    for (int i = 0; i < column.rows(); i++) {
      if (column.isNull(i)) {
        builder.addNull();
      } else {
        long value = column.integerAt(i);
        ColumnValidator.checkIntegerRange(expected, value, i);
        builder.addInteger(value);
      }
    }
    return builder.build();
  }

  /// Returns the size of a field's column once defaults and nulls are filled in, without allocating
  /// it. Call [#checkRowCounts] first.
  public long completeBytes(FieldSchema field) {
    // The values, a 4-byte offset per row if their width varies, and a validity bit per row.
    return dataBytes(field, supplied.get(field.name()))
        + (field.type().isVariableWidth() ? 4L * rows : 0)
        + rows / 8;
  }

  /// Returns whether [#build] allocates the field's column instead of reusing the supplied one.
  public boolean isFilledIn(FieldSchema field) {
    Column column = supplied.get(field.name());
    return column == null || (column.hasNulls() && replacesNulls(field));
  }

  public int rows() {
    return rows;
  }

  /// Returns the size of the values once defaults are filled in. `column` is null if none was
  /// supplied.
  private long dataBytes(FieldSchema field, @Nullable Column column) {
    if (column == null) {
      return rows * defaultBytes(field);
    }
    long bytes = column.data().byteSize();
    if (column.hasNulls() && field.type().isVariableWidth()) {
      bytes +=
          defaultBytes(field) * IntStream.range(0, column.rows()).filter(column::isNull).count();
    }
    return bytes;
  }

  private static long defaultBytes(FieldSchema field) {
    if (field.isDynamic()) {
      return EMPTY_OBJECT.length;
    }
    return defaultOf(field).data().byteSize();
  }

  /// Returns one row with the field's default value, or with null if it has none. Parsing a default
  /// can take far longer than copying it.
  public static Column defaultOf(FieldSchema field) {
    ColumnBuilder builder =
        new ColumnBuilder(field.type(), field.dim(), /* expectedRows= */ 1, /* dataBytes= */ 0);
    addDefault(builder, field);
    return builder.build();
  }

  /// Fills in the nulls of `column`, or all rows if none was supplied.
  private Column withDefaults(FieldSchema field, @Nullable Column column) {
    ColumnBuilder builder =
        new ColumnBuilder(field.type(), field.dim(), rows, dataBytes(field, column));
    Column fallback = defaultOf(field);
    for (int i = 0; i < rows; i++) {
      if (column != null && !column.isNull(i)) {
        builder.addFrom(column, i);
      } else if (field.isDynamic()) {
        builder.addBytes(EMPTY_OBJECT);
      } else {
        builder.addFrom(fallback, 0);
      }
    }
    return builder.build();
  }

  private static void addDefault(ColumnBuilder builder, FieldSchema field) {
    if (field.defaultValue() instanceof FieldSchema.DefaultValue.Text(String value)
        && StringEncodedTypes.hasUnparsedDefault(field.type())) {
      StringEncodedTypes.addDefault(builder, field.type(), value);
    } else {
      builder.addDefault(field.defaultValue());
    }
  }
}
