package io.elanus.role.data.bulkimport;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.DatabaseId;
import io.elanus.base.id.FieldId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.VChannel;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.Workspace;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.ConsistencyLevel;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.StructSchema;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.storage.object.MemoryObjectStore;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.PartitionMeta;
import io.elanus.wire.service.DataNodeService.FileUnit;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.Test;

/// Tests the values and error messages of CSV, JSON and NumPy imports.
class ImportBatchReaderTest {
  private static final FieldSchema KEY =
      FieldSchema.of(100, "id", DataType.INT64).withFlags(FieldSchema.Flags.PRIMARY_KEY);
  private static final FieldSchema VECTOR =
      FieldSchema.of(101, "v", DataType.FLOAT_VECTOR).withTypeParams(Map.of("dim", "2"));
  private static final FieldSchema TEXT =
      FieldSchema.of(102, "s", DataType.VARCHAR)
          .withTypeParams(Map.of("max_length", "20"))
          .withFlags(FieldSchema.Flags.NULLABLE);
  private static final FieldSchema DYNAMIC =
      FieldSchema.of(103, CollectionSchema.DYNAMIC_FIELD, DataType.JSON)
          .withFlags(FieldSchema.Flags.DYNAMIC);

  private static final FieldSchema MEMBER =
      new FieldSchema(
          new FieldId(105),
          "st[n]",
          "",
          DataType.ARRAY,
          DataType.INT64,
          TEXT.flags(),
          Map.of("max_capacity", "9"),
          /* defaultValue= */ null);
  private static final StructSchema STRUCT = new StructSchema(new FieldId(104), "st", "", Map.of());

  private final MemoryObjectStore store = new MemoryObjectStore();

  private static CollectionMeta collection() {
    return new CollectionMeta(
        new CollectionMeta.Owner(new DatabaseId(1), "default", new CollectionId(1)),
        new CollectionSchema(
            "c",
            "",
            /* dynamicFieldEnabled= */ true,
            /* version= */ 1,
            List.of(KEY, VECTOR, TEXT, MEMBER, DYNAMIC),
            List.of(STRUCT)),
        List.of(new VChannel("dml_0_1v0")),
        List.of(new PartitionMeta(new PartitionId(7), "_default", HybridTs.ZERO)),
        new CollectionMeta.Options(ConsistencyLevel.BOUNDED, Map.of()),
        HybridTs.ZERO,
        HybridTs.ZERO);
  }

  private ColumnBatch read(FileUnit unit) {
    try (Workspace workspace =
            Workspace.open(
                new MemoryBudget(/* heapBytes= */ 24 << 20, /* offHeapBytes= */ 0),
                "the import",
                Cancellation.NONE);
        ImportBatchReader rows =
            new ImportBatchReader(
                new ObjectStoreImportFiles(store), collection(), unit, workspace)) {
      ColumnBatch batch = Objects.requireNonNull(rows.next(/* firstKey= */ 0));
      assertThat(rows.next(/* firstKey= */ 0)).isNull();
      return batch;
    }
  }

  private static Column column(ColumnBatch rows, FieldSchema field) {
    return Objects.requireNonNull(rows.column(field.id()));
  }

  private static float[] floats(Column column, int row) {
    float[] vector = new float[2];
    ByteBuffer.wrap(column.sliceAt(row).toArray(ValueLayout.JAVA_BYTE))
        .order(ByteOrder.LITTLE_ENDIAN)
        .asFloatBuffer()
        .get(vector);
    return vector;
  }

  private void assertRejected(FileUnit unit, String reason) {
    assertThatThrownBy(() -> read(unit))
        .isInstanceOfSatisfying(
            DbException.class, e -> assertThat(e.code()).isEqualTo(ErrorCode.IMPORT_FAILED))
        .hasMessageContaining(reason);
  }

  // CSV.

  private FileUnit csv(String content, Map<String, String> options) {
    store.put("import/a.csv", content.getBytes(StandardCharsets.UTF_8));
    return new FileUnit(List.of("import/a.csv"), options);
  }

