package io.elanus.common.ingest;

import io.elanus.base.column.ArrayRows;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.StructSchema;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;
import tools.jackson.databind.node.POJONode;
import tools.jackson.databind.util.RawValue;

/// JSON rows from a REST request or an import file, converted to columns. Keys that are not schema
/// fields go to the dynamic field. Errors that Milvus also reports keep its wording.
///
/// @param columns one column per field that occurs in the input; [RowAssembler] decides whether the
///   others may be missing
/// @param rows the row count of every column
public record JsonRows(List<NamedColumn> columns, int rows) {

  /// Detects Java's type suffixes, because the JDK's parsers would accept `5d` and `5f` as 5.
  private static final Pattern JAVA_SUFFIX = Pattern.compile("[dDfF]");

  private static final int MAX_QUOTED_CHARS = 256;

  /// The operation that the rows belong to, which determines the parsing rules.
  public enum Mode {
    /// Rows must not contain an auto-id primary key.
    INSERT,
    /// Rows may contain an auto-id primary key.
    UPSERT,
    /// Any field may be omitted, but all rows must have the same fields.
    PARTIAL,
    /// Rows may contain `$meta` itself. Unknown keys are ignored if there is no dynamic field.
    IMPORT,

    /// Like [#IMPORT], for rows that a server has returned. Their arrays may hold NaN and infinity,
    /// as those of a gRPC insert may.
    COPY;

    private boolean isFromFile() {
      return this == IMPORT || this == COPY;
    }
  }

  /// Converts a JSON array of rows, or a single row, like [#read(CollectionSchema, List, Mode)].
  public static JsonRows read(CollectionSchema schema, JsonNode data, Mode mode) {
    return read(schema, data.isArray() ? data.valueStream().toList() : List.of(data), mode);
  }

  /// Converts one JSON object per row.
  ///
  /// @throws DbException `INVALID_INSERT_DATA` if a row does not match the schema,
  ///   `PARAMETER_INVALID` if the rows of a partial update have different fields
  public static JsonRows read(CollectionSchema schema, List<JsonNode> input, Mode mode) {
    for (JsonNode row : input) {
      if (!row.isObject()) {
        throw invalidData("data must contain JSON objects, got " + row);
      }
    }
    List<JsonNode> rows =
        schema.structs().isEmpty()
            ? input
            : input.stream().map(row -> flattenStructs(schema, row)).toList();
    FieldSchema key = schema.primaryKey();
    List<NamedColumn> columns = new ArrayList<>();
    TreeSet<String> fieldNames = new TreeSet<>();
    for (FieldSchema field : schema.fields()) {
      if (field.isDynamic()) {
        continue;
      }
      fieldNames.add(field.name());
      long rowsWithField = rows.stream().filter(row -> hasValue(field, row)).count();
      boolean isSupplied = rowsWithField > 0;
      if (field.equals(key) && key.isAutoId() && mode == Mode.INSERT && isSupplied) {
        throw invalidData(
            "no need to pass pk field(" + key.name() + ") when autoid==true in insert");
      }
      if (isSupplied && rowsWithField < rows.size() && mode == Mode.PARTIAL) {
        // Rows that omit the field would have their stored value overwritten.
        throw DbException.invalid(
            "all rows of a partial update must have the same fields: column %s has length %d, expected %d"
                .formatted(field.name(), rowsWithField, rows.size()));
      }
      if (isSupplied) {
        columns.add(NamedColumn.of(field, column(field, rows, mode).build()));
      }
    }
    if (schema.dynamicFieldEnabled() || !mode.isFromFile()) {
      addDynamic(schema, rows, fieldNames, columns, mode);
    }
    return new JsonRows(columns, rows.size());
  }

  /// Returns a copy of `row` in which each array of structs is replaced by one array per member,
  /// keyed by the member's field name.
  private static JsonNode flattenStructs(CollectionSchema schema, JsonNode row) {
    ObjectNode out = JsonNodeFactory.instance.objectNode();
    row.properties().forEach(member -> out.set(member.getKey(), member.getValue()));
    for (StructSchema struct : schema.structs()) {
      JsonNode elements = out.remove(struct.name());
      if (elements == null) {
        continue;
      }
      if (!elements.isArray() && !elements.isNull()) {
        throw invalidData(
            "field " + struct.name() + " must be an array of objects, got " + elements);
      }
      for (FieldSchema field : schema.membersOf(struct)) {
        out.set(field.name(), elements.isNull() ? elements : memberValues(struct, field, elements));
      }
    }
    return out;
  }

