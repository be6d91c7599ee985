package io.elanus.cli.source;

import io.elanus.base.error.DbException;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.FunctionSchema;
import io.elanus.base.schema.FunctionType;
import io.elanus.cli.client.CollectionDefinition;
import io.elanus.common.ingest.JsonRows;
import io.elanus.common.ingest.NamedColumn;
import io.elanus.common.ingest.RowAssembler;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;

/// Converts input rows to the columns of a schema, and finds the row that is to blame if that or an
/// insert fails.
///
/// Not thread-safe.
public final class RowConverter {
  private static final Set<String> KEYWORDS =
      Set.of("and", "or", "not", "in", "like", "is", "null", "true", "false", "exists");

  /// The prefix and suffix of the error message for rejected rows.
  private static final Pattern BOILERPLATE =
      Pattern.compile("^.*?, error: |: invalid parameter$|,? row number: 0");

  private final CollectionSchema schema;
  private final boolean isExport;
  private final Map<String, String> fieldNames = new HashMap<>();

  /// Creates a converter.
  ///
  /// @param isExport whether the rows come from `elanus export`, in which JSON values are strings
  public RowConverter(CollectionSchema schema, boolean isExport) {
    this.schema = schema;
    this.isExport = isExport;
  }

  /// Returns a valid field name that resembles `column`.
  static String fieldName(String column) {
    String name = column.strip().replaceAll("\\W", "_");
    return name.isEmpty()
            || Character.isDigit(name.charAt(0))
            || KEYWORDS.contains(name.toLowerCase(Locale.ROOT))
        ? "_" + name
        : name;
  }

  /// Returns the columns of `rows`, or throws the `CommandException` of the first invalid one.
  public List<NamedColumn> convert(List<Row> rows) {
    try {
      return columns(rows);
    } catch (DbException e) {
      validate(rows);
      throw e;
    }
  }

  /// Throws the `CommandException` of the first row that a server would reject.
  public void validate(List<Row> rows) {
    try {
      RowAssembler.validate(schema, columns(rows), rows.size());
      if (rows.size() == 1) {
        requireTexts(rows.getFirst());
      } else if (schema.functions().stream()
          .anyMatch(function -> function.type() == FunctionType.TEXT_EMBEDDING)) {
        rows.forEach(this::requireTexts);
      }
    } catch (DbException e) {
      if (rows.size() == 1) {
        throw rows.getFirst()
            .invalid(BOILERPLATE.matcher(String.valueOf(e.getMessage())).replaceAll(""));
      }
      validate(rows.subList(0, rows.size() / 2));
      validate(rows.subList(rows.size() / 2, rows.size()));
    }
  }

  private void requireTexts(Row row) {
    for (FunctionSchema function : schema.functions()) {
      String input = function.inputs().getFirst();
      if (function.type() == FunctionType.TEXT_EMBEDDING
          && valuesOf(row).path(input).asString("").isEmpty()) {
        throw row.invalid("field " + input + " is empty, so it cannot be embedded");
      }
    }
  }

  private List<NamedColumn> columns(List<Row> rows) {
    return JsonRows.read(
            schema, rows.stream().<JsonNode>map(this::valuesOf).toList(), JsonRows.Mode.IMPORT)
        .columns();
  }

  private ObjectNode valuesOf(Row row) {
    ObjectNode values = JsonNodeFactory.instance.objectNode();
    boolean isText = row.isText();
    for (Map.Entry<String, JsonNode> cell : row.values().properties()) {
      String name = fieldOf(cell.getKey());
      if (values.replace(name, convert(row, schema.field(name), cell.getValue(), isText)) != null) {
        throw row.invalid("two columns belong to the field " + name);
      }
    }
    if (isExport) {
      values.remove(CollectionDefinition.PARTITION_COLUMN);
    }
    for (FieldSchema field : schema.fields()) {
      boolean isOptional =
          field.isNullable()
              || field.defaultValue() != null
              || field.isAutoId()
              || field.isDynamic()
              || field.flags().functionOutput();
      if (!isOptional
          && field.type() != DataType.JSON
          && schema.structOf(field) == null
          && !values.hasNonNull(field.name())) {
        throw row.invalid("field " + field.name() + " has no value");
      }
    }
    return values;
  }

  /// A column without a field keeps its name as a dynamic key.
  private String fieldOf(String column) {
    if (schema.hasFieldOrStruct(column)) {
      return column;
    }
    String cached = fieldNames.get(column);
    String name = cached == null ? fieldName(column) : cached;
    if (!schema.hasFieldOrStruct(name)) {
      return column;
    }
    fieldNames.put(column, name);
    return name;
  }

  private JsonNode convert(Row row, @Nullable FieldSchema field, JsonNode value, boolean isText) {
    if (value.isPojo()) {
      throw row.invalid(
          "the Parquet type of a column is not supported; convert dates, times and intervals to strings or timestamps");
    }
    if (value.isBinary() && field != null && !field.type().isVector()) {
      return JsonNodeFactory.instance.stringNode(decode(row, field, value.binaryValue()));
    }
    if (!value.isString() || (field == null && !isText)) {
      return value;
    }
    DataType type = field == null ? DataType.JSON : field.type().clientType();
    if (type == DataType.VARCHAR || (type == DataType.JSON && isExport)) {
      return value;
    }
    JsonNode parsed = isText || type.isVector() ? ColumnProfile.parse(value.stringValue()) : value;
    // A JSON field would take a string that looks like a document for that document.
    return field != null && type == DataType.JSON && !field.isDynamic()
        ? JsonNodeFactory.instance.stringNode(parsed.toString())
        : parsed;
  }

  private static String decode(Row row, FieldSchema field, byte[] bytes) {
    try {
      return StandardCharsets.UTF_8.newDecoder().decode(ByteBuffer.wrap(bytes)).toString();
    } catch (CharacterCodingException e) {
      throw row.invalid("field " + field.name() + " has binary data, which no field type holds");
    }
  }
}
