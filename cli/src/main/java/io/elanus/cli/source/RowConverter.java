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
  private static final Set<String> SYSTEM_FIELDS = Set.of("RowID", "Timestamp", "__virtual_pk__");
  private static final Pattern ACCENT = Pattern.compile("(?<=[A-Za-z])\\p{M}+");
  private static final Pattern NOT_IN_NAME = Pattern.compile("\\W");
  private static final Pattern NO_OBJECT = Pattern.compile("\\s*+(?!null)[^{]");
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

  /// Spreadsheets round larger integers when they write them as fractions, as in `1.23457E+15`.
  private static final double MAX_WHOLE_FRACTION = 1e11;

  final Input input;
  final CollectionSchema schema;

  /// The fields whose type the user has chosen, which also take `007` as 7 and round. A value must
  /// fit any other exactly.
  private final Set<String> typedFields = new HashSet<>();

  private final Map<String, String> fieldNames = new HashMap<>();
  private final Set<String> suppliedInputs = new HashSet<>();

  /// The types of the CSV columns that go to a JSON field or a dynamic key.
  private final Map<String, DataType> jsonTypes = new HashMap<>();

  /// Creates a converter of the rows of `input`.
  ///
  /// @param typedColumns the columns whose type the user has chosen
  public RowConverter(Input input, CollectionSchema schema, Set<String> typedColumns) {
    this.input = input;
    this.schema = schema;
    typedColumns.forEach(column -> typedFields.add(fieldName(column)));
  }

  /// Returns the CSV columns that become dynamic keys.
  public List<String> dynamicColumns() {
    return input.has(Format.CSV) && schema.dynamicFieldEnabled()
        ? input.types().columns.keySet().stream()
            .filter(column -> !schema.hasFieldOrStruct(fieldOf(column)))
            .toList()
        : List.of();
  }

  /// Gives the cells of a CSV column that has no field of a scalar type the type of `example`,
  /// which the collection has already.
  public void keepType(String column, JsonNode example) {
    jsonTypes.putIfAbsent(
        column,
        example.isString()
            ? DataType.VARCHAR
            : example.isNumber()
                ? DataType.DOUBLE
                : example.isBoolean() ? DataType.BOOL : DataType.JSON);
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
    withoutInvalid(
        rows,
        error -> {
          throw error;
        });
  }

  /// Like [#validate(List)], for rows that have been [converted][#convert] to `columns`.
  public void validate(List<Row> rows, List<NamedColumn> columns) {
    try {
      requireValid(rows, columns);
    } catch (CommandException | DbException _) {
      validate(rows);
    }
  }

  private void requireValid(List<Row> rows, List<NamedColumn> columns) {
    RowAssembler.validate(schema, columns, rows.size());
    rows.forEach(this::requireTexts);
  }

  /// Returns the valid rows, and passes the error of each other one to `errors`.
  public List<Row> withoutInvalid(List<Row> rows, Consumer<CommandException> errors) {
    try {
      requireValid(rows, columns(rows));
      return rows;
    } catch (CommandException | DbException e) {
      if (rows.size() == 1) {
        String reason = BOILERPLATE.matcher(String.valueOf(e.getMessage())).replaceAll("");
        errors.accept(e instanceof CommandException own ? own : rows.getFirst().invalid(reason));
        return List.of();
      }
      List<Row> valid = new ArrayList<>(withoutInvalid(rows.subList(0, rows.size() / 2), errors));
      valid.addAll(withoutInvalid(rows.subList(rows.size() / 2, rows.size()), errors));
      return valid;
    }
  }

  private void requireTexts(Row row) {
    for (FunctionSchema function : schema.functions()) {
      String source = function.inputs().getFirst();
      FieldSchema output = Objects.requireNonNull(schema.field(function.outputs().getFirst()));
      if (function.type() == FunctionType.TEXT_EMBEDDING
          && !output.isNullable()
          && valuesOf(row).path(source).asString("").isEmpty()) {
        throw row.invalid("field " + source + " is empty, so it cannot be embedded" + SKIP_HINT);
      }
    }
  }

  private List<NamedColumn> columns(List<Row> rows) {
    return JsonRows.read(
            schema,
            rows.stream().<JsonNode>map(this::valuesOf).toList(),
            input.isExport() ? JsonRows.Mode.COPY : JsonRows.Mode.IMPORT)
        .columns();
  }

  private ObjectNode valuesOf(Row row) {
    if (row.defect() != null) {
      throw row.invalid(row.defect() + SKIP_HINT);
    }
    ObjectNode values = JsonNodeFactory.instance.objectNode();
    for (Map.Entry<String, JsonNode> cell : row.values().properties()) {
      String name = fieldOf(cell.getKey());
      if (input.isExport() && name.equals(CollectionDefinition.PARTITION_COLUMN)) {
        continue;
      }
      if (!schema.dynamicFieldEnabled() && !schema.hasFieldOrStruct(name)) {
        throw row.invalid(
            "the collection has no field for the column '%s'; its fields are %s"
                .formatted(name, schema.fields().stream().map(FieldSchema::name).toList()));
      }
      FieldSchema field = schema.field(name);
      JsonNode value = convert(row, cell.getKey(), field, cell.getValue());
      if (values.replace(name, value) != null) {
        throw row.invalid("two columns belong to the field " + name);
      } else if (name.equals(CollectionSchema.DYNAMIC_FIELD)
          && !value.isBinary()
          && NO_OBJECT.matcher(value.asString("")).lookingAt()) {
        throw row.invalid("a column named $meta must have JSON objects; rename it, or --omit it");
      }
    }

    for (FunctionSchema function : schema.functions()) {
      FieldSchema source = Objects.requireNonNull(schema.field(function.inputs().getFirst()));
      if (isJoined(source)
          ? !values.path(source.name()).asString("").isEmpty()
          : values.has(source.name())) {
        suppliedInputs.add(source.name());
      }
      // A row without this text can still be found by its other columns.
      if (isRequired(source) && !values.hasNonNull(source.name())) {
        values.put(source.name(), "");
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

  private boolean isJoined(FieldSchema source) {
    return !input.isExport() && source.description().equals(DerivedFields.ALL_TEXT);
  }

  private static boolean isRequired(FieldSchema source) {
    return !source.isNullable() && !source.isPrimaryKey() && source.defaultValue() == null;
  }

  /// Throws [CommandException] if none of the rows so far had the column that a function reads.
  public void checkInputsSupplied() {
    for (FunctionSchema function : schema.functions()) {
      FieldSchema source = Objects.requireNonNull(schema.field(function.inputs().getFirst()));
      if ((isRequired(source) || isJoined(source)) && !suppliedInputs.contains(source.name())) {
        throw new CommandException(
            "the input has no column for the searchable field " + source.name());
      }
    }
  }

  boolean isStringColumn(String column) {
    FieldSchema field = schema.field(fieldOf(column));
    return field != null && field.type().isString();
  }

  /// A column without a field keeps its name as a dynamic key.
  String fieldOf(String column) {
    if (fieldNames.size() > ColumnTypes.MAX_COLUMNS) {
      fieldNames.clear();
    }
    return fieldNames.computeIfAbsent(column, this::findField);
  }

  /// The column `Title` fills the field `title`, unless another column does.
  private String findField(String column) {
    String name = schema.hasFieldOrStruct(column) ? column : fieldName(column);
    if (schema.hasFieldOrStruct(name)) {
      return name;
    }
    return schema.fields().stream()
        .filter(field -> !input.isExport() && field.name().equalsIgnoreCase(name))
        .filter(field -> !field.isAutoId() && !field.flags().functionOutput())
        .filter(field -> !DerivedFields.isMarker(field.description()))
        .map(FieldSchema::name)
        .filter(each -> !input.types().columns.containsKey(each))
        .findFirst()
        .orElse(column);
  }

  JsonNode convert(Row row, String column, @Nullable FieldSchema field, JsonNode value) {
    if (value.isPojo()) {
      throw row.invalid(
          "the Parquet type of the column " + column + " is not supported; --omit leaves it out");
    }
    if (value.isBinary() && field != null && !field.type().isVector()) {
      String text = field.description().equals(BASE64) ? value.asString() : decode(value);
      if (text == null) {
        throw row.invalid("field " + field.name() + " has binary data; --omit leaves it out");
      }
      return JsonNodeFactory.instance.stringNode(text);
    }
    if (field != null && field.type() == DataType.TEXT && value.isContainer()) {
      return JsonNodeFactory.instance.stringNode(value.toString());
    }
    if (field == null && !row.isText()) {
      return value;
    }
    DataType type = field == null ? jsonTypeOf(column) : field.type();
    boolean isJson =
        field != null && type == DataType.JSON && !field.isDynamic() && !input.isExport();
    JsonNode typed = value.isString() ? parse(row, column, type, value) : value;
    if (type.isString() && (typed.isIntegralNumber() || typed.isBigDecimal())) {
      typed = JsonNodeFactory.instance.stringNode(typed.decimalValue().toPlainString());
    } else if (type.isInteger()) {
      typed = withoutZeroFraction(typed);
    }
    if (!input.isExport()
        && !typedFields.contains(fieldOf(column))
        && !fitsExactly(row, column, field, type, typed)) {
      throw row.invalid(
          "field %s has the type %s, which cannot hold %s exactly; choose a type with --type '%s=%s'"
              .formatted(
                  fieldOf(column),
                  type.wireName(),
                  Terminal.cell(value.toString()),
                  column,
                  type.isString() ? "Text" : "TYPE"));
    }
    // A JSON field would take a string that looks like a document for that document.
    if (isJson && value.isString() && !typed.isNull()) {
      boolean isText = row.isText() && !typed.isContainer() && jsonTypeOf(column).isString();
      return JsonNodeFactory.instance.stringNode((isText ? value : typed).toString());
    }
    return typed;
  }

  /// Returns 7 for 7.0, as pandas writes the integers of a column that has had nulls.
  static JsonNode withoutZeroFraction(JsonNode value) {
    return value.isDouble()
            && value.canConvertToExactIntegral()
            && Math.abs(value.doubleValue()) < MAX_WHOLE_FRACTION
        ? JsonNodeFactory.instance.numberNode(value.longValue())
        : value;
  }

  private DataType jsonTypeOf(String column) {
    return jsonTypes.computeIfAbsent(
        column,
        _ -> {
          ColumnProfile profile = input.types().columns.get(column);
          DataType type = profile == null ? DataType.JSON : profile.type();
          return type == DataType.INT64
              ? DataType.DOUBLE
              : type == DataType.ARRAY ? DataType.JSON : type;
        });
  }

  private JsonNode parse(Row row, String column, DataType type, JsonNode value) {
    String text = value.stringValue();
    if (row.isText() && !type.isString() && ColumnProfile.isNullMarker(text)) {
      return JsonNodeFactory.instance.nullNode();
    } else if (type == DataType.TIMESTAMPTZ && DATE.matcher(text).matches()) {
      return JsonNodeFactory.instance.stringNode(text + "T00:00:00");
    } else if (type.clientType() == DataType.VARCHAR) {
      return value;
    } else if (row.isText()) {
      return input.types().read(row, column, text);
    }
    boolean isParsed =
        type.isVector() || ((type.isInteger() || type.isFloating()) && !text.contains(","));
    return isParsed ? ColumnProfile.parse(text, DecimalMark.POINT) : value;
  }

  private boolean fitsExactly(
      Row row, String column, @Nullable FieldSchema field, DataType type, JsonNode value) {
    if (value.isNull()) {
      return true;
    } else if (type.isInteger()) {
      return value.isNumber() && value.canConvertToExactIntegral();
    } else if (type.isFloating()) {
      return value.isNumber()
          && (field == null || type == DataType.FLOAT || ColumnProfile.fitsDouble(value))
          && !(row.isText()
              && input.types().merges(column, row.values().path(column).asString("").strip()));
    }
    return switch (type) {
      case BOOL -> value.isBoolean();
      case VARCHAR ->
          value.asString("").length() <= SchemaInference.MAX_LENGTH / 3
              || value.asString("").getBytes(StandardCharsets.UTF_8).length
                  <= SchemaInference.MAX_LENGTH;
      case ARRAY ->
          field == null
              || field.elementType() != DataType.DOUBLE
              || ColumnProfile.fitsDouble(value);
      case FLOAT_VECTOR ->
          SchemaInference.VECTOR_NAME.matcher(column).matches() || ColumnProfile.fitsFloats(value);
      default -> true;
    };
  }

  /// Returns null unless `value` is a string, or bytes in UTF-8.
  static @Nullable String decode(JsonNode value) {
    try {
      return value.isBinary()
          ? StandardCharsets.UTF_8
              .newDecoder()
              .decode(ByteBuffer.wrap(value.binaryValue()))
              .toString()
          : value.stringValue(/* defaultValue= */ null);
    } catch (CharacterCodingException _) {
      return null;
    }
  }
}
