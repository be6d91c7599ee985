package io.elanus.cli.source;

import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.common.ingest.ExactJson;
import java.math.BigDecimal;
import java.nio.charset.StandardCharsets;
import java.util.Collections;
import java.util.EnumMap;
import java.util.EnumSet;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.JsonNodeFactory;

/// Statistics of the sampled values of one column.
///
/// Not thread-safe.
final class ColumnProfile {
  /// The kinds of values, from which the type of a field is derived.
  enum Kind {
    BOOLEAN,
    INTEGER,
    REAL,
    STRING,
    EMPTY_LIST,
    INTEGER_LIST,
    REAL_LIST,
    STRING_LIST,
    BOOLEAN_LIST,
    /// An object, or a list of mixed or nested values.
    DOCUMENT
  }

  /// Leading zeros and plus signs mark a string, such as a postal code or a phone number.
  private static final Pattern INTEGER = Pattern.compile("-?(0|[1-9][0-9]*)");

  private static final Pattern REAL =
      Pattern.compile(
          "-?(0|[1-9][0-9]*)?(\\.[0-9]+)?(?<=[0-9])\\.?([eE]([0-9]{1,2}|[-+][0-9]{1,3}))?");
  private static final Pattern NONZERO = Pattern.compile("[-0.]*[1-9]");
  private static final Set<Kind> NUMBER_LISTS =
      EnumSet.of(Kind.INTEGER_LIST, Kind.REAL_LIST, Kind.EMPTY_LIST);

  private static final Set<DataType> NARROW_NUMBERS =
      Set.of(DataType.INT8, DataType.INT16, DataType.INT32, DataType.FLOAT);

  /// The spellings of a missing value that pandas, R and databases write.
  private static final Set<String> NULL_MARKERS =
      Set.of(
          "", "NA", "N/A", "n/a", "#N/A", "#NA", "<NA>", "NaN", "nan", "-NaN", "-nan", "NULL",
          "null", "None", "\\N");

  /// The average length from which a text says enough for a model.
  private static final int MIN_PROSE_CHARS = 40;

  private static final int TOKEN_CHARS = 8;

  private final Map<Kind, Integer> counts = new EnumMap<>(Kind.class);
  private final Map<Kind, String> firstLocations = new EnumMap<>(Kind.class);
  private final Map<Integer, Integer> listLengths = new TreeMap<>();
  private final Set<String> distinctKeys = new HashSet<>();
  private boolean isText;
  private @Nullable String firstInexact;
  private boolean hasLargeElements;
  private boolean hasBytes;
  private boolean hasNestedText;
  private int markers;
  private int values;
  private long characters;
  private int maxBytes;
  private final LanguageProfile language = new LanguageProfile();

  void add(JsonNode raw, Row row, boolean mayBeKey) {
    isText |= row.isText();
    if (raw.isNull()) {
      return;
    }
    if (mayBeKey) {
      distinctKeys.add(raw.toString());
    }
    if (row.isText() && isNullMarker(raw.stringValue())) {
      markers++;
      return;
    }
    values++;
    JsonNode value = row.isText() ? parse(raw.stringValue()) : raw;
    Kind kind = kindOf(value);
    if (counts.merge(kind, 1, Integer::sum) == 1) {
      firstLocations.put(kind, row.location());
    }
    if (firstInexact == null && !fitsDouble(value)) {
      firstInexact = row.location();
    }
    if (value.isArray()) {
      listLengths.merge(value.size(), 1, Integer::sum);
      hasLargeElements |=
          kind == Kind.INTEGER_LIST
              && value
                  .valueStream()
                  .anyMatch(element -> (long) (float) element.longValue() != element.longValue());
    }
    hasNestedText |= kind == Kind.STRING_LIST || kind == Kind.DOCUMENT;
    if (raw.isString()) {
      addText(raw.stringValue(), kind == Kind.STRING);
    } else if (raw.isBinary()) {
      String text = RowConverter.decode(raw.binaryValue());
      hasBytes |= text == null;
      addText(text == null ? raw.asString() : text, /* isWords= */ text != null);
    } else if (raw.isContainer() && (hasNestedText || raw.size() > SchemaInference.MAX_CAPACITY)) {
      addText(raw.toString(), /* isWords= */ false);
    }
  }

  /// Returns whether a CSV cell stands for null unless its column has strings, in which `NA` may be
  /// Namibia.
  static boolean isNullMarker(String cell) {
    return NULL_MARKERS.contains(cell.strip());
  }

  boolean hasNullMarkers() {
    return markers > 0;
  }

  /// Returns whether a value has bytes that are not UTF-8.
  boolean hasBytes() {
    return hasBytes;
  }

