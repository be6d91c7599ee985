package io.elanus.role.data.bulkimport;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.ColumnBuilder;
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
import io.elanus.base.schema.FunctionSchema;
import io.elanus.base.schema.FunctionType;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.HybridTs;
import io.elanus.common.ingest.KeyHashing;
import io.elanus.engine.segment.sealed.SealedSegment;
import io.elanus.engine.storage.object.MemoryObjectStore;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.PartitionMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.DataNodeService.CheckFile;
import io.elanus.wire.service.DataNodeService.FileChecked;
import io.elanus.wire.service.DataNodeService.FileUnit;
import io.elanus.wire.service.DataNodeService.ImportFile;
import io.elanus.wire.service.TsoService.IdRange;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Collectors;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// Tests the validation and writing of import files, including limits and cancellation. The
/// collection has two shards and the fields `id` (100), a two-dimensional vector `v` (101) and the
/// dynamic field (102).
class FileImporterTest {
  private static final VChannel SHARD_0 = new VChannel("dml_0_1v0");
  private static final VChannel SHARD_1 = new VChannel("dml_1_1v1");
  private static final PartitionId PARTITION = new PartitionId(7);
  private static final HybridTs TS = new HybridTs(1234);
  private static final FileImporter.Limits LIMITS =
      new FileImporter.Limits(
          /* maxFileBytes= */ 1 << 20, /* stagedBytes= */ 1 << 20, /* heapBytes= */ 1 << 20);

  private final MemoryObjectStore store = new MemoryObjectStore();
  private ImportEmbedder embedder = (_, rows, _) -> CompletableFuture.completedFuture(rows);

  private static CollectionMeta collection(boolean autoId) {
    FieldSchema key =
        FieldSchema.of(100, "id", DataType.INT64)
            .withFlags(
                new FieldSchema.Flags(
                    /* primaryKey= */ true,
                    autoId,
                    /* partitionKey= */ false,
                    /* clusteringKey= */ false,
                    /* dynamic= */ false,
                    /* nullable= */ false,
                    /* functionOutput= */ false));
    FieldSchema vector =
        FieldSchema.of(101, "v", DataType.FLOAT_VECTOR).withTypeParams(Map.of("dim", "2"));
    FieldSchema dynamic =
        FieldSchema.of(102, CollectionSchema.DYNAMIC_FIELD, DataType.JSON)
            .withFlags(FieldSchema.Flags.DYNAMIC);
    return new CollectionMeta(
        new CollectionMeta.Owner(new DatabaseId(1), "default", new CollectionId(1)),
        new CollectionSchema(
            "c",
            "",
            /* dynamicFieldEnabled= */ true,
            /* version= */ 1,
            List.of(key, vector, dynamic)),
        List.of(SHARD_0, SHARD_1),
        List.of(new PartitionMeta(PARTITION, "_default", HybridTs.ZERO)),
        new CollectionMeta.Options(ConsistencyLevel.BOUNDED, Map.of()),
        HybridTs.ZERO,
        HybridTs.ZERO);
  }

  /// Stores an import file and returns its path. Single quotes represent double quotes.
  private String put(String name, String content) {
    String path = "import/" + name;
    store.put(path, content.replace('\'', '"').getBytes(StandardCharsets.UTF_8));
    return path;
  }

  private static FileUnit unit(String path) {
    return new FileUnit(List.of(path), Map.of());
  }

  private FileImporter importer(FileImporter.Limits limits) {
    return new FileImporter(new ObjectStoreImportFiles(store), store, embedder, limits);
  }

  private long check(String path) {
    return importer(LIMITS)
        .check(new CheckFile(collection(/* autoId= */ false), unit(path)), Workspace.UNTRACKED)
        .rows();
  }

  private List<SegmentMeta> write(CollectionMeta collection, String path, long stagedBytes) {
    FileChecked checked =
        importer(LIMITS).check(new CheckFile(collection, unit(path)), Workspace.UNTRACKED);
    return write(collection, path, stagedBytes, checked);
  }

