package io.elanus.cli.source;

import com.dynatrace.hash4j.hashing.HashStream64;
import com.dynatrace.hash4j.hashing.Hashing;
import io.elanus.base.column.Column;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.cli.client.CommandException;
import java.math.BigDecimal;
import java.util.ArrayDeque;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.StringJoiner;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;

/// Reads the rows of an input with the fields that the import itself computes: a key from their
/// content, a text from their columns, the number of a passage of a split text, and a checksum. A
/// schema marks these fields by their descriptions, so that a later import into the collection
/// computes them in the same way.
///
/// The hashes are stored, so changing them makes the next synchronization write every row.
///
/// Not thread-safe.
public final class DerivedFields {
  /// The description of a primary key that is derived from the row.
  static final String KEY = "hash of the row's content, from elanus import";

  /// The description of a field that holds the [#textOf] the row.
  static final String ROW_TEXT = "the row's columns as text, from elanus import";

  /// The description of a field that holds the [#wordsOf] the row.
  static final String ALL_TEXT = "the text of all columns, from elanus import";

  /// The description of the heading of documents that [Sections] splits.
  public static final String HEADINGS = "the headings above the passage, from elanus import";

  /// The preferred name of the [#checksumField].
  public static final String CHECKSUM_NAME = "_checksum";

  private static final String CHECKSUM = "checksum of a row that elanus import --sync maintains";
  private static final String PASSAGE = "number of the passage of ";

  private static final int MAX_PROBES = 64;

  /// The bits of a checksum that depend only on the key.
  private static final long TAG_MASK = 0xffff;

  private final Input.Cursor cursor;
  private final FieldSchema primaryKey;
  private final RowConverter converter;
  private final boolean hasDocuments;
  private final boolean lacksPages;
  private final boolean derivesKeys;
  private final @Nullable FieldSchema rowText;
  private final @Nullable FieldSchema passage;
  private final @Nullable FieldSchema checksum;
  private final KeySet keys = new KeySet();
  private final Queue<Row> ready = new ArrayDeque<>();

  /// The last key of each row that is repeated more than [#MAX_PROBES] times, by its first key.
  private final Map<Long, Long> lastRepeats = new HashMap<>();

  /// Reads from `cursor`, which must be at the first row of the input of `converter`.
  ///
  /// @param marksRows whether rows get a checksum, which lets a synchronization remove them
  public DerivedFields(Input.Cursor cursor, RowConverter converter, boolean marksRows) {
    CollectionSchema schema = converter.schema;
    this.cursor = cursor;
    this.converter = converter;
    this.hasDocuments = converter.input.passageColumn() != null;
    this.lacksPages = hasDocuments && schema.field(PassageReader.PAGE) == null;
    // The rows of an export have these fields already.
    boolean derives = !converter.input.isExport();
    this.primaryKey = schema.primaryKey();
    this.derivesKeys = derives && primaryKey.description().equals(KEY);
    this.rowText = derives ? joinedOf(schema) : null;
    this.passage = derives ? passageOf(schema) : null;
    this.checksum = marksRows ? checksumOf(schema) : null;
  }

  /// Returns a field that is null in the rows that others have written.
  public static FieldSchema checksumField(String name) {
    return FieldSchema.of(0, name, DataType.INT64)
        .withFlags(FieldSchema.Flags.NONE.nullable(true))
        .withDescription(CHECKSUM);
  }

  /// Returns the field that numbers the passages of the field `text`.
  static FieldSchema passageField(String name, String text) {
    return checksumField(name).withDescription(PASSAGE + text);
  }

  /// Returns whether the field with this description is a [#checksumField].
  public static boolean isChecksum(String description) {
    return description.equals(CHECKSUM);
  }

  public static @Nullable FieldSchema checksumOf(CollectionSchema schema) {
    return find(schema, DerivedFields::isChecksum);
  }

  public static @Nullable FieldSchema passageOf(CollectionSchema schema) {
    return find(schema, description -> description.startsWith(PASSAGE));
  }

  private static @Nullable FieldSchema find(CollectionSchema schema, Predicate<String> test) {
    return schema.fields().stream()
        .filter(field -> test.test(field.description()))
        .findFirst()
        .orElse(null);
  }

  /// Returns the next row, or null after the last one.
  public @Nullable Row next() {
    Row read = ready.isEmpty() ? cursor.next() : null;
    if (read != null && lacksPages) {
      read.values().remove(PassageReader.PAGE);
    }
    if (read != null && rowText != null) {
      JsonNode text = join(read, rowText.description(), converter::isStringColumn);
      read.values().putIfAbsent(rowText.name(), text);
      long sizeBytes = read.sizeBytes() + text.stringValue().length();
      read = read.with(read.values(), sizeBytes);
    }
    if (read != null && passage != null) {
      split(read, passage);
    } else if (read != null) {
      ready.add(read);
    }
    Row row = ready.poll();
    if (row != null && derivesKeys && !row.values().has(primaryKey.name())) {
      row.values().put(primaryKey.name(), keyOf(row));
    }
    if (row != null && checksum != null) {
      row.values().remove(checksum.name());
      long tag = tagOf(storedKey(row), primaryKey.type());
      row.values().put(checksum.name(), (hash(row.values()) & ~TAG_MASK) | tag);
    }
    return row;
  }

  /// Returns the value of the field with the `description` [#ROW_TEXT] or [#ALL_TEXT].
  static JsonNode join(Row row, String description, Predicate<String> isStringColumn) {
    return row.values()
        .stringNode(description.equals(ALL_TEXT) ? wordsOf(row, isStringColumn) : textOf(row));
  }