  private static ArrayNode memberValues(StructSchema struct, FieldSchema field, JsonNode elements) {
    ArrayNode values = JsonNodeFactory.instance.arrayNode();
    for (JsonNode element : elements) {
      @Nullable JsonNode value = element.get(struct.memberName(field));
      if (value == null) {
        throw invalidData("an element of " + struct.name() + " has no " + struct.memberName(field));
      }
      values.add(value);
    }
    return values;
  }

  /// Returns whether `row` supplies `field`. Null and the empty string do not count for an auto id
  /// or a function output, because clients that serialize objects send them as placeholders.
  private static boolean hasValue(FieldSchema field, JsonNode row) {
    JsonNode value = row.get(field.name());
    if (value == null) {
      return false;
    }
    boolean blank = value.isNull() || (value.isString() && value.stringValue().isEmpty());
    return !blank || !(field.isAutoId() || field.flags().functionOutput());
  }

  private static ColumnBuilder column(FieldSchema field, List<JsonNode> rows, Mode mode) {
    DataType clientType = field.type().clientType();
    ColumnBuilder out = new ColumnBuilder(clientType, field.dim(), rows.size());
    boolean mayBeNull = field.isNullable() || field.defaultValue() != null;
    for (JsonNode row : rows) {
      @Nullable JsonNode value = row.get(field.name());
      // In a JSON field that cannot be null, `null` is an ordinary document.
      if (value == null || (value.isNull() && (mayBeNull || field.type() != DataType.JSON))) {
        if (!mayBeNull) {
          throw mismatch(field, value);
        }
        out.addNull();
      } else {
        add(
            field,
            mode.isFromFile() ? value : RestValues.canonical(field.type(), value),
            mode,
            out);
      }
    }
    return out;
  }

  private static void add(FieldSchema field, JsonNode value, Mode mode, ColumnBuilder out) {
    switch (field.type().kind()) {
      case BOOLEAN -> {
        if (!value.isBoolean()) {
          throw mismatch(field, value);
        }
        out.addBool(value.booleanValue());
      }
      case INTEGER ->
          out.addInteger(
              parseInteger(field, value, field.type().minValue(), field.type().maxValue()));
      case FLOAT -> out.addFloat((float) parseFloating(field, value));
      case DOUBLE -> out.addDouble(parseFloating(field, value));
      case STRING -> {
        if (!value.isString()) {
          throw mismatch(field, value);
        }
        out.addString(requireWellFormed(field.name(), value.stringValue()));
      }
      case JSON -> out.addString(jsonText(field.name(), value));
      case ARRAY -> addArray(field, value, mode, out);
      case FLOAT_VECTOR, BYTE_VECTOR, SPARSE_VECTOR -> out.addBytes(parseVector(field, value));
      case VECTOR_ARRAY -> {
        ByteArrayOutputStream vectors = new ByteArrayOutputStream();
        for (JsonNode item : value) {
          vectors.writeBytes(parseVector(field.element(), item));
        }
        out.addBytes(vectors.toByteArray());
      }
      case STRUCT_ARRAY ->
          throw DbException.withMessageSuffix(
              ErrorCode.UNIMPLEMENTED, "REST input of " + field.type().wireName());
    }
  }

  private static long parseInteger(FieldSchema field, JsonNode value, long min, long max) {
    long number;
    try {
      number =
          value.isIntegralNumber() && value.canConvertToLong()
              ? value.longValue()
              : Long.parseLong(value.isString() ? value.stringValue() : value.toString());
    } catch (NumberFormatException e) {
      throw mismatch(field, value).causedBy(e);
    }
    if (number < min || number > max) {
      throw mismatch(field, value);
    }
    return number;
  }