  private List<SegmentMeta> write(
      CollectionMeta collection, String path, long stagedBytes, FileChecked checked) {
    return importer(
            new FileImporter.Limits(
                /* maxFileBytes= */ 1 << 20, stagedBytes, /* heapBytes= */ 1 << 20))
        .write(
            new ImportFile(
                collection,
                PARTITION,
                unit(path),
                checked,
                new ImportFile.Destination(
                    TS,
                    /* firstKey= */ 5000,
                    new IdRange(900, 100),
                    /* maxSegmentBytes= */ 1 << 20)),
            Deadline.NONE,
            Workspace.UNTRACKED);
  }

  /// Returns the dynamic field by primary key, and checks each row's shard and timestamp.
  private Map<Long, String> read(List<SegmentMeta> segments) {
    Map<Long, String> rows = new TreeMap<>();
    for (SegmentMeta meta : segments) {
      SealedSegment segment = SealedSegment.open(store, meta.path());
      try {
        segment.verifyAll();
        Column keys = Objects.requireNonNull(segment.column(new FieldId(100)));
        Column extra = Objects.requireNonNull(segment.column(new FieldId(102)));
        for (int i = 0; i < segment.rows(); i++) {
          long key = keys.longAt(i);
          assertThat(segment.rowTsAt(i)).isEqualTo(TS.value());
          assertThat(meta.location().vchannel())
              .isEqualTo(KeyHashing.hashLong(key) % 2 == 0 ? SHARD_0 : SHARD_1);
          assertThat(rows.put(key, extra.stringAt(i))).as("key %d once", key).isNull();
        }
      } finally {
        segment.release();
      }
    }
    return rows;
  }

  private static String row(long id) {
    return "{'id':" + id + ",'v':[" + id + ",1]}";
  }

  private static String rows(int count, String separator) {
    return LongStream.range(0, count)
        .mapToObj(FileImporterTest::row)
        .collect(Collectors.joining(separator));
  }

  @Test
  void readsArraysWrappedArraysAndLines() {
    assertThat(check(put("a.json", "[" + rows(3, ",") + "]"))).isEqualTo(3);
    assertThat(check(put("b.json", "{'rows': [" + rows(3, ", ") + "] }"))).isEqualTo(3);
    assertThat(check(put("c.jsonl", rows(20_000, "\n") + "\n"))).isEqualTo(20_000);
    assertThat(check(put("d.ndjson", ""))).isZero();
    assertThat(check(put("e.json", "[]"))).isZero();
  }

  @Test
  void writesArrays() {
    FieldSchema array =
        new FieldSchema(
            new FieldId(103),
            "a",
            "",
            DataType.ARRAY,
            DataType.INT8,
            FieldSchema.Flags.NULLABLE,
            Map.of("max_capacity", "2"),
            /* defaultValue= */ null);
    CollectionMeta plain = collection(/* autoId= */ false);
    List<FieldSchema> fields = new ArrayList<>(plain.schema().fields());
    fields.add(array);
    CollectionMeta collection =
        plain.withSchema(
            new CollectionSchema(
                "c", "", /* dynamicFieldEnabled= */ true, /* version= */ 1, List.copyOf(fields)));
    String rows = "{'id':1,'v':[1,1],'a':%s}";

    SegmentMeta written =
        write(collection, put("a.jsonl", rows.formatted("[5,-6]")), /* stagedBytes= */ 1 << 20)
            .getFirst();

    SealedSegment segment = SealedSegment.open(store, written.path());
    assertThat(Objects.requireNonNull(segment.column(array.id())).bytesAt(0))
        .containsExactly(5, -6);
    segment.release();
    assertThatThrownBy(() ->
            write(
                collection, put("b.jsonl", rows.formatted("[1,2,3]")), /* stagedBytes= */ 1 << 20))
        .hasMessageContaining("exceeds max capacity (2)");
  }

