package io.elanus.cli;

import static io.elanus.base.bytes.LittleEndian.FLOAT;

import dev.hardwood.OutputFile;
import dev.hardwood.Validity;
import dev.hardwood.metadata.LogicalType;
import dev.hardwood.metadata.PhysicalType;
import dev.hardwood.metadata.RepetitionType;
import dev.hardwood.schema.FileSchema;
import dev.hardwood.writer.ColumnBatch;
import dev.hardwood.writer.ColumnEncoding;
import dev.hardwood.writer.Compression;
import dev.hardwood.writer.ParquetFileWriter;
import dev.hardwood.writer.WriterConfig;
import io.elanus.base.column.ArrayRows;
import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.fs.NativeLibraries;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.StructSchema;
import io.elanus.cli.client.CollectionDefinition;
import io.elanus.cli.client.Page;
import io.elanus.common.ingest.NamedColumn;
import io.elanus.frontend.rest.convert.RestRowWriter;
import java.io.IOException;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.xerial.snappy.Snappy;
import org.xerial.snappy.SnappyError;

/// Writes rows to a Parquet file that `elanus import` and import jobs can read.
///
/// | Field | Column |
/// | --- | --- |
/// | booleans and numbers | the same type |
/// | VARCHAR, TEXT and the string-encoded types | a string |
/// | JSON, the dynamic field, sparse vectors | a string with JSON |
/// | ARRAY, FLOAT_VECTOR, struct arrays | a list |
/// | other vectors | their bytes |
///
/// Not thread-safe.
final class ExportFile {
  private static final long ROW_GROUP_BYTES = 32 << 20;

  /// The path from a list to its elements.
  private static final String ELEMENT = ".list.element";

  private final CollectionSchema schema;
  private final List<FieldSchema> fields = new ArrayList<>();
  private final boolean hasPartitions;
  private final ParquetFileWriter writer;

  ExportFile(Path file, CollectionDefinition definition) throws IOException {
    loadCodec();
    schema = definition.schema();
    hasPartitions = definition.partitions().size() > 1;
    List<String> stored = definition.storedFields();
    schema.fields().stream().filter(field -> stored.contains(field.name())).forEach(fields::add);
    WriterConfig.Builder config =
        WriterConfig.builder()
            .compression(Compression.snappy())
            .rowGroupBufferTargetBytes(ROW_GROUP_BYTES);
    // Components rarely repeat, so looking them up in a dictionary would be wasted.
    fields.stream()
        .filter(field -> field.type() == DataType.FLOAT_VECTOR)
        .forEach(field -> config.columnEncoding(field.name() + ELEMENT, ColumnEncoding.PLAIN));
    writer = ParquetFileWriter.create(OutputFile.of(file), layout(), config.build());
    writer.keyValueMetadata(CollectionDefinition.METADATA_KEY, definition.encode());
  }

  /// The writer would load the library only when it has read a whole row group.
  private static void loadCodec() {
    try {
      Snappy.maxCompressedLength(0);
    } catch (LinkageError | SnappyError e) {
      throw NativeLibraries.loadFailure("Snappy", e);
    }
  }

  private FileSchema layout() {
    FileSchema.Builder root = FileSchema.builder("collection");
    for (FieldSchema field : fields) {
      DataType element =
          field.type() == DataType.FLOAT_VECTOR ? DataType.FLOAT : field.elementType();
      LogicalType logical = logicalType(field.type());
      if (element != null) {
        root.list(field.name(), RepetitionType.OPTIONAL, list -> declare(list, element));
      } else if (logical != null) {
        root.primitive(field.name(), logical, RepetitionType.OPTIONAL);
      } else {
        root.primitive(field.name(), physicalType(field.type()), RepetitionType.OPTIONAL);
      }
    }
    for (StructSchema struct : schema.structs()) {
      root.list(
          struct.name(),
          RepetitionType.OPTIONAL,
          list -> list.struct(RepetitionType.REQUIRED, members -> declare(members, struct)));
    }
    if (hasPartitions) {
      root.primitive(
          CollectionDefinition.PARTITION_COLUMN, LogicalType.string(), RepetitionType.REQUIRED);
    }
    return root.build();
  }

  private static void declare(FileSchema.ElementBuilder list, DataType element) {
    LogicalType logical = logicalType(element);
    if (logical != null) {
      list.primitive(logical, RepetitionType.REQUIRED);
    } else {
      list.primitive(physicalType(element), RepetitionType.REQUIRED);
    }
  }