  @Test
  void readsStringsNumbersAndJsonFromCsv() {
    ColumnBatch rows =
        read(
            csv(
                "\uFEFFid,v,s,extra,$meta\r\n"
                    + "1,\"[1, 2.5]\",\"say \"\"ä\"\",\nplease\",7,\"{\"\"x\"\": 1}\"\r\n"
                    + "\n"
                    + "2,\"[3,4]\",,8,{}",
                Map.of()));

    assertThat(rows.rows()).isEqualTo(2);
    assertThat(column(rows, KEY).longAt(1)).isEqualTo(2);
    assertThat(floats(column(rows, VECTOR), 0)).containsExactly(1f, 2.5f);
    assertThat(column(rows, TEXT).stringAt(0)).isEqualTo("say \"ä\",\nplease");
    assertThat(column(rows, TEXT).isNull(1)).isTrue();
    assertThat(column(rows, DYNAMIC).stringAt(0)).isEqualTo("{\"extra\":\"7\",\"x\":1}");
  }

  @Test
  void csvStructsMayBeNull() {
    ColumnBatch rows =
        read(csv("id,v,st\n1,\"[1,2]\",\n2,\"[1,2]\",\"[{\"\"n\"\": 3}]\"", Map.of()));

    assertThat(column(rows, MEMBER).isNull(0)).isTrue();
    assertThat(column(rows, MEMBER).isNull(1)).isFalse();
  }

  @Test
  void csvHonorsSeparatorAndNullKey() {
    ColumnBatch rows =
        read(csv("id|v|s\n1|[1,2]|NULL\n2|[1,2]|\n", Map.of("sep", "|", "nullkey", "NULL")));

    assertThat(column(rows, TEXT).isNull(0)).isTrue();
    assertThat(column(rows, TEXT).stringAt(1)).isEmpty();
    assertRejected(csv("id,v\n", Map.of("sep", "\n")), "unsupported csv separator");
  }

  @Test
  void csvErrorsNameRowAndColumn() {
    assertRejected(csv("", Map.of()), "must begin with a header row");
    assertRejected(csv("id,id\n", Map.of()), "duplicate column 'id'");
    assertRejected(csv("id,v\n1,\"[1,2]\"\n2\n", Map.of()), "after row 1: the row has 1 values");
    assertRejected(
        csv("id,v\n1,\"[1,2]\"\n2,\"[1,\"\n", Map.of()),
        "after row 1: column 'v' is not valid JSON");
    assertRejected(
        csv("id,v\nx,\"[1,2]\"\n", Map.of()),
        "row 1: fail to deal the insert data, error: field id");
    assertRejected(csv("id,v\n1,\"[1,2]", Map.of()), "a quoted value is not terminated");
    assertRejected(
        csv("id,v\n1,\"[1,2]\"x\n", Map.of()), "unexpected character after a closing quote");
    assertRejected(csv("id,v\n1,a\"b\n", Map.of()), "an unquoted value contains a quote");
    store.put("import/b.csv", new byte[] {'i', 'd', '\n', (byte) 0xff, '\n'});
    assertRejected(new FileUnit(List.of("import/b.csv"), Map.of()), "not valid UTF-8");
  }

  @Test
  void unterminatedQuoteIsBoundedByMemoryBudget() {
    for (String filler : List.of("x", " ")) {
      assertThatThrownBy(() -> read(csv("id,v\n1,\"" + filler.repeat(3 << 20), Map.of())))
          .hasMessageContaining(MemoryBudget.SETTING);
    }
  }

  // NumPy.

