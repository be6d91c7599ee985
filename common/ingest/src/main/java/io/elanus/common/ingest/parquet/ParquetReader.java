package io.elanus.common.ingest.parquet;

import io.elanus.base.memory.Workspace;
import java.lang.foreign.ValueLayout;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Iterator;
import java.util.List;
import java.util.Objects;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;

/// Assembles the rows of a Parquet file as JSON objects. Lists become arrays, structs and maps
/// objects, timestamps ISO 8601 strings, and byte arrays without an annotation binary nodes. Lists
/// of numbers are decoded in bulk, as a `NumberArray`.
///
/// Methods throw [ParquetException] for a file that cannot be read, and pass on the errors of the
/// source and the workspace.
///
/// Not thread-safe.
public final class ParquetReader implements AutoCloseable {
  /// Random access to the file.
  @FunctionalInterface
  public interface Source {
    /// Returns exactly `length` bytes.
    byte[] read(long offset, int length);
  }

  private static final JsonNodeFactory NODES = JsonNodeFactory.instance;
  private static final int MAGIC = 0x31524150; // PAR1
  private static final int ENCRYPTED_MAGIC = 0x45524150; // PARE

  /// A file ends with the footer's length and the magic number, 4 bytes each.
  private static final int TAIL_BYTES = 8;

  private static final int MAX_FOOTER_BYTES = 128 << 20;

  // Estimated heap sizes.
  private static final int VALUE_BYTES = 32;
  private static final int GROUP_BYTES = 128;
  private static final int READER_BYTES = 8192;

  // Field ids of FileMetaData, RowGroup and ColumnChunk.
  private static final int SCHEMA = 2;
  private static final int TOTAL_ROWS = 3;
  private static final int ROW_GROUPS = 4;
  private static final int METADATA = 5;
  private static final int METADATA_KEY = 1;
  private static final int METADATA_VALUE = 2;
  private static final int GROUP_CHUNKS = 1;
  private static final int GROUP_ROWS = 3;
  private static final int CHUNK_FILE = 1;
  private static final int CHUNK_METADATA = 3;
  private static final int CHUNK_CRYPTO = 8;

  private final Workspace workspace;
  private final LongConsumer reserve;
  private final FileBuffers buffers;
  private final FileBuffers.Buffer scratch;
  private final ThriftStruct footer;
  private final SchemaNode root;
  private final Iterator<ThriftStruct> rowGroups;
  private final List<SchemaNode> selected = new ArrayList<>();

  /// The reader of each leaf column in schema order; null if the column is not selected.
  private final @Nullable ColumnChunkReader[] leaves;

  /// The number of unread rows in the current row group.
  private long leftInGroup;

  /// Reads the footer.
  ///
  /// @param workspace holds the pages and the schema
  /// @param reserve receives the heap size of each value before it is created, and may throw
  public ParquetReader(Source source, long sizeBytes, Workspace workspace, LongConsumer reserve) {
    workspace.reserveHeap(FileBuffers.READ_BYTES);
    this.workspace = workspace;
    this.reserve = reserve;
    this.buffers = new FileBuffers(source, sizeBytes, workspace);
    this.scratch = buffers.newBuffer();
    try {
      this.footer = footer(buffers.newBuffer(), sizeBytes);
      this.root = SchemaNode.root(footer.structs(SCHEMA), workspace);
      this.rowGroups = footer.structs(ROW_GROUPS);
      this.leaves = new @Nullable ColumnChunkReader[root.endLeaf];
    } catch (RuntimeException e) {
      buffers.close();
      throw inContext("footer", e);
    }
  }

  private static ThriftStruct footer(FileBuffers.Buffer buffer, long sizeBytes) {
    ParquetException.check(sizeBytes > TAIL_BYTES, "the file is too short");
    ByteCursor tail = new ByteCursor(buffer.read(sizeBytes - TAIL_BYTES, TAIL_BYTES));
    int length = tail.readInt();
    int magic = tail.readInt();
    ParquetException.check(magic != ENCRYPTED_MAGIC, "encryption is not supported");
    ParquetException.check(magic == MAGIC, "the file does not end with PAR1");
    ParquetException.check(length <= MAX_FOOTER_BYTES, "it is larger than 128 MB");
    return new ThriftStruct(new ByteCursor(buffer.read(sizeBytes - TAIL_BYTES - length, length)));
  }

  private static RuntimeException inContext(String where, RuntimeException error) {
    return switch (error) {
      case ParquetException e -> new ParquetException(where + ": " + e.getMessage(), e);
      case IndexOutOfBoundsException e ->
          new ParquetException(where + ": the data is truncated", e);
      default -> error;
    };
  }

  /// Returns the number of rows that the footer declares.
  public long declaredRows() {
    return footer.number(TOTAL_ROWS);
  }

  /// Returns the value of `key` in the file's metadata, or null.
  public @Nullable String metadata(String key) {
    Iterator<ThriftStruct> entries =
        footer.has(METADATA) ? footer.structs(METADATA) : Collections.emptyIterator();
    while (entries.hasNext()) {
      ThriftStruct entry = entries.next();
      if (entry.has(METADATA_VALUE) && text(entry, METADATA_KEY).equals(key)) {
        return text(entry, METADATA_VALUE);
      }
    }
    return null;
  }