  private void declare(FileSchema.StructBuilder members, StructSchema struct) {
    for (FieldSchema member : schema.membersOf(struct)) {
      DataType type = Objects.requireNonNull(member.elementType());
      LogicalType logical = logicalType(type);
      if (type == DataType.FLOAT_VECTOR) {
        members.list(
            struct.memberName(member),
            RepetitionType.REQUIRED,
            list -> declare(list, DataType.FLOAT));
      } else if (logical != null) {
        members.primitive(struct.memberName(member), logical, RepetitionType.REQUIRED);
      } else {
        members.primitive(struct.memberName(member), physicalType(type), RepetitionType.REQUIRED);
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
    writer
        .columnWriter()
        .writeBatch(batch -> {
          for (FieldSchema field : fields) {
            NamedColumn values = page.named(field.name());
            if (field.type() == DataType.ARRAY) {
              int[] offsets = setElements(batch, field.name() + ELEMENT, field, values);
              setList(batch, field.name(), offsets, values.column());
            } else {
              setValues(batch, field.name(), field.type(), values.column());
            }
          }
          schema.structs().forEach(struct -> setStructs(batch, struct, page));
          if (hasPartitions) {
            byte[][] names = new byte[page.rows()][];
            Arrays.fill(names, partition.getBytes(StandardCharsets.UTF_8));
            batch.bytes(CollectionDefinition.PARTITION_COLUMN, names);
          }
        });
  }

  private void setStructs(ColumnBatch batch, StructSchema struct, Page page) {
    List<FieldSchema> members = schema.membersOf(struct);
    for (FieldSchema member : members) {
      NamedColumn values = page.named(member.name());
      String path = struct.name() + ELEMENT + "." + struct.memberName(member);
      int[] offsets = setElements(batch, path, member, values);
      if (member.equals(members.getFirst())) {
        setList(batch, struct.name(), offsets, values.column());
      }
    }
  }

  /// Sets the elements of all arrays as one column. Returns the index of the first element of each
  /// array, followed by the number of elements.
  private static int[] setElements(
      ColumnBatch batch, String path, FieldSchema field, NamedColumn arrays) {
    Column column = arrays.column();
    DataType element = Objects.requireNonNullElse(arrays.elementType(), field.arrayElement());
    ColumnBuilder flat = new ColumnBuilder(element, field.dim(), column.rows());
    int[] offsets = new int[column.rows() + 1];
    for (int row = 0; row < column.rows(); row++) {
      offsets[row + 1] = offsets[row];
      if (element.isVector()) {
        Column vectors = column.elements(element, row, row + 1);
        IntStream.range(0, vectors.rows()).forEach(i -> flat.addFrom(vectors, i));
        offsets[row + 1] += vectors.rows();
      } else if (!column.isNull(row)) {
        byte[] array = column.bytesAt(row);
        for (ByteBuffer value : ArrayRows.elements(element, array)) {
          flat.addBytes(Arrays.copyOfRange(array, value.position(), value.limit()));
          offsets[row + 1]++;
        }
      }
    }
    setValues(batch, path, field.arrayElement(), flat.build());
    return offsets;
  }

  // The writer rejects even an empty null mask for a required column.
  private static ColumnBatch setList(ColumnBatch batch, String path, int[] offsets, Column rows) {
    Validity nulls = nulls(rows);
    return nulls == null ? batch.list(path, offsets) : batch.list(path, offsets, nulls);
  }

  private static @Nullable Validity nulls(Column column) {
    boolean[] nulls = new boolean[column.rows()];
    IntStream.range(0, nulls.length).forEach(row -> nulls[row] = column.isNull(row));
    return column.hasNulls() ? Validity.ofNulls(nulls) : null;
  }

  private static ColumnBatch setValues(
      ColumnBatch batch, String path, DataType type, Column column) {
    if (type == DataType.FLOAT_VECTOR) {
      int[] offsets = new int[column.rows() + 1];
      for (int row = 0; row < column.rows(); row++) {
        offsets[row + 1] = offsets[row] + (column.isNull(row) ? 0 : column.dim());
      }
      return setList(batch, path, offsets, column)
          .floats(path + ELEMENT, column.vectors().data().toArray(FLOAT));
    }
    Validity nulls = nulls(column);
    IntStream rows = IntStream.range(0, column.rows());
    return switch (physicalType(type)) {
      case BOOLEAN -> {
        boolean[] values = new boolean[column.rows()];
        rows.forEach(row -> values[row] = column.boolAt(row));
        yield nulls == null ? batch.booleans(path, values) : batch.booleans(path, values, nulls);
      }
      case INT32 -> {
        int[] values = rows.map(row -> (int) column.integerAt(row)).toArray();
        yield nulls == null ? batch.ints(path, values) : batch.ints(path, values, nulls);
      }
      case INT64 -> {
        long[] values = rows.mapToLong(column::longAt).toArray();
        yield nulls == null ? batch.longs(path, values) : batch.longs(path, values, nulls);
      }
      case FLOAT -> {
        float[] values = column.data().toArray(FLOAT);
        yield nulls == null ? batch.floats(path, values) : batch.floats(path, values, nulls);
      }
      case DOUBLE -> {
        double[] values = rows.mapToDouble(column::doubleAt).toArray();
        yield nulls == null ? batch.doubles(path, values) : batch.doubles(path, values, nulls);
      }
      default -> {
        byte[][] values = rows.mapToObj(row -> bytes(column, row)).toArray(byte[][]::new);
        yield nulls == null ? batch.bytes(path, values) : batch.bytes(path, values, nulls);
      }
    };
  }

  private static byte[] bytes(Column column, int row) {
    if (column.isNull(row)) {
      return new byte[0];
    }
    if (column.type() == DataType.SPARSE_FLOAT_VECTOR) {
      return RestRowWriter.sparse(column.bytesAt(row)).toString().getBytes(StandardCharsets.UTF_8);
    }
    return column.type().isVariableWidth()
        ? column.bytesAt(row)
        : column.sliceAt(row).toArray(ValueLayout.JAVA_BYTE);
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