  /// Returns a string such as `count: 3, year: 2025`, whatever the order of the columns.
  private static String textOf(Row row) {
    StringJoiner text = new StringJoiner(", ");
    for (String column : new TreeSet<>(row.values().propertyNames())) {
      JsonNode value = row.values().path(column);
      if (!value.isNull()) {
        text.add(column + ": " + (value.isContainer() ? value.toString() : value.asString("")));
      }
    }
    return text.toString();
  }

  /// Returns the distinct strings of a row, also nested ones, on a line each. Short ones come
  /// first, because a model reads only the beginning.
  private static String wordsOf(Row row, Predicate<String> isStringColumn) {
    Set<String> words =
        new TreeSet<>(
            Comparator.comparingInt(String::length).thenComparing(Comparator.naturalOrder()));
    row.values()
        .forEachEntry((column, value) ->
            addWords(
                row.isText() && value.isString() && !isStringColumn.test(column)
                    ? ColumnProfile.parse(value.stringValue(), /* mark= */ null)
                    : value,
                words));
    return String.join("\n", words).strip();
  }

  private static void addWords(JsonNode value, Set<String> words) {
    String text = RowConverter.decode(value);
    if (text != null) {
      words.add(text);
    }
    value.forEach(member -> addWords(member, words));
  }

  /// Returns whether the field with this description only repeats or summarizes others.
  public static boolean isRedundant(String description) {
    return Set.of(CHECKSUM, ROW_TEXT, ALL_TEXT).contains(description);
  }

  /// Returns whether this description tells an import how to fill its field.
  static boolean isMarker(String description) {
    return isRedundant(description)
        || Set.of(KEY, HEADINGS, RowConverter.BASE64).contains(description)
        || description.startsWith(PASSAGE);
  }

  /// Returns whether the texts of the field `text` are split into passages.
  static boolean isSplit(CollectionSchema schema, String text) {
    return find(schema, (PASSAGE + text)::equals) != null;
  }

  /// Returns the field that joins the columns of a row, or null.
  static @Nullable FieldSchema joinedOf(CollectionSchema schema) {
    return find(schema, each -> each.equals(ROW_TEXT) || each.equals(ALL_TEXT));
  }

  /// Returns whether the field with this description is a derived primary key.
  public static boolean isKey(String description) {
    return description.equals(KEY);
  }

  /// Returns whether a collection has the fields of imported documents.
  public static boolean holdsDocuments(Predicate<String> hasField) {
    return Stream.of(PassageReader.PATH, "line", PassageReader.HEADING, PassageReader.TEXT)
        .allMatch(hasField);
  }

  /// Returns whether a stored row has a checksum that belongs to its key. A client that copies a
  /// row to another key also copies the checksum.
  public static boolean isMarked(Column keys, Column checksums, int row) {
    String key =
        keys.type() == DataType.INT64 ? Long.toString(keys.longAt(row)) : keys.stringAt(row);
    return (checksums.longAt(row) & TAG_MASK) == tagOf(key, keys.type());
  }

  private static long tagOf(String key, DataType type) {
    String canonical = key;
    try {
      canonical =
          type == DataType.INT64
              ? Long.toString(new BigDecimal(key.strip()).longValueExact())
              : key;
    } catch (NumberFormatException | ArithmeticException _) {
      // The conversion rejects this row.
    }
    return Hashing.komihash5_0().hashCharsToLong(canonical) & TAG_MASK;
  }

  /// Returns the key as the collection has it, such as `1000` for `1 000`.
  private String storedKey(Row row) {
    String column = columnOf(row, primaryKey.name());
    try {
      return converter.convert(row, column, primaryKey, row.values().path(column)).asString("");
    } catch (CommandException _) {
      return ""; // The conversion reports this row.
    }
  }

  private String columnOf(Row row, String field) {
    return row.values().propertyNames().stream()
        .filter(name -> converter.fieldOf(name).equals(field))
        .findFirst()
        .orElse(field);
  }

  private void split(Row row, FieldSchema number) {
    String column = columnOf(row, number.description().substring(PASSAGE.length()));
    JsonNode text = row.values().path(column);
    List<String> passages =
        text.isString() && Sections.isLong(text.stringValue())
            ? Sections.split(text.stringValue())
            : List.of();
    long otherBytes = Math.max(0, row.sizeBytes() - text.asString("").length());
    for (String part : passages) {
      ObjectNode values = JsonNodeFactory.instance.objectNode().setAll(row.values());
      values.put(column, part).put(number.name(), ready.size() + 1);
      ready.add(row.with(values, otherBytes + part.length()));
    }
    if (ready.isEmpty()) {
      row.values().put(number.name(), 1);
      ready.add(row);
    }
  }

  /// A passage keeps its key when it moves within its document, and so its vectors.
  private long keyOf(Row row) {
    ObjectNode identity = JsonNodeFactory.instance.objectNode().setAll(row.values());
    if (hasDocuments) {
      identity.retain(PassageReader.PATH, PassageReader.TEXT);
    } else if (passage != null) {
      identity.remove(passage.name());
    }
    long first = hash(identity) >>> 1;
    // Equal rows get consecutive keys.
    long next = lastRepeats.getOrDefault(first, first);
    while (!keys.add(next)) {
      next = (next + 1) & Long.MAX_VALUE;
    }
    if (next - first > MAX_PROBES) {
      lastRepeats.put(first, next);
    }
    return next;
  }

  /// The order of the columns does not matter.
  private static long hash(ObjectNode values) {
    HashStream64 hash = Hashing.komihash5_0().hashStream();
    values.properties().stream()
        .sorted(Map.Entry.comparingByKey())
        .forEach(cell -> hash.putString(cell.getKey()).putString(cell.getValue().toString()));
    return hash.getAsLong();
  }
}