  private static double parseFloating(FieldSchema field, JsonNode value) {
    if (value.isNumber()) {
      return JsonText.toDouble(value);
    }
    String text = value.isString() ? value.stringValue() : value.toString();
    if (JAVA_SUFFIX.matcher(text).find()) {
      throw mismatch(field, value);
    }
    try {
      // Rounding to double first would change the last bit of some floats.
      return field.type() == DataType.DOUBLE ? Double.parseDouble(text) : Float.parseFloat(text);
    } catch (NumberFormatException e) {
      throw mismatch(field, value).causedBy(e);
    }
  }

  /// Returns a vector in column encoding. Binary file formats supply that encoding directly.
  private static byte[] parseVector(FieldSchema field, JsonNode value) {
    if (value.isBinary() && value.binaryValue().length == field.type().widthBytes(field.dim())) {
      return value.binaryValue();
    }
    if (field.type() == DataType.FLOAT_VECTOR) {
      return parseFloatVector(field, value);
    }
    byte[] vector = VectorJson.parse(field, value);
    if (vector == null) {
      throw mismatch(field, value);
    }
    return vector;
  }

  private static byte[] parseFloatVector(FieldSchema field, JsonNode value) {
    if (!value.isArray()) {
      throw mismatch(field, value);
    }
    if (value.size() != field.dim()) {
      throw invalidData(
          "the length("
              + value.size()
              + ") of float vector "
              + field.name()
              + " should be the dimension "
              + field.dim());
    }
    if (value instanceof NumberArray numbers) {
      return numbers.toFloatBytes();
    }
    ByteBuffer vector = ByteBuffer.allocate(4 * value.size()).order(ByteOrder.LITTLE_ENDIAN);
    for (JsonNode number : value) {
      vector.putFloat((float) parseFloating(field, number));
    }
    return vector.array();
  }

  /// Appends an array. Unlike scalar values, elements are never parsed from strings.
  private static void addArray(FieldSchema field, JsonNode value, Mode mode, ColumnBuilder out) {
    if (!value.isArray()) {
      throw mismatch(field, value);
    }
    DataType element = field.arrayElement();
    ArrayRows.Writer array = new ArrayRows.Writer(element);
    for (JsonNode item : value) {
      if (element == DataType.VARCHAR && item.isString()) {
        array.addString(requireWellFormed(field.name(), item.stringValue()));
      } else if (element == DataType.BOOL && item.isBoolean()) {
        array.addBool(item.booleanValue());
      } else if (element.isFloating()
          && item.isNumber()
          && (mode == Mode.COPY || isFinite(element, item))) {
        array.addReal(JsonText.toDouble(item));
      } else if (element.isInteger() && fits(element, item)) {
        array.addInteger(item.longValue());
      } else {
        throw mismatch(field, value);
      }
    }
    out.addBytes(array.finish());
  }

  private static boolean isFinite(DataType element, JsonNode number) {
    double value = JsonText.toDouble(number);
    return Double.isFinite(element == DataType.FLOAT ? (float) value : value);
  }

  /// Returns whether `value` is in the range of the type `integer`, that is, whether sign-extending
  /// its low bits leaves it unchanged.
  private static boolean fits(DataType integer, JsonNode value) {
    int unusedBits = 64 - 8 * integer.widthBytes(/* dim= */ 0);
    return value.isIntegralNumber()
        && value.canConvertToLong()
        && value.longValue() << unusedBits >> unusedBits == value.longValue();
  }

  /// Collects each row's keys that are not in `fieldNames` into the dynamic field, and appends its
  /// column to `columns`. Adds nothing if no row has such a key.
  private static void addDynamic(
      CollectionSchema schema,
      List<JsonNode> rows,
      Set<String> fieldNames,
      List<NamedColumn> columns,
      Mode mode) {
    boolean hasDynamicKeys = false;
    ColumnBuilder out = new ColumnBuilder(DataType.JSON, /* dim= */ 0, rows.size());
    for (JsonNode row : rows) {
      ObjectNode dynamic = JsonNodeFactory.instance.objectNode();
      for (Map.Entry<String, JsonNode> member : row.properties()) {
        if (mode.isFromFile() && member.getKey().equals(CollectionSchema.DYNAMIC_FIELD)) {
          for (Map.Entry<String, JsonNode> inner :
              parseDynamicField(member.getValue()).properties()) {
            addOnce(dynamic, inner.getKey(), inner.getValue());
          }
        } else if (!fieldNames.contains(member.getKey())) {
          addOnce(
              dynamic, member.getKey(), requireRepresentable(member.getKey(), member.getValue()));
        }
      }
      hasDynamicKeys |= !dynamic.isEmpty();
      out.addString(requireWellFormed(CollectionSchema.DYNAMIC_FIELD, dynamic.toString()));
    }
    if (!hasDynamicKeys) {
      return;
    }
    if (!schema.dynamicFieldEnabled()) {
      throw invalidData("has pass more fields without dynamic schema, please check it");
    }
    columns.add(new NamedColumn(CollectionSchema.DYNAMIC_FIELD, /* dynamic= */ true, out.build()));
  }