  @Test
  void writesFunctionOutputs() {
    CollectionMeta plain = collection(/* autoId= */ false);
    List<FieldSchema> fields = new ArrayList<>(plain.schema().fields());
    fields.add(
        FieldSchema.of(103, "text", DataType.VARCHAR)
            .withTypeParams(Map.of("max_length", "20", "enable_analyzer", "true")));
    fields.add(
        FieldSchema.of(104, "terms", DataType.SPARSE_FLOAT_VECTOR)
            .withFlags(FieldSchema.Flags.NONE.withFunctionOutput(true)));
    FunctionSchema function =
        new FunctionSchema(
            100, "f", "", FunctionType.BM25, List.of("text"), List.of("terms"), Map.of());
    CollectionMeta collection =
        plain.withSchema(
            new CollectionSchema(
                "c",
                "",
                /* dynamicFieldEnabled= */ true,
                /* version= */ 1,
                fields,
                List.of(),
                List.of(function)));

    SegmentMeta written =
        write(
                collection,
                put("a.jsonl", "{'id':1,'v':[1,1],'text':'a b a'}"),
                /* stagedBytes= */ 1 << 20)
            .getFirst();

    SealedSegment segment = SealedSegment.open(store, written.path());
    // Two distinct terms, each with a 4-byte index and a 4-byte frequency.
    assertThat(Objects.requireNonNull(segment.column(new FieldId(104))).bytesAt(0)).hasSize(16);
    segment.release();
    String withOutput = "{'id':1,'v':[1,1],'text':'a','terms':{'1':1}}";
    assertThatThrownBy(
            () -> write(collection, put("b.jsonl", withOutput), /* stagedBytes= */ 1 << 20))
        .hasMessageContaining("attempt to insert bm25 function output field");
  }

  @Test
  void embedsMissingVectors() {
    CollectionMeta plain = collection(/* autoId= */ false);
    List<FieldSchema> fields = new ArrayList<>(plain.schema().fields());
    fields.set(1, fields.get(1).withFlags(FieldSchema.Flags.NONE.withFunctionOutput(true)));
    fields.add(
        FieldSchema.of(103, "text", DataType.VARCHAR).withTypeParams(Map.of("max_length", "20")));
    FunctionSchema function =
        new FunctionSchema(
            100, "f", "", FunctionType.TEXT_EMBEDDING, List.of("text"), List.of("v"), Map.of());
    CollectionMeta collection =
        plain.withSchema(
            new CollectionSchema(
                "c",
                "",
                /* dynamicFieldEnabled= */ true,
                /* version= */ 1,
                fields,
                List.of(),
                List.of(function)));
    embedder = (_, rows, _) -> CompletableFuture.completedFuture(withLengths(rows));

    SegmentMeta written =
        write(collection, put("a.jsonl", "{'id':1,'text':'abc'}"), /* stagedBytes= */ 1 << 20)
            .getFirst();

    SealedSegment segment = SealedSegment.open(store, written.path());
    assertThat(Objects.requireNonNull(segment.column(new FieldId(101))).floatVectorAt(0))
        .containsExactly(3, 0);
    segment.release();
    assertThatThrownBy(() ->
            write(collection, put("b.jsonl", "{'id':1,'text':''}"), /* stagedBytes= */ 1 << 20))
        .hasMessageContaining("row 1: field 'text' is empty");
    embedder =
        (_, _, _) -> {
          throw DbException.invalid("no key");
        };
    assertThatThrownBy(() ->
            write(collection, put("c.jsonl", "{'id':1,'text':'a'}"), /* stagedBytes= */ 1 << 20))
        .isInstanceOfSatisfying(
            DbException.class, e -> assertThat(e.code()).isEqualTo(ErrorCode.IMPORT_FAILED))
        .hasMessageContaining("file import/c.jsonl: rows 1 to 1: no key");
  }