  /// Stores a version 1 file in the layout of [NpyHeader] and returns its path. The magic string,
  /// version and header length take 10 bytes.
  ///
  /// @param type a NumPy type, such as `<f4` for little-endian 4-byte floats
  private String npy(String name, String type, String shape, byte[] data) {
    String header = "{'descr': '%s', 'fortran_order': False, 'shape': %s, }".formatted(type, shape);
    byte[] text = header.getBytes(StandardCharsets.ISO_8859_1);
    ByteBuffer file = ByteBuffer.allocate(10 + text.length + data.length);
    file.order(ByteOrder.LITTLE_ENDIAN)
        .put((byte) 0x93)
        .put("NUMPY".getBytes(StandardCharsets.US_ASCII));
    file.put((byte) 1).put((byte) 0).putShort((short) text.length).put(text).put(data);
    String path = "import/" + name + ".npy";
    store.put(path, file.array());
    return path;
  }

  private static byte[] numbers(ByteOrder order, int bytes, long... values) {
    ByteBuffer data = ByteBuffer.allocate(bytes * values.length).order(order);
    for (long value : values) {
      switch (bytes) {
        case 1 -> data.put((byte) value);
        case 4 -> data.putInt((int) value);
        default -> data.putLong(value);
      }
    }
    return data.array();
  }

  private String keys(long... ids) {
    return npy(
        "id",
        "<i8",
        "(" + ids.length + ",)",
        numbers(ByteOrder.LITTLE_ENDIAN, /* bytes= */ 8, ids));
  }

  private static long bits(double value) {
    return Double.doubleToRawLongBits(value);
  }

  private static FileUnit columns(String... paths) {
    return new FileUnit(List.of(paths), Map.of());
  }

  @Test
  void readsOneColumnPerNumpyFile() {
    String vectors =
        npy(
            "v",
            ">f8",
            "(2, 2)",
            numbers(ByteOrder.BIG_ENDIAN, /* bytes= */ 8, bits(1), bits(2), bits(3), bits(4)));
    String strings =
        npy(
            "s",
            "<U2",
            "(2,)",
            numbers(ByteOrder.LITTLE_ENDIAN, /* bytes= */ 4, 'ä', 0x1F600, 'b', 0));
    String other = npy("other", "<i8", "(1,)", new byte[8]);

    ColumnBatch rows = read(columns(keys(5, 6), vectors, strings, other));

    assertThat(column(rows, KEY).longAt(1)).isEqualTo(6);
    assertThat(floats(column(rows, VECTOR), 1)).containsExactly(3f, 4f);
    assertThat(column(rows, TEXT).stringAt(0)).isEqualTo("ä😀");
    assertThat(column(rows, TEXT).stringAt(1)).isEqualTo("b");
    assertThat(column(rows, DYNAMIC).stringAt(0)).isEqualTo("{}");
  }

  @Test
  void numpyErrorsNameFile() {
    String keys = keys(1);
    String narrow = npy("v", "<f4", "(1, 3)", new byte[12]);
    assertRejected(
        columns(keys, narrow), "expected dim '2' for FloatVector field 'v', got dim '3'");
    String integers = npy("v", "<i4", "(1, 2)", new byte[8]);
    assertRejected(
        columns(keys, integers), "file import/v.npy: expected element type 'FloatVector'");
    String wide = npy("v", "<f16", "(1, 2)", new byte[32]);
    assertRejected(columns(keys, wide), "got type 'f16'");
    String flat = npy("v", "<f4", "(2,)", new byte[8]);
    assertRejected(
        columns(keys, flat), "expected shape '2' for FloatVector field 'v', got shape '1'");
    String more = npy("v", "<f4", "(2, 2)", new byte[16]);
    assertRejected(columns(keys, more), "'id' has 1 rows, but 'v' has 2");
    String truncated = npy("v", "<f4", "(1, 2)", new byte[7]);
    assertRejected(columns(keys, truncated), "file import/v.npy: has ");
    String endless = npy("v", "<f4", "(9223372036854775807, 2)", new byte[7]);
    assertRejected(columns(keys, endless), "has a shape out of range");
    String empty = npy("s", "|S0", "(9000000000000000000,)", new byte[0]);
    assertRejected(columns(keys, empty), "file import/s.npy: has elements of 0 bytes");
    String huge = npy("s", "<U999999999", "(1,)", new byte[4]);
    assertRejected(columns(keys, huge), "has a shape out of range");
    store.put("import/v.npy", new byte[20]);
    assertRejected(columns(keys, "import/v.npy"), "file import/v.npy: is not a NumPy file");
    assertRejected(columns(keys), "fieldSchema(v) has no corresponding fieldData");
    assertRejected(columns(npy("id", "<i3", "(1,)", new byte[3])), "got type 'i3'");
  }