  private static void addOnce(ObjectNode dynamic, String key, JsonNode value) {
    if (dynamic.has(key)) {
      throw invalidData("duplicated key is not allowed, key=" + key);
    }
    dynamic.set(key, value);
  }

  /// Parses the `$meta` value of an import file: an object, or a string that contains one.
  private static ObjectNode parseDynamicField(JsonNode value) {
    JsonNode parsed = value;
    if (value.isString()) {
      try {
        parsed = ExactJson.VERBATIM.read(value.stringValue());
      } catch (JacksonException e) {
        throw invalidData(
                CollectionSchema.DYNAMIC_FIELD + " is not valid JSON: " + e.getOriginalMessage())
            .causedBy(e);
      }
    }
    if (parsed.isNull()) {
      return JsonNodeFactory.instance.objectNode();
    }
    if (parsed instanceof ObjectNode members) {
      requireRepresentable(CollectionSchema.DYNAMIC_FIELD, members);
      return members;
    }
    throw invalidData(CollectionSchema.DYNAMIC_FIELD + " should be a JSON object, got " + value);
  }

  /// Serializes the value of a JSON field. A string that contains a JSON document is stored as that
  /// document, because REST returns JSON fields in this form.
  private static String jsonText(String name, JsonNode value) {
    boolean isDocument =
        value.isString()
            && JsonText.findValueError(value.stringValue().getBytes(StandardCharsets.UTF_8))
                == null;
    return requireWellFormed(
        name, isDocument ? value.stringValue() : requireRepresentable(name, value).toString());
  }

  /// Rejects unpaired surrogates, which encoding to UTF-8 would replace with question marks.
  private static String requireWellFormed(String name, String text) {
    int offset = 0;
    while (offset < text.length()) {
      int codePoint = text.codePointAt(offset);
      if (codePoint >= Character.MIN_SURROGATE && codePoint <= Character.MAX_SURROGATE) {
        throw invalidData(
            "field " + name + " contains an unpaired surrogate; expected valid Unicode");
      }
      offset += Character.charCount(codePoint);
    }
    return text;
  }

  /// Returns `value` after checking that JSON can represent all of it. Otherwise it would be
  /// serialized as a string.
  private static JsonNode requireRepresentable(String name, JsonNode value) {
    if ((value.isDouble() || value.isFloat()) && !Double.isFinite(value.doubleValue())) {
      throw invalidData(
          "field "
              + name
              + (Double.isNaN(value.doubleValue())
                  ? " holds NaN, which JSON cannot represent"
                  : " holds a number beyond the range of a double"));
    }
    if (value instanceof POJONode node && !(node.getPojo() instanceof RawValue)) {
      throw invalidData("field " + name + " holds " + node.getPojo());
    }
    for (JsonNode member : value) {
      requireRepresentable(name, member);
    }
    return value;
  }

  private static DbException mismatch(FieldSchema field, @Nullable JsonNode actual) {
    return invalidData(
        "field "
            + field.name()
            + ": invalid parameter[expected="
            + field.type().wireName()
            + (field.type() == DataType.ARRAY ? " of " + field.arrayElement().wireName() : "")
            + "][actual="
            + abbreviate(String.valueOf(actual))
            + "]");
  }

  private static String abbreviate(String text) {
    return text.length() <= MAX_QUOTED_CHARS ? text : text.substring(0, MAX_QUOTED_CHARS) + "...";
  }

  private static DbException invalidData(String reason) {
    return DbException.withExactMessage(
        ErrorCode.INVALID_INSERT_DATA, ErrorCode.INVALID_INSERT_DATA.text() + ", error: " + reason);
  }
}