  @Test
  void embedsLargeBatchesInChunks() {
    List<Integer> parts = new ArrayList<>();
    FieldSchema wide =
        FieldSchema.of(101, "v", DataType.FLOAT_VECTOR)
            .withTypeParams(Map.of("dim", "32768"))
            .withFlags(FieldSchema.Flags.NONE.withFunctionOutput(true));
    FieldSchema text = FieldSchema.of(103, "text", DataType.VARCHAR);
    FunctionSchema function =
        new FunctionSchema(
            100, "f", "", FunctionType.TEXT_EMBEDDING, List.of("text"), List.of("v"), Map.of());
    CollectionSchema schema =
        new CollectionSchema(
            "c",
            "",
            /* dynamicFieldEnabled= */ false,
            /* version= */ 1,
            List.of(wide, text),
            List.of(),
            List.of(function));
    ColumnBuilder strings =
        new ColumnBuilder(DataType.VARCHAR, /* dim= */ 0, /* expectedRows= */ 100);
    for (int i = 0; i < 100; i++) {
      strings.addString("a");
    }
    ImportEmbedder models = (_, rows, _) -> CompletableFuture.completedFuture(rows);

    new EmbeddingFiller(models, schema, "a", Deadline.NONE, Workspace.UNTRACKED)
        .fill(
            new ColumnBatch(100, Map.of(text.id(), strings.build())),
            0,
            part -> parts.add(part.rows()));

    // A vector takes 128 KiB, so 16 of them fill a batch of 2 MiB.
    assertThat(parts).containsExactly(16, 16, 16, 16, 16, 16, 4);
  }

  @Test
  void cancelsWriteOfStoppedJob() {
    List<FileImporter> running = new ArrayList<>();
    ObjectStoreImportFiles files = new ObjectStoreImportFiles(store);
    ImportFiles stopping =
        new ImportFiles() {
          @Override
          public long sizeBytes(String path) {
            return files.sizeBytes(path);
          }

          @Override
          public InputStream open(String path) {
            running.getFirst().stop(TS);
            return files.open(path);
          }

          @Override
          public byte[] range(String path, long offset, int length) {
            return files.range(path, offset, length);
          }
        };
    FileImporter importer = new FileImporter(stopping, store, embedder, LIMITS);
    running.add(importer);
    ImportFile request =
        new ImportFile(
            collection(/* autoId= */ false),
            PARTITION,
            unit(put("a.jsonl", rows(20, "\n"))),
            /* checked= */ null,
            new ImportFile.Destination(
                TS, /* firstKey= */ 5000, new IdRange(900, 100), /* maxSegmentBytes= */ 1));

    assertThatThrownBy(() -> importer.write(request, Deadline.NONE, Workspace.UNTRACKED))
        .isInstanceOfSatisfying(
            DbException.class, e -> assertThat(e.code()).isEqualTo(ErrorCode.CANCELED));
    assertThat(store.list("segments/")).isEmpty();
  }

  /// Adds a vector column whose first component is the length of each row's text.
  private static ColumnBatch withLengths(ColumnBatch rows) {
    Column strings = Objects.requireNonNull(rows.columns().get(new FieldId(103)));
    ColumnBuilder vectors = new ColumnBuilder(DataType.FLOAT_VECTOR, /* dim= */ 2, rows.rows());
    for (int i = 0; i < rows.rows(); i++) {
      vectors.addFloatVector(new float[] {strings.stringAt(i).length(), 0}, 0);
    }
    Map<FieldId, Column> columns = new TreeMap<>(rows.columns());
    columns.put(new FieldId(101), vectors.build());
    return new ColumnBatch(rows.rows(), columns);
  }

  @Test
  void writesEachRowOnceToItsShard() {
    String path = put("a.jsonl", rows(20_000, "\n"));

    List<SegmentMeta> segments =
        write(collection(/* autoId= */ false), path, /* stagedBytes= */ 1 << 20);

    assertThat(segments).hasSize(2);
    assertThat(read(segments).keySet())
        .containsExactlyElementsOf(LongStream.range(0, 20_000).boxed().toList());
  }

  @Test
  void lowStagingLimitProducesMoreSegments() {
    String path = put("a.jsonl", rows(20_000, "\n"));

    List<SegmentMeta> segments =
        write(collection(/* autoId= */ false), path, /* stagedBytes= */ 100_000);

    assertThat(segments).hasSizeGreaterThan(2);
    assertThat(read(segments)).hasSize(20_000);
  }

