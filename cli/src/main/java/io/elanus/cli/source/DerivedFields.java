package io.elanus.cli.source;

import com.dynatrace.hash4j.hashing.HashStream64;
import com.dynatrace.hash4j.hashing.Hashing;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.cli.source.Passages.Passage;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;

/// Reads the rows of an input with the fields that the import itself computes: a key from their
/// content, the number of a passage of a split text, and a checksum. A schema marks these fields by
/// their descriptions, so that a later import into the collection computes them in the same way.
///
/// The hashes are stored, so changing them makes the next synchronization write every row.
///
/// Not thread-safe.
public final class DerivedFields implements AutoCloseable {
  /// The description of a primary key that is derived from the row.
  static final String KEY = "hash of the row's content, from elanus import";

  /// The preferred name of the [#checksumField].
  public static final String CHECKSUM_NAME = "_checksum";

  private static final String CHECKSUM = "checksum of a row that elanus import --sync maintains";
  private static final String PASSAGE = "number of the passage of ";

  private final Input.Cursor cursor;
  private final RowConverter converter;
  private final boolean hasDocuments;
  private final @Nullable FieldSchema key;
  private final @Nullable FieldSchema passage;
  private final @Nullable FieldSchema checksum;
  private final KeySet keys = new KeySet();
  private final Queue<Row> ready = new ArrayDeque<>();
  private String lastLocation = "";
  private int indexInLine;

  /// Starts at the first row of `input`.
  ///
  /// @param marksRows whether rows get a checksum, which lets a synchronization remove them
  public DerivedFields(
      Input input, CollectionSchema schema, RowConverter converter, boolean marksRows) {
    this.cursor = input.open();
    this.converter = converter;
    this.hasDocuments = input.passageColumn() != null;
    // The rows of an export have these fields already.
    boolean derives = !converter.isExport();
    this.key = derives && hasDerivedKeys(schema) ? schema.primaryKey() : null;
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
    return FieldSchema.of(0, name, DataType.INT64)
        .withFlags(FieldSchema.Flags.NONE.nullable(true))
        .withDescription(PASSAGE + text);
  }

  public static boolean hasDerivedKeys(CollectionSchema schema) {
    return schema.primaryKey().description().equals(KEY);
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
    if (read != null && passage != null) {
      split(read, passage);
    } else if (read != null) {
      ready.add(read);
    }
    Row row = ready.poll();
    if (row != null && key != null && !row.values().has(key.name())) {
      row.values().put(key.name(), keyOf(row));
    }
    if (row != null && checksum != null) {
      row.values().remove(checksum.name());
      row.values().put(checksum.name(), hash(row.values()).getAsLong());
    }
    return row;
  }

  private void split(Row row, FieldSchema number) {
    String field = number.description().substring(PASSAGE.length());
    String column =
        row.values().propertyNames().stream()
            .filter(name -> converter.fieldOf(name).equals(field))
            .findFirst()
            .orElse(field);
    JsonNode text = row.values().path(column);
    Passages passages = new Passages(/* isMarkdown= */ false);
    if (text.isString() && text.stringValue().length() > Passages.MAX_CHARS) {
      text.stringValue().lines().forEach(passages::add);
      passages.endPassage();
    }
    long otherBytes = Math.max(0, row.sizeBytes() - text.asString("").length());
    for (Passage next = passages.poll(); next != null; next = passages.poll()) {
      ObjectNode values = JsonNodeFactory.instance.objectNode().setAll(row.values());
      values.put(column, next.text()).put(number.name(), ready.size() + 1);
      ready.add(
          new Row(
              values, row.file(), row.position(), otherBytes + next.text().length(), row.defect()));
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
    HashStream64 hash = hash(identity);
    indexInLine = row.location().equals(lastLocation) ? indexInLine + 1 : 0;
    lastLocation = row.location();
    // Repeats are told apart by their position, which needs no count for each of them.
    while (!keys.add(hash.getAsLong() >>> 1)) {
      hash.putString(String.valueOf(row.file().getFileName()))
          .putLong(row.position())
          .putInt(indexInLine);
    }
    return hash.getAsLong() >>> 1;
  }

  private static HashStream64 hash(ObjectNode values) {
    return Hashing.komihash5_0().hashStream().putString(values.toString());
  }

  /// Returns the share of the input that has been read, from 0 to 1.
  public double fraction() {
    return cursor.fraction();
  }

  @Override
  public void close() {
    cursor.close();
  }
}
