package io.elanus.role.data.bulkimport;

import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.FieldSchema;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;

/// Reads rows from NumPy files, each of which holds the field that it is named after. Files that
/// match no field are ignored.
///
/// Not thread-safe.
final class NpyRowSource implements RowSource {
  private final BatchMemory memory;

  private final List<NpyColumn> columns = new ArrayList<>();
  private final int batchRows;
  private long rows;

  NpyRowSource(ImportFiles files, List<String> paths, CollectionSchema schema, BatchMemory memory) {
    this.memory = memory;
    for (String path : paths) {
      FieldSchema field = schema.field(nameOf(path));
      if (field != null) {
        if (columns.stream().anyMatch(column -> column.name().equals(field.name()))) {
          throw new MalformedFileException("there are two files for field '" + field.name() + "'");
        }
        columns.add(new NpyColumn(files, path, field, memory));
      }
    }
    if (columns.isEmpty()) {
      throw new MalformedFileException("no file name matches a field");
    }
    long rowBytes = 0;
    for (NpyColumn column : columns) {
      if (column.rows() != columns.getFirst().rows()) {
        throw new MalformedFileException(
            "'%s' has %d rows, but '%s' has %d"
                .formatted(
                    columns.getFirst().name(),
                    columns.getFirst().rows(),
                    column.name(),
                    column.rows()));
      }
      // A batch holds each value twice: as raw bytes and decoded.
      rowBytes += 2L * column.rowBytes();
    }
    this.batchRows = memory.rowsPerBatch(rowBytes);
  }

  private static String nameOf(String path) {
    return path.substring(path.lastIndexOf('/') + 1, path.lastIndexOf('.'));
  }

  @Override
  public List<JsonNode> next() {
    int count = (int) Math.min(batchRows, columns.getFirst().rows() - rows);
    List<ByteBuffer> read = new ArrayList<>();
    if (count > 0) {
      columns.forEach(column -> read.add(column.read(rows, count)));
    }
    List<JsonNode> batch = new ArrayList<>(count);
    for (int row = 0; row < count; row++) {
      memory.addRow();
      ObjectNode out = JsonNodeFactory.instance.objectNode();
      for (int i = 0; i < columns.size(); i++) {
        out.set(columns.get(i).name(), columns.get(i).value(read.get(i), row));
      }
      batch.add(out);
      rows++;
    }
    return batch;
  }

  @Override
  public long rows() {
    return rows;
  }

  @Override
  public void close() {}
}
