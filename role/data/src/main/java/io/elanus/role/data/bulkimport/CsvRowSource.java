package io.elanus.role.data.bulkimport;

import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.StructSchema;
import io.elanus.common.ingest.CsvOptions;
import java.io.InputStream;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;

/// Reads the rows of a CSV file with a header. Columns that match no field become dynamic keys with
/// string values.
///
/// Not thread-safe.
final class CsvRowSource implements RowSource {
  private final CollectionSchema schema;
  private final CsvOptions options;
  private final BatchMemory memory;
  private final CsvRecordReader records;
  private final List<String> columns;
  private long rows;

  CsvRowSource(InputStream in, CollectionSchema schema, CsvOptions options, BatchMemory memory) {
    this.schema = schema;
    this.options = options;
    this.memory = memory;
    this.records =
        new CsvRecordReader(ReservingInputStream.reader(in, memory), options.separator(), memory);
    List<String> header = records.next();
    if (header == null) {
      throw new MalformedFileException("a CSV file must begin with a header row");
    }
    Set<String> names = new HashSet<>();
    for (String name : header) {
      // Column names outlive the batch, and take up to 2 bytes per character.
      memory.workspace().reserveHeap(CsvInputGuard.VALUE_BYTES + 2L * name.length());
      if (!names.add(name)) {
        throw new MalformedFileException("duplicate column '" + name + "'");
      }
    }
    this.columns = header;
  }

  @Override
  public List<JsonNode> next() {
    List<JsonNode> batch = new ArrayList<>();
    while (!memory.isFull()) {
      memory.addRow();
      List<String> values = records.next();
      if (values == null) {
        break;
      }
      batch.add(row(values));
      rows++;
    }
    return batch;
  }

  private ObjectNode row(List<String> values) {
    if (values.size() != columns.size()) {
      throw new MalformedFileException(
          "the row has "
              + values.size()
              + " values, but the header has "
              + columns.size()
              + " columns");
    }
    ObjectNode row = JsonNodeFactory.instance.objectNode();
    for (int i = 0; i < columns.size(); i++) {
      row.set(columns.get(i), value(columns.get(i), values.get(i)));
    }
    return row;
  }

  private JsonNode value(String column, String text) {
    @Nullable FieldSchema field = schema.field(column);
    @Nullable StructSchema struct = schema.struct(column);
    if (field == null && struct == null) {
      // Every row stores the names of its dynamic keys, at up to 3 UTF-8 bytes per character.
      memory.add(3L * column.length());
      return JsonNodeFactory.instance.stringNode(text);
    }
    boolean mayBeNull =
        field == null
            ? struct != null && schema.isNullable(struct)
            : field.isNullable() || field.isDynamic() || field.defaultValue() != null;
    return mayBeNull && text.equals(options.nullText())
        ? JsonNodeFactory.instance.nullNode()
        : CellParser.parse(column, field, text);
  }

  @Override
  public long rows() {
    return rows;
  }

  @Override
  public void close() {
    records.close();
  }
}
