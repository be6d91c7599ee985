package io.elanus.cli;

import dev.hardwood.OutputFile;
import dev.hardwood.metadata.CompressionCodec;
import dev.hardwood.metadata.LogicalType;
import dev.hardwood.metadata.PhysicalType;
import dev.hardwood.metadata.RepetitionType;
import dev.hardwood.schema.FileSchema;
import dev.hardwood.writer.ListBuilder;
import dev.hardwood.writer.ParquetFileWriter;
import dev.hardwood.writer.StructBuilder;
import dev.hardwood.writer.WriterConfig;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.StructSchema;
import io.elanus.cli.client.CollectionDefinition;
import io.elanus.cli.client.Page;
import io.elanus.common.ingest.NamedColumn;
import io.elanus.frontend.rest.convert.RestRowWriter;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/// Writes rows to a Parquet file that `elanus import` and import jobs can read.
///
/// | Field | Column |
/// | --- | --- |
/// | booleans and numbers | the same type |
/// | VARCHAR, GEOMETRY, TIMESTAMPTZ | a string |
/// | JSON, the dynamic field, sparse vectors | a string with JSON |
/// | ARRAY, FLOAT_VECTOR, struct arrays | a list |
/// | other vectors | their bytes |
///
/// Not thread-safe.
final class ExportFile {
  private static final long ROW_GROUP_BYTES = 32 << 20;

  private final CollectionSchema schema;
  private final List<FieldSchema> fields = new ArrayList<>();
  private final boolean hasPartitions;
  private final ParquetFileWriter writer;

  ExportFile(Path file, CollectionDefinition definition) throws IOException {
    schema = definition.schema();
    hasPartitions = definition.partitions().size() > 1;
    List<String> stored = definition.storedFields();
    schema.fields().stream().filter(field -> stored.contains(field.name())).forEach(fields::add);
    writer =
        ParquetFileWriter.create(
            OutputFile.of(file),
            layout(),
            WriterConfig.builder()
                .codec(CompressionCodec.SNAPPY)
                .rowGroupBufferTargetBytes(ROW_GROUP_BYTES)
                .build());
    writer.keyValueMetadata(CollectionDefinition.METADATA_KEY, definition.encode());
  }

  private FileSchema layout() {
    FileSchema.Builder root = FileSchema.builder("collection");
    for (FieldSchema field : fields) {
      DataType element =
          field.type() == DataType.FLOAT_VECTOR ? DataType.FLOAT : field.elementType();
      if (element == null) {
        root.addColumn(
            field.name(),
            physicalType(field.type()),
            RepetitionType.OPTIONAL,
            logicalType(field.type()));
      } else {
        root.list(field.name(), RepetitionType.OPTIONAL, list -> declare(list, element));
      }
    }
    for (StructSchema struct : schema.structs()) {
      root.list(
          struct.name(),
          RepetitionType.OPTIONAL,
          list -> list.struct(RepetitionType.REQUIRED, members -> declare(members, struct)));
    }
    if (hasPartitions) {
      root.addColumn(
          CollectionDefinition.PARTITION_COLUMN,
          PhysicalType.BYTE_ARRAY,
          RepetitionType.REQUIRED,
          LogicalType.string());
    }
    return root.build();
  }

  private static void declare(FileSchema.ElementBuilder list, DataType element) {
    list.primitive(physicalType(element), RepetitionType.REQUIRED, logicalType(element));
  }

  private void declare(FileSchema.StructBuilder members, StructSchema struct) {
    for (FieldSchema member : schema.membersOf(struct)) {
      DataType type = Objects.requireNonNull(member.elementType());
      if (type == DataType.FLOAT_VECTOR) {
        members.list(
            struct.memberName(member),
            RepetitionType.REQUIRED,
            list -> declare(list, DataType.FLOAT));
      } else {
        members.addColumn(
            struct.memberName(member),
            physicalType(type),
            RepetitionType.REQUIRED,
            logicalType(type));
      }
    }
  }

