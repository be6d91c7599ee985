package io.elanus.cli.source;

import io.elanus.base.error.DbException;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.FunctionSchema;
import io.elanus.base.schema.FunctionType;
import io.elanus.cli.client.CollectionDefinition;
import io.elanus.cli.client.CommandException;
import io.elanus.cli.terminal.Terminal;
import io.elanus.common.ingest.JsonRows;
import io.elanus.common.ingest.NamedColumn;
import io.elanus.common.ingest.RowAssembler;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.text.Normalizer;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Consumer;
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
  private static final Set<String> SYSTEM_FIELDS = Set.of("RowID", "Timestamp");
  private static final Pattern ACCENT = Pattern.compile("(?<=[A-Za-z])\\p{M}+");
  private static final Pattern NOT_IN_NAME = Pattern.compile("\\W");
  private static final Pattern DATE = Pattern.compile("\\d{4}-\\d{2}-\\d{2}");

  /// Leaves room for the suffixes of function outputs within the server's limit of 255.
  private static final int MAX_NAME_LENGTH = 240;

  /// The description of a field that holds a binary column.
  static final String BASE64 = "binary data in Base64";

  /// Ends the message of a row that lacks a value.
  public static final String SKIP_HINT = "; --skip-invalid omits such rows";

  /// The prefix and suffix of the error message for rejected rows.
  private static final Pattern BOILERPLATE =
      Pattern.compile("^.*?, error: |: invalid parameter$|,? row number: 0");

  private final CollectionSchema schema;
  private final boolean isExport;

  /// The fields whose type is a guess. A value must fit it exactly, while a type that the user has
  /// declared also takes `007` as 7 and rounds.
  private final Set<String> inferredFields;

  private final Map<String, String> fieldNames = new HashMap<>();
  private final Set<String> suppliedInputs = new HashSet<>();
  private final Set<String> textColumns = new HashSet<>();

  private RowConverter(CollectionSchema schema, boolean isExport, Set<String> inferredFields) {
    this.schema = schema;
    this.isExport = isExport;
    this.inferredFields = inferredFields;
  }

  /// Returns a converter to a schema from [SchemaInference].
  ///
  /// @param typedColumns the columns whose type the user has chosen
  public static RowConverter forInferred(CollectionSchema schema, Set<String> typedColumns) {
    Set<String> inferred = new HashSet<>();
    schema.fields().forEach(field -> inferred.add(field.name()));
    typedColumns.forEach(column -> inferred.remove(fieldName(column)));
    return new RowConverter(schema, /* isExport= */ false, inferred);
  }

  /// Returns a converter to a schema that an earlier run has inferred. Strings may have been
  /// declared then, and so take numbers too.
  public static RowConverter forSynchronized(CollectionSchema schema, Set<String> typedColumns) {
    RowConverter converter = forInferred(schema, typedColumns);
    schema.fields().stream()
        .filter(field -> field.type().isString() || ColumnProfile.isDeclared(field))
        .forEach(field -> converter.inferredFields.remove(field.name()));
    return converter;
  }

  /// Returns a converter to the schema of an existing or exported collection.
  ///
  /// @param isExport whether the rows come from `elanus export`, in which JSON values are strings
  public static RowConverter forDeclared(CollectionSchema schema, boolean isExport) {
    return new RowConverter(schema, isExport, Set.of());
  }

  /// Keeps the scalar cells of these CSV columns as strings in a JSON field or a dynamic key, where
  /// `1e5` would otherwise become a number.
  public void keepAsText(Collection<String> columns) {
    textColumns.addAll(columns);
  }

  public boolean isExport() {
    return isExport;
  }

  /// Returns a valid field name for a column. Accents are dropped, and letters without an ASCII
  /// form are written as code points, so that different names stay different.
  public static String fieldName(String column) {
    String plain =
        ACCENT.matcher(Normalizer.normalize(column.strip(), Normalizer.Form.NFKD)).replaceAll("");
    String name =
        NOT_IN_NAME
            .matcher(Normalizer.normalize(plain, Normalizer.Form.NFC))
            .replaceAll(match -> {
              int character = match.group().codePointAt(0);
              return Character.isLetterOrDigit(character) ? "u%04x".formatted(character) : "_";
            });
    if (name.length() > MAX_NAME_LENGTH) {
      name = name.substring(0, MAX_NAME_LENGTH - 9) + "_%08x".formatted(name.hashCode());
    }
    return name.isEmpty()
            || Character.isDigit(name.charAt(0))
            || KEYWORDS.contains(name.toLowerCase(Locale.ROOT))
            || SYSTEM_FIELDS.contains(name)
        ? "_" + name
        : name;
  }

  /// Returns the columns of a batch, or throws [CommandException] for its first invalid row.
  public List<NamedColumn> convert(List<Row> rows) {
    try {
      return columns(rows);
    } catch (DbException e) {
      validate(rows);
      throw e;
    }
  }

  /// Returns the columns of a partial update of valid rows, which replaces all but the `kept`
  /// fields and the function outputs.
  public List<NamedColumn> convertForUpdate(List<Row> rows, List<String> kept) {
    List<JsonNode> updates = new ArrayList<>();
    for (Row row : rows) {
      ObjectNode values = valuesOf(row);
      schema.fields().stream()
          .filter(field -> !field.flags().functionOutput() && !field.isDynamic())
          .forEach(field -> values.putIfAbsent(field.name(), values.nullNode()));
      updates.add(values);
    }
    return JsonRows.read(schema, updates, JsonRows.Mode.IMPORT).columns().stream()
        .filter(column ->
            column.name().equals(schema.primaryKey().name()) || !kept.contains(column.name()))
        .toList();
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

  /// Returns the valid rows, and passes the error of each other one to `errors`.
  public List<Row> withoutInvalid(List<Row> rows, Consumer<CommandException> errors) {
    try {
      validate(rows);
      return rows;
    } catch (CommandException e) {
      if (rows.size() == 1) {
        errors.accept(e);
        return List.of();
      }
      List<Row> valid = new ArrayList<>(withoutInvalid(rows.subList(0, rows.size() / 2), errors));
      valid.addAll(withoutInvalid(rows.subList(rows.size() / 2, rows.size()), errors));
      return valid;
    }
  }

  private void requireTexts(Row row) {
    for (FunctionSchema function : schema.functions()) {
      String input = function.inputs().getFirst();
      FieldSchema output = Objects.requireNonNull(schema.field(function.outputs().getFirst()));
      if (function.type() == FunctionType.TEXT_EMBEDDING
          && !output.isNullable()
          && valuesOf(row).path(input).asString("").isEmpty()) {
        throw row.invalid("field " + input + " is empty, so it cannot be embedded" + SKIP_HINT);
      }
    }
  }

  private List<NamedColumn> columns(List<Row> rows) {
    return JsonRows.read(
            schema,
            rows.stream().<JsonNode>map(this::valuesOf).toList(),
            isExport ? JsonRows.Mode.COPY : JsonRows.Mode.IMPORT)
        .columns();
  }

  private ObjectNode valuesOf(Row row) {
    if (row.defect() != null) {
      throw row.invalid(row.defect() + SKIP_HINT);
    }
    ObjectNode values = JsonNodeFactory.instance.objectNode();
    boolean isText = row.isText();
    for (Map.Entry<String, JsonNode> cell : row.values().properties()) {
      String name = fieldOf(cell.getKey());
      if (isExport && name.equals(CollectionDefinition.PARTITION_COLUMN)) {
        continue;
      }
      if (!schema.dynamicFieldEnabled() && !schema.hasFieldOrStruct(name)) {
        throw row.invalid(
            "the collection has no field for the column '%s'; its fields are %s"
                .formatted(name, schema.fields().stream().map(FieldSchema::name).toList()));
      }
      FieldSchema field = schema.field(name);
      JsonNode value = convert(row, cell.getKey(), field, cell.getValue(), isText);
      if (field != null && inferredFields.contains(name) && !fitsExactly(field, value)) {
        throw row.invalid(
            "field %s has the inferred type %s, which cannot hold %s exactly; choose a type with --type '%s=%s'"
                .formatted(
                    name,
                    field.type().wireName(),
                    Terminal.cell(value.toString()),
                    cell.getKey(),
                    field.type().isString() ? "Text" : "TYPE"));
      }
      if (values.replace(name, value) != null) {
        throw row.invalid("two columns belong to the field " + name);
      }
    }

    for (FunctionSchema function : schema.functions()) {
      FieldSchema input = Objects.requireNonNull(schema.field(function.inputs().getFirst()));
      if (isJoined(input)
          ? !values.path(input.name()).asString("").isEmpty()
          : values.has(input.name())) {
        suppliedInputs.add(input.name());
      }
      // A row without this text can still be found by its other columns.
      if (isRequired(input) && !values.hasNonNull(input.name())) {
        values.put(input.name(), "");
      }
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
        throw row.invalid("field " + field.name() + " has no value" + SKIP_HINT);
      }
    }
    return values;
  }

  private boolean isJoined(FieldSchema input) {
    return !isExport && input.description().equals(DerivedFields.ALL_TEXT);
  }

  private static boolean isRequired(FieldSchema input) {
    return !input.isNullable() && !input.isPrimaryKey() && input.defaultValue() == null;
  }

  /// Throws [CommandException] if none of the rows so far had the column that a function reads.
  public void checkInputsSupplied() {
    for (FunctionSchema function : schema.functions()) {
      FieldSchema input = Objects.requireNonNull(schema.field(function.inputs().getFirst()));
      if ((isRequired(input) || isJoined(input)) && !suppliedInputs.contains(input.name())) {
        throw new CommandException(
            "the input has no column for the searchable field " + input.name());
      }
    }
  }

  boolean isStringColumn(String column) {
    FieldSchema field = schema.field(fieldOf(column));
    return field != null && field.type().isString();
  }

  /// A column without a field keeps its name as a dynamic key.
  String fieldOf(String column) {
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

  private static boolean fitsExactly(FieldSchema field, JsonNode value) {
    return switch (field.type()) {
      case INT64 -> value.isNumber() ? value.canConvertToExactIntegral() : !value.isString();
      case DOUBLE -> !value.isString() && ColumnProfile.fitsDouble(value);
      case VARCHAR ->
          value.asString("").length() <= SchemaInference.MAX_LENGTH / 3
              || value.asString("").getBytes(StandardCharsets.UTF_8).length
                  <= SchemaInference.MAX_LENGTH;
      case ARRAY -> field.elementType() != DataType.DOUBLE || ColumnProfile.fitsDouble(value);
      default -> true;
    };
  }

  private JsonNode convert(
      Row row, String column, @Nullable FieldSchema field, JsonNode value, boolean isText) {
    if (value.isPojo()) {
      throw row.invalid(
          "the Parquet type of the column " + column + " is not supported; --omit leaves it out");
    }
    if (value.isBinary() && field != null && !field.type().isVector()) {
      String text =
          field.description().equals(BASE64) ? value.asString() : decode(value.binaryValue());
      if (text == null) {
        throw row.invalid("field " + field.name() + " has binary data; --omit leaves it out");
      }
      return JsonNodeFactory.instance.stringNode(text);
    }
    if (field != null && field.type() == DataType.TEXT && value.isContainer()) {
      return JsonNodeFactory.instance.stringNode(value.toString());
    }
    if (isText
        && field != null
        && !field.type().isString()
        && ColumnProfile.isNullMarker(value.asString(""))) {
      return JsonNodeFactory.instance.nullNode();
    }
    if (field != null
        && field.type().isString()
        && !inferredFields.contains(field.name())
        && (value.isIntegralNumber() || value.isBigDecimal())) {
      return JsonNodeFactory.instance.stringNode(value.decimalValue().toPlainString());
    }
    if (!value.isString() || (field == null && !isText)) {
      return value;
    }
    if (field != null
        && field.type() == DataType.TIMESTAMPTZ
        && DATE.matcher(value.stringValue()).matches()) {
      return JsonNodeFactory.instance.stringNode(value.stringValue() + "T00:00:00");
    }
    DataType type = field == null ? DataType.JSON : field.type().clientType();
    if (type == DataType.VARCHAR || (type == DataType.JSON && isExport)) {
      return value;
    }
    JsonNode parsed = isText || type.isVector() ? ColumnProfile.parse(value.stringValue()) : value;
    if (type == DataType.JSON && !parsed.isContainer() && textColumns.contains(column)) {
      parsed = value;
    }
    // A JSON field would take a string that looks like a document for that document.
    return field != null && type == DataType.JSON && !field.isDynamic()
        ? JsonNodeFactory.instance.stringNode(parsed.toString())
        : parsed;
  }

  /// Returns null unless `bytes` are UTF-8.
  static @Nullable String decode(byte[] bytes) {
    try {
      return StandardCharsets.UTF_8.newDecoder().decode(ByteBuffer.wrap(bytes)).toString();
    } catch (CharacterCodingException _) {
      return null;
    }
  }
}