  /// Returns whether the values or their members may have keywords.
  boolean hasWords() {
    return values == 0 || hasNestedText || (language.hasLetters() && !hasBytes);
  }

  boolean isComplete(int rows) {
    return values + markers == rows;
  }

  boolean isProse() {
    return characters >= (long) MIN_PROSE_CHARS * values;
  }

  private void addText(String text, boolean isWords) {
    maxBytes = Math.max(maxBytes, text.getBytes(StandardCharsets.UTF_8).length);
    if (isWords) {
      // Links and identifiers are long, but nobody searches them by meaning.
      boolean isToken = text.chars().allMatch(each -> each > ' ' && each < 0x80);
      characters += isToken ? Math.min(text.length(), TOKEN_CHARS) : text.length();
      language.add(text);
    }
  }

  /// Returns a measure of how much prose the column has.
  long proseLength() {
    return type().isString() && !hasBytes
        ? (language.hasLetters() ? characters : Math.min(characters, 1))
        : 0;
  }

  /// Returns the type of a field that holds the values as strings.
  DataType stringType() {
    return maxBytes > SchemaInference.MAX_LENGTH ? DataType.TEXT : DataType.VARCHAR;
  }

  LanguageProfile language() {
    return language;
  }

  /// Returns the value that a CSV cell stands for, which is a string unless it looks like another.
  static JsonNode parse(String cell) {
    String text = cell.strip();
    JsonNodeFactory nodes = JsonNodeFactory.instance;
    try {
      if (text.startsWith("[") || text.startsWith("{")) {
        return ExactJson.DOUBLE.read(text);
      } else if (text.equalsIgnoreCase("true") || text.equalsIgnoreCase("false")) {
        return nodes.booleanNode(Boolean.parseBoolean(text));
      } else if (INTEGER.matcher(text).matches()) {
        return nodes.numberNode(Long.parseLong(text));
      }
      double real = REAL.matcher(text).matches() ? Double.parseDouble(text) : Double.NaN;
      boolean underflows = real == 0 && NONZERO.matcher(text).lookingAt();
      return Double.isFinite(real) && !underflows ? nodes.numberNode(real) : nodes.stringNode(cell);
    } catch (JacksonException | NumberFormatException e) {
      return nodes.stringNode(cell);
    }
  }

  /// Returns false if `value` is or contains an integer or a decimal that a `double` would round.
  static boolean fitsDouble(JsonNode value) {
    if (value.isArray()) {
      return value.valueStream().allMatch(ColumnProfile::fitsDouble);
    }
    if (!value.isIntegralNumber() && !value.isBigDecimal()) {
      return true;
    }
    double rounded = value.numberValue().doubleValue();
    return Double.isFinite(rounded)
        && (value.isIntegralNumber() ? new BigDecimal(rounded) : BigDecimal.valueOf(rounded))
                .compareTo(value.decimalValue())
            == 0;
  }

  private static Kind kindOf(JsonNode value) {
    if (!value.isArray()) {
      return value.isBoolean()
          ? Kind.BOOLEAN
          : value.isIntegralNumber()
              ? (value.canConvertToLong() ? Kind.INTEGER : Kind.DOCUMENT)
              : value.isNumber()
                  ? Kind.REAL
                  : value.isObject() || value.isNull() ? Kind.DOCUMENT : Kind.STRING;
    }
    Set<Kind> elements = EnumSet.noneOf(Kind.class);
    value.forEach(element -> elements.add(kindOf(element)));
    if (elements.isEmpty()) {
      return Kind.EMPTY_LIST;
    } else if (EnumSet.of(Kind.INTEGER, Kind.REAL).containsAll(elements)) {
      return elements.contains(Kind.REAL) ? Kind.REAL_LIST : Kind.INTEGER_LIST;
    }
    return elements.equals(Set.of(Kind.STRING))
        ? Kind.STRING_LIST
        : elements.equals(Set.of(Kind.BOOLEAN)) ? Kind.BOOLEAN_LIST : Kind.DOCUMENT;
  }

  private boolean hasOnly(Kind... kinds) {
    return values > 0 && Set.of(kinds).containsAll(counts.keySet());
  }

  /// Returns whether the values are of the kind that `field` holds. One that is out of its range or
  /// malformed is an invalid row, and no reason for another type.
  boolean fits(FieldSchema field) {
    return values == 0
        || isDeclared(field)
        || switch (field.type().kind()) {
          case BOOLEAN -> hasOnly(Kind.BOOLEAN);
          case INTEGER -> hasOnly(Kind.INTEGER);
          case FLOAT, DOUBLE -> hasOnly(Kind.INTEGER, Kind.REAL);
          case STRING ->
              (field.type() != DataType.VARCHAR || stringType() == DataType.VARCHAR)
                  && (isText || type().isString() || hasOnly(Kind.INTEGER, Kind.STRING));
          case ARRAY -> fitsList(field.arrayElement());
          case JSON, FLOAT_VECTOR, BYTE_VECTOR, SPARSE_VECTOR -> true;
          case VECTOR_ARRAY, STRUCT_ARRAY -> false;
        };
  }