  private static PhysicalType physicalType(DataType type) {
    return switch (type) {
      case BOOL -> PhysicalType.BOOLEAN;
      case INT8, INT16, INT32 -> PhysicalType.INT32;
      case INT64 -> PhysicalType.INT64;
      case FLOAT -> PhysicalType.FLOAT;
      case DOUBLE -> PhysicalType.DOUBLE;
      default -> PhysicalType.BYTE_ARRAY;
    };
  }

  private static @Nullable LogicalType logicalType(DataType type) {
    return switch (type.clientType()) {
      case INT8, INT16 ->
          LogicalType.intType(8 * type.widthBytes(/* dim= */ 0), /* isSigned= */ true);
      case VARCHAR, JSON, SPARSE_FLOAT_VECTOR -> LogicalType.string();
      default -> null;
    };
  }

  void write(Page page, String partition) throws IOException {
    // The dynamic field stays one column instead of being merged into the row.
    RestRowWriter rows =
        new RestRowWriter(
            page.columns().stream()
                .map(column ->
                    column.dynamic()
                        ? new NamedColumn(column.name(), /* dynamic= */ false, column.column())
                        : column)
                .toList(),
            /* int64AsNumber= */ true);
    for (int i = 0; i < page.rows(); i++) {
      ObjectNode row = rows.row(i);
      writer
          .rowWriter()
          .writeRow(out -> {
            fields.forEach(field ->
                set(out, field.name(), field.type(), field.elementType(), row.path(field.name())));
            schema.structs().forEach(struct -> setStructs(out, struct, row.path(struct.name())));
            if (hasPartitions) {
              out.setString(CollectionDefinition.PARTITION_COLUMN, partition);
            }
          });
    }
  }

  private void setStructs(StructBuilder out, StructSchema struct, JsonNode elements) {
    if (elements.isNull()) {
      out.setNull(struct.name());
      return;
    }
    out.setList(
        struct.name(),
        list -> {
          for (JsonNode element : elements) {
            list.addStruct(members -> {
              for (FieldSchema member : schema.membersOf(struct)) {
                String name = struct.memberName(member);
                set(
                    members,
                    name,
                    Objects.requireNonNull(member.elementType()),
                    /* element= */ null,
                    element.path(name));
              }
            });
          }
        });
  }

  private static void set(
      StructBuilder out, String name, DataType type, @Nullable DataType element, JsonNode value) {
    if (value.isNull()) {
      out.setNull(name);
      return;
    }
    switch (type.clientType()) {
      case BOOL -> out.setBoolean(name, value.booleanValue());
      case INT8, INT16, INT32 -> out.setInt(name, value.intValue());
      case INT64 -> out.setLong(name, value.longValue());
      case FLOAT -> out.setFloat(name, value.floatValue());
      case DOUBLE -> out.setDouble(name, value.doubleValue());
      case VARCHAR, JSON -> out.setString(name, value.stringValue());
      case SPARSE_FLOAT_VECTOR -> out.setString(name, value.toString());
      case FLOAT_VECTOR ->
          out.setList(name, list -> value.forEach(each -> list.addFloat(each.floatValue())));
      case ARRAY ->
          out.setList(
              name,
              list ->
                  value
                      .findPath("data")
                      .forEach(each -> add(list, Objects.requireNonNull(element), each)));
      default -> out.setBinary(name, value.binaryValue());
    }
  }

  private static void add(ListBuilder list, DataType type, JsonNode value) {
    switch (type) {
      case BOOL -> list.addBoolean(value.booleanValue());
      case INT8, INT16, INT32 -> list.addInt(value.intValue());
      case INT64 -> list.addLong(value.longValue());
      case FLOAT -> list.addFloat(value.floatValue());
      case DOUBLE -> list.addDouble(value.doubleValue());
      default -> list.addString(value.stringValue());
    }
  }

  /// Writes the footer and closes the file.
  void finish() throws IOException {
    writer.close();
  }

  /// Closes the file without completing it.
  void abort() throws IOException {
    writer.abort();
  }
}