  private static String text(ThriftStruct struct, int id) {
    return new String(struct.binary(id).toArray(ValueLayout.JAVA_BYTE), StandardCharsets.UTF_8);
  }

  /// Returns the top-level columns.
  public List<SchemaNode> columns() {
    return root.children();
  }

  /// Adds one of [#columns] to the rows; others are never read. Call it before [#next].
  public void select(SchemaNode column) {
    selected.add(column);
    addReaders(column);
  }

  private void addReaders(SchemaNode node) {
    ParquetException.check(node.firstLeaf < node.endLeaf, "a group has no columns");
    LeafType type = node.type();
    if (type != null) {
      workspace.reserveHeap(READER_BYTES);
      leaves[node.firstLeaf] =
          new ColumnChunkReader(
              node, new ValueDecoder(type, buffers, reserve), buffers, scratch, workspace);
    }
    node.children().forEach(this::addReaders);
  }

  /// Returns the next row, or null at the end of the file.
  public @Nullable ObjectNode next() {
    try {
      while (leftInGroup == 0 && rowGroups.hasNext()) {
        open(rowGroups.next());
      }
    } catch (RuntimeException e) {
      throw inContext("row group", e);
    }
    if (leftInGroup == 0) {
      return null;
    }
    leftInGroup--;
    ObjectNode row = NODES.objectNode();
    for (SchemaNode column : selected) {
      try {
        row.set(column.name(), read(column));
        checkEndOfRow(column);
      } catch (RuntimeException e) {
        throw inContext("column '" + column.name() + "'", e);
      }
    }
    return row;
  }

  private void open(ThriftStruct group) {
    workspace.checkCancelled();
    leftInGroup = group.nonNegativeInt(GROUP_ROWS);
    if (leftInGroup == 0) {
      return; // The offsets of an empty group point nowhere.
    }
    Iterator<ThriftStruct> chunks = group.structs(GROUP_CHUNKS);
    for (ColumnChunkReader leaf : leaves) {
      ParquetException.check(chunks.hasNext(), "a column chunk is missing");
      ThriftStruct chunk = chunks.next();
      if (leaf != null) {
        ParquetException.check(!chunk.has(CHUNK_CRYPTO), "encryption is not supported");
        ParquetException.check(
            !chunk.has(CHUNK_FILE) || chunk.binary(CHUNK_FILE).byteSize() == 0,
            "column chunks in other files are not supported");
        leaf.open(chunk.struct(CHUNK_METADATA));
      }
    }
  }

  private void checkEndOfRow(SchemaNode column) {
    for (int i = column.firstLeaf; i < column.endLeaf; i++) {
      ParquetException.check(leaf(i).repetition() == 0, "a repetition level is invalid");
      ParquetException.check(
          leftInGroup > 0 || leaf(i).isExhausted(), "it has more rows than its row group");
    }
  }

  private ColumnChunkReader leaf(int index) {
    return Objects.requireNonNull(leaves[index]);
  }

  /// Consumes the next value of `node`, which is null or an empty list if it is absent. All leaves
  /// below a node agree on its shape, so the levels of the first one decide.
  private JsonNode read(SchemaNode node) {
    ColumnChunkReader first = leaf(node.firstLeaf);
    if (first.definition() < node.definitionLevel) {
      reserve.accept(VALUE_BYTES);
      for (int i = node.firstLeaf; i < node.endLeaf; i++) {
        ParquetException.check(
            leaf(i).definition() == node.definitionLevel - 1, "a definition level is invalid");
        leaf(i).advance();
      }
      return node.isRepeated() ? NODES.arrayNode() : NODES.nullNode();
    }
    if (!node.isRepeated()) {
      return readPresent(node);
    }
    reserve.accept(GROUP_BYTES);
    ArrayNode elements = NODES.arrayNode();
    if (node.hasLeafElements()) {
      // Reserves as much as for nodes, which error messages and other fields than vectors create.
      ArrayNode numbers = first.takeNumbers(count -> reserve.accept((long) VALUE_BYTES * count));
      if (numbers != null) {
        if (first.repetition() != node.repetitionLevel) {
          return numbers;
        }
        elements.addAll(numbers); // A null element follows.
      }
    }
    do {
      elements.add(readPresent(node));
    } while (first.repetition() == node.repetitionLevel);
    return elements;
  }

  /// Consumes a value that is known to exist. For a repeated node, this is one element.
  private JsonNode readPresent(SchemaNode node) {
    if (node.type() != null) {
      reserve.accept(VALUE_BYTES);
      return leaf(node.firstLeaf).take();
    }
    if (node.isWrapper()) {
      return read(node.children().getFirst());
    }
    reserve.accept(GROUP_BYTES);
    ObjectNode struct = NODES.objectNode();
    if (node.isMap) {
      SchemaNode entry = node.children().getFirst();
      for (JsonNode pair : read(entry)) {
        JsonNode key = pair.path(entry.children().getFirst().name());
        struct.set(
            key.isString() || key.isBinary() ? key.asString() : key.toString(),
            pair.get(entry.children().getLast().name()));
      }
      return struct;
    }
    for (SchemaNode member : node.children()) {
      reserve.accept(member.name().length()); // Error messages print the name with every value.
      struct.set(member.name(), read(member));
    }
    return node.isVariant ? LeafType.unsupported() : struct;
  }

  /// Frees the pages.
  @Override
  public void close() {
    buffers.close();
  }
}