  @Test
  void assignsAutoIdsFromFirstKey() {
    String path = put("a.json", "[{'v':[1,2]},{'v':[3,4]}]");

    assertThat(
            read(write(collection(/* autoId= */ true), path, /* stagedBytes= */ 1 << 20)).keySet())
        .containsExactly(5000L, 5001L);
    assertThatThrownBy(() ->
            write(
                collection(/* autoId= */ true),
                put("b.json", "[" + row(1) + "]"),
                /* stagedBytes= */ 1 << 20))
        .hasMessageContaining("the primary key 'id' is auto-generated, no need to provide");
  }

  @Test
  void acceptsDynamicKeysAtTopLevelOrUnderMeta() {
    String path =
        put(
            "a.json",
            "[{'id':1,'v':[1,1],'x':5},{'id':2,'v':[1,1],'$meta':{'x':6}},"
                + "{'id':3,'v':[1,1],'$meta':'{}'}]");

    assertThat(
            read(write(collection(/* autoId= */ false), path, /* stagedBytes= */ 1 << 20)).values())
        .containsExactly("{\"x\":5}", "{\"x\":6}", "{}");
  }

  private void assertRejected(String content, String reason) {
    String path = put("bad.json", content);
    assertThatThrownBy(() -> check(path))
        .isInstanceOfSatisfying(
            DbException.class, e -> assertThat(e.code()).isEqualTo(ErrorCode.IMPORT_FAILED))
        .hasMessageContaining(reason);
  }

  @Test
  void reportsInvalidRowWithReason() {
    assertRejected("[" + row(1) + "," + row(2) + ",{'id':3}]", "row 3: fieldSchema(v) has no");
    assertRejected("[" + row(1) + ",{'id':3,'v':[1]}]", "row 2: fail to deal the insert data");
    assertRejected("[" + row(1) + ",{'id':1,'id':2,'v':[1,1]}]", "after row 1: Duplicate");
    assertRejected(
        "[{'id':1,'v':[1,1],'x':1,'$meta':{'x':2}}]", "duplicated key is not allowed, key=x");
    assertRejected("[" + row(1), "after row");
    assertRejected("[" + row(1) + "] 5", "unexpected content after the rows");
    assertRejected("[5]", "a row should be a JSON object");
    assertRejected("{'data':[]}", "a JSON file should hold an array of rows");
    assertRejected("nonsense", "file import/bad.json: ");
  }

  @Test
  void rejectsRowAboveMemoryBudget() {
    String large = "{'id':1,'v':[1,1],'x':[" + "{},".repeat(50_000) + "{}]}";
    String path = put("a.jsonl", row(1) + "\n" + large);

    assertThatThrownBy(
            () -> writeInSmallBudget(collection(/* autoId= */ false), path, Cancellation.NONE))
        .hasMessageContaining(MemoryBudget.SETTING);
    assertThat(check(put("b.jsonl", row(1) + " ".repeat(900_000) + row(2)))).isEqualTo(2);
  }

  @Test
  void removesSegmentsOnFailure() {
    String path = put("a.jsonl", rows(20_000, "\n") + "\n{'id':1}");

    assertThatThrownBy(() ->
            write(
                collection(/* autoId= */ false),
                path,
                /* stagedBytes= */ 100_000,
                new FileChecked(/* rows= */ 20_001, /* sizeBytes= */ 1 << 20)))
        .hasMessageContaining("row 20001");
    assertThat(store.list("segments/")).isEmpty();
  }