  @Test
  void rejectsInvalidFileCombinations() {
    assertRejected(columns("import/a.npy", "import/b.csv"), "inconsistency in file types");
    assertRejected(
        columns("import/a.csv", "import/b.csv"), "for CSV import, accepts only one file");
    assertRejected(columns("import/a.txt"), "unexpected file type, files=[import/a.txt]");
  }

  @Test
  void csvPreservesValues() {
    ColumnBatch rows =
        read(
            csv(
                "s,id,v,$meta\r\n\"a\r\nb\",9007199254740993,\"[1,2]\",\r\n\uFEFFc,2,\"[1,2]\",\"{\"\"x\"\":1e-400}\"",
                Map.of()));

    assertThat(column(rows, TEXT).stringAt(0)).isEqualTo("a\r\nb");
    assertThat(column(rows, TEXT).stringAt(1)).isEqualTo("\uFEFFc");
    assertThat(column(rows, KEY).longAt(0)).isEqualTo(9007199254740993L);
    assertThat(column(rows, DYNAMIC).stringAt(0)).isEqualTo("{}");
    assertThat(column(rows, DYNAMIC).stringAt(1)).isEqualTo("{\"x\":1e-400}");
  }

  /// Each character of `members` is one byte of the file.
  private FileUnit json(String members) {
    store.put(
        "import/a.jsonl",
        ("{'id':1," + members + "}").replace('\'', '"').getBytes(StandardCharsets.ISO_8859_1));
    return columns("import/a.jsonl");
  }

  @Test
  void jsonPreservesValues() {
    String numbers = "[0.12345678901234567890123,1.10,1e2,18446744073709551617,-0.0]";

    // 7.038531e-26 becomes a different float if it is rounded to a double first.
    ColumnBatch rows = read(json("'v':[7.038531e-26,-0.0],'x':" + numbers));

    assertThat(floats(column(rows, VECTOR), 0)).containsExactly(7.038531e-26f, -0f);
    assertThat(column(rows, DYNAMIC).stringAt(0)).isEqualTo("{\"x\":" + numbers + "}");
    assertRejected(json("'v':[1e39,1]"), "not a number or infinity");
    assertRejected(json("'v':['5d',1]"), "expected=FloatVector");
    assertRejected(json("'v':[1,1],'x':1e400"), "beyond the range of a double");
    assertRejected(json("'v':[1,1],'s':'\\ud800'"), "surrogate");
    assertRejected(json("'v':[1,1],'x':['\\ud800']"), "surrogate");
    assertRejected(json("'v':[1,1],'s':'\u00c0\u0080'"), "not valid UTF-8");
  }

  @Test
  void numpyPreservesValues() {
    String vectors =
        npy(
            "v",
            ">f8",
            "(3, 2)",
            numbers(
                ByteOrder.BIG_ENDIAN,
                /* bytes= */ 8,
                bits(1),
                bits(2),
                bits(3),
                bits(4),
                bits(5),
                bits(6)));
    String rowMajor = new String(store.get(vectors), StandardCharsets.ISO_8859_1);
    // Sets fortran_order without changing the length of the header.
    store.put(vectors, rowMajor.replace("False", "True ").getBytes(StandardCharsets.ISO_8859_1));

    assertThat(floats(column(read(columns(keys(1, 2, 3), vectors)), VECTOR), 1))
        .containsExactly(2f, 5f);
    assertRejected(columns(npy("s", "|S1", "(1,)", new byte[] {-1})), "not valid UTF-8");
    assertRejected(
        columns(npy("s", "<U1", "(1,)", numbers(ByteOrder.LITTLE_ENDIAN, /* bytes= */ 4, 0xD800))),
        "invalid code point");
  }
}
