package io.elanus.role.data.bulkimport;

import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.FieldSchema;
import io.elanus.common.ingest.parquet.ParquetException;
import io.elanus.common.ingest.parquet.ParquetReader;
import io.elanus.common.ingest.parquet.SchemaNode;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/// Reads the rows of a Parquet file. Columns that match no field are skipped.
///
/// Not thread-safe.
final class ParquetRowSource implements RowSource {
  private final BatchMemory memory;
  private final ParquetValues values;
  private final ParquetReader reader;
  private final Set<String> names = new LinkedHashSet<>();
  private long rows;

  ParquetRowSource(ImportFiles files, String path, CollectionSchema schema, BatchMemory memory) {
    this.memory = memory;
    this.values = new ParquetValues(schema, memory);
    try {
      this.reader =
          new ParquetReader(
              (offset, length) -> files.range(path, offset, length),
              files.sizeBytes(path),
              memory.workspace(),
              memory::add);
    } catch (ParquetException e) {
      throw malformed(e);
    }
    try {
      select(schema);
    } catch (RuntimeException e) {
      reader.close();
      throw e instanceof ParquetException corrupt ? malformed(corrupt) : e;
    }
  }

  /// Checks the types of the columns that match a field or struct, and selects them for reading.
  private void select(CollectionSchema schema) {
    for (SchemaNode column : reader.columns()) {
      FieldSchema field = schema.field(column.name());
      if (field != null) {
        ParquetTypes.check(field, column);
      }
      if (field != null || schema.struct(column.name()) != null) {
        if (!names.add(column.name())) {
          throw new MalformedFileException("duplicate column '" + column.name() + "'");
        }
        reader.select(column);
      }
    }
    if (names.isEmpty()) {
      throw new MalformedFileException("no column name matches a field");
    }
  }

  private static MalformedFileException malformed(ParquetException error) {
    return new MalformedFileException("cannot read the Parquet file: " + error.getMessage(), error);
  }

  @Override
  public List<JsonNode> next() {
    List<JsonNode> batch = new ArrayList<>();
    try {
      while (!memory.isFull()) {
        memory.addRow();
        ObjectNode row = reader.next();
        if (row == null) {
          break;
        }
        names.forEach(name -> row.set(name, values.convert(name, row.get(name))));
        batch.add(row);
        rows++;
      }
    } catch (ParquetException e) {
      throw malformed(e);
    }
    return batch;
  }

  @Override
  public long rows() {
    return rows;
  }

  @Override
  public void close() {
    reader.close();
  }
}