  /// Returns whether inference cannot have chosen `field`, so that only `--type` may change it.
  static boolean isDeclared(FieldSchema field) {
    return field.flags().partitionKey()
        || field.flags().clusteringKey()
        || NARROW_NUMBERS.contains(field.type());
  }

  /// Returns whether the values are CSV cells that a new field would hold as strings.
  boolean hasTextCells() {
    return isText && type().isString();
  }

  private boolean fitsList(DataType element) {
    if (element.isFloating()) {
      return hasOnly(Kind.EMPTY_LIST, Kind.INTEGER_LIST, Kind.REAL_LIST);
    }
    return hasOnly(
        Kind.EMPTY_LIST,
        element.isInteger()
            ? Kind.INTEGER_LIST
            : element == DataType.BOOL ? Kind.BOOLEAN_LIST : Kind.STRING_LIST);
  }

  /// Returns whether each of `rows` rows has another integer or string.
  boolean isUnique(int rows) {
    return distinctKeys.size() == rows
        && ((type() == DataType.INT64 && markers == 0) || type() == DataType.VARCHAR);
  }

  /// Returns whether most values are lists of numbers. The others are then invalid rows.
  boolean hasNumberLists() {
    // Integers that a float would round are ids rather than coordinates.
    return !hasLargeElements
        && dimension() >= 2
        && 2 * NUMBER_LISTS.stream().mapToInt(kind -> counts.getOrDefault(kind, 0)).sum() > values;
  }

  /// Returns whether nearly all values are lists of the same number of fractions.
  boolean looksLikeVectors() {
    return hasNumberLists()
        && counts.containsKey(Kind.REAL_LIST)
        && listLengths.getOrDefault(dimension(), 0) >= 0.9 * values;
  }

  /// Returns the most frequent length of the lists.
  int dimension() {
    return listLengths.entrySet().stream()
        .max(Map.Entry.comparingByValue())
        .map(Map.Entry::getKey)
        .orElse(0);
  }

  /// Returns the narrowest type of a scalar field that holds all values.
  DataType type() {
    if (hasOnly(Kind.BOOLEAN)) {
      return DataType.BOOL;
    } else if (roundedNumber() != null) {
      return isText && listLengths.isEmpty() ? DataType.VARCHAR : DataType.JSON;
    } else if (hasOnly(Kind.INTEGER, Kind.REAL)) {
      return counts.containsKey(Kind.REAL) ? DataType.DOUBLE : DataType.INT64;
    } else if (elementType() != null
        && Collections.max(listLengths.keySet()) <= SchemaInference.MAX_CAPACITY) {
      return DataType.ARRAY;
    }
    boolean isString =
        isText ? values == 0 || counts.containsKey(Kind.STRING) : hasOnly(Kind.STRING);
    // A JSON field has the same limit as a VarChar.
    return isString || stringType() == DataType.TEXT ? stringType() : DataType.JSON;
  }

  /// Returns the type of the elements if all values are lists of one, and otherwise null.
  @Nullable DataType elementType() {
    if (hasOnly(Kind.EMPTY_LIST)) {
      return null;
    } else if (hasOnly(Kind.INTEGER_LIST, Kind.REAL_LIST, Kind.EMPTY_LIST)) {
      return counts.containsKey(Kind.REAL_LIST) ? DataType.DOUBLE : DataType.INT64;
    }
    return hasOnly(Kind.STRING_LIST, Kind.EMPTY_LIST)
        ? DataType.VARCHAR
        : hasOnly(Kind.BOOLEAN_LIST, Kind.EMPTY_LIST) ? DataType.BOOL : null;
  }

  /// Returns where the first string is, if a few strings keep the column from being numeric.
  @Nullable String strayString() {
    int numbers = counts.getOrDefault(Kind.INTEGER, 0) + counts.getOrDefault(Kind.REAL, 0);
    return 2 * numbers > values ? firstLocations.get(Kind.STRING) : null;
  }

  /// Returns the location of a number that keeps a column with fractions from being Double, or
  /// null.
  @Nullable String roundedNumber() {
    boolean hasFractions =
        counts.containsKey(Kind.REAL)
            ? hasOnly(Kind.INTEGER, Kind.REAL)
            : counts.containsKey(Kind.REAL_LIST) && NUMBER_LISTS.containsAll(counts.keySet());
    return hasFractions ? firstInexact : null;
  }
}