  @Test
  void rejectsFileChangedAfterValidation() {
    String path = put("a.jsonl", rows(2, "\n"));
    FileChecked checked = new FileChecked(/* rows= */ 2, store.size(path).orElseThrow());
    assertThat(write(collection(/* autoId= */ false), path, /* stagedBytes= */ 1 << 20, checked))
        .isNotEmpty();
    store.deleteAll("segments/");

    for (String other : List.of(rows(3, "\n"), rows(2, "\n\n"))) {
      put("a.jsonl", other);
      assertThatThrownBy(() ->
              write(collection(/* autoId= */ false), path, /* stagedBytes= */ 1 << 20, checked))
          .isInstanceOfSatisfying(
              DbException.class, e -> assertThat(e.code()).isEqualTo(ErrorCode.IMPORT_FAILED))
          .hasMessageContaining("changed during its import: it had 2 rows");
      assertThat(store.list("segments/")).isEmpty();
    }
  }

  @Test
  void rejectsKeysOutsideImportPrefix() {
    store.put("segments/1/7/9/secret.json", "[]".getBytes(StandardCharsets.UTF_8));
    for (String path :
        List.of("segments/1/7/9/secret.json", "import/../segments/1/7/9/secret.json", "/x.json")) {
      assertThatThrownBy(() -> check(path)).as(path).isInstanceOf(DbException.class);
    }
    assertThatThrownBy(() -> check("import/none.json")).hasMessageContaining("does not exist");
  }

  @Test
  void rejectsPathsOutsideImportDirectory(@TempDir Path temp) throws IOException {
    Path directory = temp.resolve("in");
    Files.createDirectories(directory.resolve("sub"));
    Files.writeString(temp.resolve("secret.json"), "[]");
    Files.writeString(directory.resolve("sub/a.json"), "[" + rows(2, ",").replace('\'', '"') + "]");
    Files.createSymbolicLink(directory.resolve("link.json"), temp.resolve("secret.json"));
    FileImporter importer =
        new FileImporter(new LocalImportFiles(directory), store, embedder, LIMITS);

    assertThat(
            importer
                .check(
                    new CheckFile(collection(/* autoId= */ false), unit("sub/a.json")),
                    Workspace.UNTRACKED)
                .rows())
        .isEqualTo(2);
    List<String> rejected = new ArrayList<>(List.of("../secret.json", "link.json", "none.json"));
    rejected.add(temp.resolve("secret.json").toString());
    rejected.add("sub/../../secret.json");
    for (String path : rejected) {
      assertThatThrownBy(() ->
              importer.check(
                  new CheckFile(collection(/* autoId= */ false), unit(path)), Workspace.UNTRACKED))
          .as(path)
          .isInstanceOfSatisfying(
              DbException.class, e -> assertThat(e.code()).isEqualTo(ErrorCode.IMPORT_FAILED));
    }
  }

  @Test
  void rejectsFileAboveSizeLimit() {
    String path = put("a.jsonl", rows(20, "\n"));
    FileImporter importer =
        importer(
            new FileImporter.Limits(
                /* maxFileBytes= */ 10, /* stagedBytes= */ 1 << 20, /* heapBytes= */ 1 << 20));

    assertThatThrownBy(() ->
            importer.check(
                new CheckFile(collection(/* autoId= */ false), unit(path)), Workspace.UNTRACKED))
        .hasMessageContaining("the limit is 10");
  }

  @Test
  void closesMalformedFile() {
    AtomicBoolean closed = new AtomicBoolean();
    ImportFiles files =
        new ImportFiles() {
          @Override
          public long sizeBytes(String path) {
            return 1;
          }

          @Override
          public byte[] range(String path, long offset, int length) {
            return new byte[length];
          }

          @Override
          public InputStream open(String path) {
            return new ByteArrayInputStream("{\"id\": 1}".getBytes(StandardCharsets.UTF_8)) {
              @Override
              public void close() {
                closed.set(true);
              }
            };
          }
        };

    assertThatThrownBy(() ->
            new FileImporter(files, store, embedder, LIMITS)
                .check(
                    new CheckFile(collection(/* autoId= */ false), unit("a.json")),
                    Workspace.UNTRACKED))
        .hasMessageContaining("should hold an array of rows");
    assertThat(closed).isTrue();
  }

