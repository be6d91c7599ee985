package io.elanus.role.data.bulkimport;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.memory.Workspace;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.common.ingest.JsonRows;
import io.elanus.common.ingest.NamedColumn;
import io.elanus.engine.storage.object.MemoryObjectStore;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import tools.jackson.databind.JsonNode;

/// Tests the mapping of Parquet columns to fields. The fixtures were written by pyarrow 26;
/// `rows.parquet` has one column of each kind in two row groups.
class ParquetRowSourceTest {
  private static final FieldSchema KEY =
      FieldSchema.of(100, "id", DataType.INT64).withFlags(FieldSchema.Flags.PRIMARY_KEY);
  private static final FieldSchema TEXT =
      FieldSchema.of(102, "s", DataType.VARCHAR).withFlags(FieldSchema.Flags.NULLABLE);

  /// The offset in `rows.parquet` of the compressed size of a column's last page.
  private static final int LAST_PAGE_SIZE_OFFSET = 268;

  /// The offset in `rows.parquet` of the uncompressed size of the first page.
  private static final int FIRST_PAGE_SIZE_OFFSET = 7;

  private final MemoryObjectStore store = new MemoryObjectStore();

  /// Returns a schema of `id`, `v` and `more`. Columns are matched by name, so field ids may
  /// repeat.
  private static CollectionSchema schema(FieldSchema... more) {
    List<FieldSchema> fields = new ArrayList<>(List.of(KEY, vector("v", DataType.FLOAT_VECTOR, 2)));
    fields.addAll(List.of(more));
    return new CollectionSchema(
        "c", "", /* dynamicFieldEnabled= */ false, /* version= */ 1, fields);
  }

  private static FieldSchema vector(String name, DataType type, int dim) {
    return FieldSchema.of(101, name, type).withTypeParams(Map.of("dim", Integer.toString(dim)));
  }

