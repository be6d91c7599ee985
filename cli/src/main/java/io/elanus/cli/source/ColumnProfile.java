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
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ArrayNode;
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

  /// Telephone numbers and addresses look like hundreds of millions.
  private static final Pattern GROUPED_CODE = Pattern.compile("\\d{3}(?:[ .]\\d{3}){2,4}");

  /// `1,2` may also list two integers, whereas `1,05` and `1.299,5` do not.
  private static final Pattern SHORT_LIST = Pattern.compile("[-−]?\\d+(,(0|[1-9]\\d*))?");

  /// NumPy prints only the ends of an array of more than 1,000 numbers.
  private static final Pattern SHORTENED =
      Pattern.compile("\\[[-+\\d.e\\s]{1,99}\\s\\.\\.\\.\\s[-+\\d.e\\s]{1,99}]");

  /// An element of a list, as NumPy 2 prints it.
  private static final Pattern NUMPY_SCALAR = Pattern.compile("np\\.\\w{1,9}\\((\\S{1,40}?)\\),?");

  /// No vector and no JSON value is longer, and the tree of a longer cell could fill the heap.
  private static final int MAX_PARSED_CHARS = 1 << 20;

  private static final Set<Kind> NUMBER_LISTS =
      EnumSet.of(Kind.INTEGER_LIST, Kind.REAL_LIST, Kind.EMPTY_LIST);

  private static final Set<DataType> NARROW_NUMBERS =
      Set.of(DataType.INT8, DataType.INT16, DataType.INT32, DataType.FLOAT);

  /// The spellings of a missing value that pandas, R, Excel and databases write, in lower case.
  private static final Set<String> NULL_MARKERS =
      Set.of(
          "", "na", "n/a", "#n/a", "#na", "<na>", "nan", "-nan", "null", "none", "#div/0!",
          "#value!", "#ref!", "#num!", "#name?", "#null!", "\\n");

  /// The average length from which a text says enough for a model.
  private static final int MIN_PROSE_CHARS = 40;

  private static final int TOKEN_CHARS = 8;

  /// The location of the first number that only one mark can read, by that mark.
  final Map<DecimalMark, String> marks = new EnumMap<>(DecimalMark.class);

  /// The location of the first number such as `1.234`, by its separator. These count as integers.
  final Map<Character, String> ambiguous = new TreeMap<>();

  /// The location of the first list whose middle NumPy has left out.
  @Nullable String firstShortened;

  /// The location of the first value such as `1,2`, if the column is text because of that.
  @Nullable String firstList;

  /// Whether every number so far could be a [#SHORT_LIST].
  boolean mayBeLists = true;

  private final Map<Kind, Integer> counts = new EnumMap<>(Kind.class);
  private final Map<Kind, String> firstLocations = new EnumMap<>(Kind.class);
  private final Map<Integer, Integer> listLengths = new TreeMap<>();
  private final Set<String> distinctKeys = new HashSet<>();
  private boolean isText;
  private @Nullable String firstInexact;
  private int groupedCodes;
  private final Set<Kind> largeLists = EnumSet.noneOf(Kind.class);
  private boolean hasBytes;
  private boolean hasNestedText;
  private int markers;
  private int values;
  private long characters;
  private int maxBytes;
  private final LanguageProfile language = new LanguageProfile();

  /// Adds `raw`, which is or stands for `value`.
  void add(JsonNode raw, JsonNode value, Row row, boolean mayBeKey) {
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
    Kind kind = kindOf(value);
    counts.merge(kind, 1, Integer::sum);
    firstLocations.computeIfAbsent(kind, _ -> row.location());
    String text = raw.stringValue(/* defaultValue= */ "");
    if (firstShortened == null && text.startsWith("[") && SHORTENED.matcher(text).matches()) {
      firstShortened = row.location();
    }
    if (firstInexact == null && !fitsDouble(value)) {
      firstInexact = row.location();
    }
    if (value.isArray()) {
      listLengths.merge(value.size(), 1, Integer::sum);
      if (!fitsFloats(value)) {
        largeLists.add(kind);
      }
    }
    hasNestedText |= kind == Kind.STRING_LIST || kind == Kind.DOCUMENT;
    if (raw.isString()) {
      addText(text, kind == Kind.STRING);
    } else if (raw.isBinary()) {
      String decoded = RowConverter.decode(raw);
      hasBytes |= decoded == null;
      addText(decoded == null ? raw.asString() : decoded, /* isWords= */ decoded != null);
    } else if (raw.isContainer() && (hasNestedText || raw.size() > SchemaInference.MAX_CAPACITY)) {
      addText(raw.toString(), /* isWords= */ false);
    }
  }

  /// Counts a kind that only the whole column shows.
  void add(Kind kind, String location) {
    counts.merge(kind, 1, Integer::sum);
    firstLocations.putIfAbsent(kind, location);
  }

  /// Notes which mark the number `text` needs.
  void addMark(String text, Row row) {
    groupedCodes += text.length() > TOKEN_CHARS && GROUPED_CODE.matcher(text).matches() ? 1 : 0;
    mayBeLists = mayBeLists && SHORT_LIST.matcher(text).matches();
    int last = Math.max(text.lastIndexOf('.'), text.lastIndexOf(','));
    if (last >= 0) {
      // A separator that occurs twice groups thousands.
      boolean isMark = text.indexOf(text.charAt(last)) == last;
      marks.computeIfAbsent(
          (text.charAt(last) == '.') == isMark ? DecimalMark.POINT : DecimalMark.COMMA,
          _ -> row.location());
    }
  }

  /// Makes the column text if its numbers contradict each other or are codes, and returns its
  /// [#marks] otherwise.
  Set<DecimalMark> settleMarks() {
    if (marks.size() > 1) {
      add(Kind.STRING, marks.getOrDefault(DecimalMark.COMMA, ""));
    } else if (groupedCodes > 0 && groupedCodes == values) {
      add(Kind.STRING, firstLocations.getOrDefault(Kind.INTEGER, ""));
    }
    return hasOnly(Kind.INTEGER, Kind.REAL) ? marks.keySet() : Set.of();
  }

  /// Makes the column text, because nothing shows that its commas are decimal marks.
  void keepCommas() {
    firstList = marks.remove(DecimalMark.COMMA);
    add(Kind.STRING, String.valueOf(firstList));
  }

  /// Returns whether a CSV cell stands for null unless its column has strings, in which `NA` may be
  /// Namibia.
  static boolean isNullMarker(String cell) {
    return cell.length() < MIN_PROSE_CHARS
        && NULL_MARKERS.contains(cell.strip().toLowerCase(Locale.ROOT));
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
  ///
  /// @param mark null for whichever reads the cell
  static JsonNode parse(String cell, @Nullable DecimalMark mark) {
    String text = cell.strip();
    JsonNodeFactory nodes = JsonNodeFactory.instance;
    JsonNode value;
    if (text.equalsIgnoreCase("true") || text.equalsIgnoreCase("false")) {
      value = nodes.booleanNode(Boolean.parseBoolean(text));
    } else if ((text.startsWith("[") || text.startsWith("{"))
        && text.length() <= MAX_PARSED_CHARS) {
      try {
        value = ExactJson.LOSSLESS.read(text);
      } catch (JacksonException e) {
        value = text.startsWith("[") && text.endsWith("]") ? printedArray(text) : null;
      }
    } else {
      value = Objects.requireNonNullElse(mark, DecimalMark.POINT).read(text);
      value = value == null && mark == null ? DecimalMark.COMMA.read(text) : value;
    }
    return value == null ? nodes.stringNode(cell) : value;
  }

  /// Reads numbers that are separated by white space, as NumPy prints them, or returns null.
  private static @Nullable JsonNode printedArray(String text) {
    ArrayNode numbers = JsonNodeFactory.instance.arrayNode();
    String plain = NUMPY_SCALAR.matcher(text.substring(1, text.length() - 1)).replaceAll(" $1 ");
    for (String element : plain.strip().split("\\s+", -1)) {
      JsonNode number = element.contains(",") ? null : DecimalMark.POINT.read(element);
      if (number == null) {
        return null;
      }
      numbers.add(number);
    }
    return numbers;
  }

  /// Returns false if `value` is or contains an integer or a decimal that a `double` would round.
  static boolean fitsDouble(JsonNode value) {
    if (value.isArray()) {
      return value.valueStream().allMatch(ColumnProfile::fitsDouble);
    }
    if (value.isBigDecimal()) {
      return ExactJson.lossless(value.decimalValue().stripTrailingZeros()).isDouble();
    }
    double rounded = value.isIntegralNumber() ? value.numberValue().doubleValue() : 0;
    return Math.abs(rounded) < 0x1p53
        || (Double.isFinite(rounded)
            && new BigDecimal(rounded).compareTo(value.decimalValue()) == 0);
  }

  /// Returns false if a `float` would change the whole part of a number in `list`, not just round
  /// its fraction.
  static boolean fitsFloats(JsonNode list) {
    for (JsonNode each : list) {
      double value = each.isNumber() ? each.numberValue().doubleValue() : 0;
      if (Math.abs(value) > 0x1p24
          && (each.numberValue().floatValue() != value || !fitsDouble(each))) {
        return false;
      }
    }
    return true;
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
  private static boolean isDeclared(FieldSchema field) {
    return field.flags().partitionKey()
        || field.flags().clusteringKey()
        || NARROW_NUMBERS.contains(field.type());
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
    return !largeLists.contains(Kind.INTEGER_LIST)
        && dimension() >= 2
        && 2 * NUMBER_LISTS.stream().mapToInt(kind -> counts.getOrDefault(kind, 0)).sum() > values;
  }

  /// Returns whether nearly all values are lists of the same number of fractions.
  boolean looksLikeVectors() {
    return hasNumberLists()
        && largeLists.isEmpty()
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
    return 2 * numbers >= values ? firstLocations.get(Kind.STRING) : null;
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