  /// Writes with about 12 MB of heap, and checks that all of it is returned.
  private List<SegmentMeta> writeInSmallBudget(
      CollectionMeta collection, String path, Cancellation cancellation) {
    MemoryBudget budget = new MemoryBudget(/* heapBytes= */ 24 << 20, /* offHeapBytes= */ 8 << 20);
    ImportFile request =
        new ImportFile(
            collection,
            PARTITION,
            unit(path),
            /* checked= */ null,
            new ImportFile.Destination(
                TS, /* firstKey= */ 0, new IdRange(900, 4096), /* maxSegmentBytes= */ 1 << 30));
    try (Workspace workspace = Workspace.open(budget, "the import", cancellation)) {
      return importer(FileImporter.Limits.of(/* maxFileBytes= */ 1 << 30, budget))
          .write(request, Deadline.NONE, workspace);
    } finally {
      assertThat(budget.reservedBytes()).isZero();
    }
  }

  /// Returns a collection whose field `text` has a default of 60,000 bytes.
  private static CollectionMeta withLongDefault(List<FunctionSchema> functions) {
    List<FieldSchema> fields = new ArrayList<>(collection(/* autoId= */ false).schema().fields());
    fields.set(
        1,
        fields.get(1).withFlags(FieldSchema.Flags.NONE.withFunctionOutput(!functions.isEmpty())));
    fields.add(
        new FieldSchema(
            new FieldId(103),
            "text",
            "",
            DataType.VARCHAR,
            /* elementType= */ null,
            FieldSchema.Flags.NONE,
            Map.of("max_length", "60000"),
            new FieldSchema.DefaultValue.Text("x".repeat(60_000))));
    return collection(/* autoId= */ false)
        .withSchema(
            new CollectionSchema(
                "c",
                "",
                /* dynamicFieldEnabled= */ true,
                /* version= */ 1,
                fields,
                List.of(),
                functions));
  }

  @Test
  void defaultsLargerThanTheBudgetAreExpandedInSmallBatches() {
    CollectionMeta collection = withLongDefault(List.of());
    String path = put("a.jsonl", rows(400, "\n"));

    try (ImportBatchReader rows =
        new ImportBatchReader(
            new ObjectStoreImportFiles(store), collection, unit(path), Workspace.UNTRACKED)) {
      assertThat(Objects.requireNonNull(rows.next(/* firstKey= */ 0)).sizeBytes())
          .isLessThan(BatchMemory.BATCH_BYTES);
    }
    assertThat(read(writeInSmallBudget(collection, path, Cancellation.NONE))).hasSize(400);
  }

  @Test
  void cancellationStopsReadingAtTheNextBatch() {
    Cancellation cancellation = new Cancellation();
    String path = put("a.jsonl", rows(20_000, "\n"));
    try (Workspace workspace =
            Workspace.open(MemoryBudget.unlimited(), "the import", cancellation);
        ImportBatchReader rows =
            new ImportBatchReader(
                new ObjectStoreImportFiles(store),
                collection(/* autoId= */ false),
                unit(path),
                workspace)) {
      assertThat(rows.next(/* firstKey= */ 0)).isNotNull();
      cancellation.cancel(DbException.of(ErrorCode.CANCELED));

      assertThatThrownBy(() -> rows.next(/* firstKey= */ 0)).isSameAs(cancellation.reason());
    }
  }

  @Test
  @Timeout(60)
  void cancellationEndsTheWaitForAModel() {
    Cancellation cancellation = new Cancellation();
    embedder =
        (_, _, _) -> {
          cancellation.cancel(DbException.of(ErrorCode.CANCELED));
          return new CompletableFuture<>();
        };
    FunctionSchema function =
        new FunctionSchema(
            100, "f", "", FunctionType.TEXT_EMBEDDING, List.of("text"), List.of("v"), Map.of());

    assertThatThrownBy(() ->
            writeInSmallBudget(
                withLongDefault(List.of(function)), put("a.jsonl", "{'id':1}"), cancellation))
        .isSameAs(cancellation.reason());
  }
}