  private static byte[] file(String name) {
    try {
      return Files.readAllBytes(Path.of("../../common/ingest/src/test/resources/parquet", name));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private List<JsonNode> read(byte[] content, CollectionSchema schema) {
    store.put("import/a.parquet", content);
    List<JsonNode> all = new ArrayList<>();
    try (ParquetRowSource rows =
        new ParquetRowSource(
            new ObjectStoreImportFiles(store),
            "import/a.parquet",
            schema,
            new BatchMemory(Workspace.UNTRACKED, schema))) {
      for (List<JsonNode> batch = rows.next(); !batch.isEmpty(); batch = rows.next()) {
        all.addAll(batch);
      }
      assertThat(rows.rows()).isEqualTo(all.size());
    }
    return all;
  }

  @Test
  void readsColumnsOfEachKind() {
    FieldSchema array =
        new FieldSchema(
            KEY.id(),
            "a",
            "",
            DataType.ARRAY,
            DataType.VARCHAR,
            FieldSchema.Flags.NONE,
            Map.of(),
            /* defaultValue= */ null);
    CollectionSchema schema =
        schema(
            TEXT,
            array,
            vector("b", DataType.BINARY_VECTOR, 8),
            FieldSchema.of(103, "i", DataType.INT32),
            FieldSchema.of(104, "sp", DataType.SPARSE_FLOAT_VECTOR));

    List<JsonNode> rows = read(file("rows.parquet"), schema);

    assertThat(rows).hasSize(3);
    assertThat(rows.getFirst().propertyNames())
        .containsExactly("id", "v", "s", "b", "i", "a", "sp");
    assertThat(rows.get(0).get("v")).hasToString("[1.0,2.5]");
    assertThat(rows.get(0).get("b")).hasToString("[255]");
    assertThat(rows.get(1).get("i").intValue()).isEqualTo(-8);
    assertThat(rows.get(1).get("s").isNull()).isTrue();
    assertThat(rows.get(2).get("s").stringValue()).isEqualTo("ü");
    assertThat(rows.get(0).get("a")).hasToString("[\"x\",\"y\"]");
    assertThat(rows.get(0).get("sp"))
        .hasToString("{\"indices\":[3,4000000000],\"values\":[0.5,1.5]}");
    assertThat(JsonRows.read(schema, rows, JsonRows.Mode.IMPORT).columns())
        .extracting(NamedColumn::name)
        .contains("v", "sp", "a");
  }

  @Test
  void aJsonFieldTakesStructsAndLists() {
    CollectionSchema schema =
        schema(FieldSchema.of(103, "a", DataType.JSON), FieldSchema.of(104, "sp", DataType.JSON));

    assertThat(
            JsonRows.read(schema, read(file("rows.parquet"), schema), JsonRows.Mode.IMPORT)
                .columns())
        .filteredOn(column -> column.type() == DataType.JSON)
        .extracting(column -> column.column().stringAt(0))
        .containsExactly("[\"x\",\"y\"]", "{\"indices\":[3,4000000000],\"values\":[0.5,1.5]}");
  }

  @Test
  void readsFileWithoutRows() {
    assertThat(read(file("no-rows.parquet"), schema())).isEmpty();
  }

  /// The page statistics contain the minimum and maximum string.
  @Test
  void readsLongPageHeaders() {
    assertThat(read(file("long-texts.parquet"), schema(TEXT))).hasSize(8);
  }

  @Test
  void preservesDecimalScale() {
    FieldSchema price = FieldSchema.of(103, "price", DataType.DOUBLE);

    List<JsonNode> rows = read(file("decimals.parquet"), schema(price));

    assertThat(rows.getFirst().get("price").decimalValue()).isEqualByComparingTo("12.34");
  }

  @Test
  void numbersAndTimestampsConvertExactlyOrAreRejected() {
    byte[] types = file("layouts/types-delta-zstd-v2-7.parquet");
    CollectionSchema schema =
        schema(
            nullable("u32", DataType.INT64),
            nullable("half", DataType.FLOAT),
            nullable("at", DataType.TIMESTAMPTZ),
            nullable("untyped", DataType.JSON));

    List<NamedColumn> columns =
        JsonRows.read(schema, read(types, schema), JsonRows.Mode.IMPORT).columns();

    assertThat(columns.get(2).column().longAt(0)).isEqualTo(4294967295L);
    assertThat(columns.get(3).column().floatAt(1)).isEqualTo(0.125f);
    assertThat(columns.get(4).column().stringAt(5)).isEqualTo("1970-01-01T00:00:00.000001Z");
    assertThat(columns.get(5).column().isNull(0)).isTrue();
    assertRejected(types, schema(nullable("u32", DataType.INT32)), "actual=4294967295");
    assertRejected(types, schema(nullable("u64", DataType.INT64)), "expected=Int64");
    assertRejected(types, schema(nullable("price", DataType.INT64)), "actual=-1.25");
    assertRejected(types, schema(nullable("at", DataType.INT64)), "got 'timestamp int64'");
  }

  private static FieldSchema nullable(String name, DataType type) {
    return FieldSchema.of(103, name, type).withFlags(TEXT.flags());
  }

  private void assertRejected(byte[] content, CollectionSchema schema, String reason) {
    assertThatThrownBy(() -> JsonRows.read(schema, read(content, schema), JsonRows.Mode.IMPORT))
        .hasMessageContaining(reason);
  }

  @Test
  void rejectsMismatchedColumnTypes() {
    assertRejected(
        file("wrong-type.parquet"),
        schema(),
        "expect 'Int64' type for field 'id', but got 'byte_array' type");
    assertRejected(
        file("wrong-dimension.parquet"),
        schema(),
        "the length(1) of float vector v should be the dimension 2");
  }

  @Test
  void invalidUtf8IsRejected() {
    for (String column : List.of("s", "raw")) {
      assertRejected(
          file("hostile/not-utf8.parquet"),
          schema(nullable(column, DataType.VARCHAR)),
          "column '" + column + "': a string is not valid UTF-8");
    }
  }

  @Test
  void rejectsCorruptFile() {
    byte[] content = file("rows.parquet");
    assertRejected(
        Arrays.copyOf(content, content.length - 1), schema(), "cannot read the Parquet file");
    assertRejected(new byte[0], schema(), "cannot read the Parquet file");
    byte[] corrupt = content.clone();
    // Overwrites the first pages, which follow the 4-byte magic number.
    Arrays.fill(corrupt, 4, 200, (byte) 0x55);
    assertRejected(corrupt, schema(), "cannot read the Parquet file");
  }

  @Test
  @Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
  void rejectsInvalidPageSizes() {
    byte[] tooLong = file("rows.parquet");
    tooLong[LAST_PAGE_SIZE_OFFSET] = 0x4A; // 37 bytes instead of 9.
    assertRejected(tooLong, schema(TEXT), "a page is truncated");

    byte[] content = file("rows.parquet");
    byte[] oneGibVarint = {-128, -128, -128, -128, 8}; // 2^30 in zigzag encoding.
    ByteBuffer tooLarge = ByteBuffer.allocate(content.length + 4);
    tooLarge.put(content, 0, FIRST_PAGE_SIZE_OFFSET).put(oneGibVarint);
    tooLarge.put(content, FIRST_PAGE_SIZE_OFFSET + 1, content.length - FIRST_PAGE_SIZE_OFFSET - 1);
    assertRejected(tooLarge.array(), schema(TEXT), "write smaller pages");
  }

  @Test
  void propagatesObjectStoreErrors() {
    store.put("import/a.parquet", file("rows.parquet"));
    ImportFiles files =
        new ImportFiles() {
          @Override
          public long sizeBytes(String path) {
            return store.size(path).orElseThrow();
          }

          @Override
          public InputStream open(String path) {
            return InputStream.nullInputStream();
          }

          @Override
          public byte[] range(String path, long offset, int length) {
            throw DbException.of(ErrorCode.IO_FAILED);
          }
        };

    assertThatThrownBy(() ->
            new ParquetRowSource(
                    files,
                    "import/a.parquet",
                    schema(),
                    new BatchMemory(Workspace.UNTRACKED, schema()))
                .close())
        .isInstanceOfSatisfying(
            DbException.class, e -> assertThat(e.code()).isEqualTo(ErrorCode.IO_FAILED));
  }
}
