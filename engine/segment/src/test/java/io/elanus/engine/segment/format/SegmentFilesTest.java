package io.elanus.engine.segment.format;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.column.ContentSummary;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.column.SegmentStats;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.FieldId;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.Workspace;
import io.elanus.base.random.Rng;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.segment.SegmentFilter;
import io.elanus.engine.segment.SegmentFixtures;
import io.elanus.engine.segment.TestColumns;
import io.elanus.engine.segment.sealed.SealedSegment;
import io.elanus.engine.storage.object.LocalObjectStore;
import io.elanus.engine.storage.object.MemoryObjectStore;
import io.elanus.engine.storage.object.ObjectStat;
import io.elanus.engine.storage.object.ObjectStore;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.stream.LongStream;
import java.util.zip.CRC32C;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Tests round trips, corruption detection and versioning of segment files and delta logs.
///
/// Rows come from [SegmentFixtures]: `pk`, the 4-dimensional `vec`, and the scalars `num`, `text`,
/// `real` and `arr` (field ids 100 to 105). The string form of key 1 is `k1`.
class SegmentFilesTest {
  private static final int VERSION_OFFSET = 4;
  private static final String PATH = "segments/1/2/3";
  private static final String COMPOUND = PATH + "/compound";
  private final Rng rng = new Rng(7);

  private List<SegmentFixtures.Row> rows(int count) {
    List<SegmentFixtures.Row> rows = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      rows.add(SegmentFixtures.row(rng, 10_000 - i));
    }
    return rows;
  }

  private List<SegmentFixtures.Row> write(ObjectStore store, boolean stringKeys, int count) {
    List<SegmentFixtures.Row> rows = rows(count);
    SegmentWriter writer = new SegmentWriter(store, PATH, SegmentFixtures.schema(stringKeys));
    writer.add(SegmentFixtures.batch(rows, stringKeys), new HybridTs(77));
    writer.finish();
    return rows;
  }

  @Test
  void roundTripsThroughMappedFiles(@TempDir Path directory) {
    LocalObjectStore store = new LocalObjectStore(directory);
    List<SegmentFixtures.Row> rows = write(store, /* stringKeys= */ true, 5000);

    SealedSegment segment = SealedSegment.open(store, PATH);
    segment.verifyAll();

    assertThat(segment.rows()).isEqualTo(5000);
    assertThat(SegmentManifest.read(store, PATH).minTs()).isEqualTo(new HybridTs(77));
    var expected = SegmentFixtures.batch(rows, /* stringKeys= */ true);
    for (int row = 0; row < rows.size(); row += 37) {
      for (var id : expected.columns().keySet()) {
        assertThat(TestColumns.valueAt(segment.column(id), row))
            .isEqualTo(TestColumns.valueAt(expected.column(id), row));
      }
    }
    segment.release();
  }

  @Test
  void reportsTimestampQuantiles() {
    FieldSchema key = SegmentFixtures.schema(/* stringKeys= */ false).primaryKey();
    FieldSchema end =
        FieldSchema.of(200, "end", DataType.TIMESTAMPTZ).withFlags(FieldSchema.Flags.NULLABLE);
    SegmentWriter writer =
        new SegmentWriter(
            new MemoryObjectStore(),
            PATH,
            new CollectionSchema("c", "", /* dynamicFieldEnabled= */ false, 1, List.of(key, end)));
    for (int batch = 0; batch < 2; batch++) {
      ColumnBuilder keys = new ColumnBuilder(DataType.INT64, 0, 5);
      ColumnBuilder ends = new ColumnBuilder(DataType.TIMESTAMPTZ, 0, 5);
      for (int i = 0; i < 5; i++) {
        keys.addInteger(batch * 5 + i);
        if (i == 0) {
          ends.addNull();
        } else {
          ends.addInteger(i * 10 + batch);
        }
      }
      Map<FieldId, Column> columns = new TreeMap<>();
      columns.put(key.id(), keys.build());
      columns.put(end.id(), ends.build());
      writer.add(new ColumnBatch(5, columns), new HybridTs(7));
    }

    // The 2nd, 4th, 6th and 8th of 10, 11, 20, 21, 30, 31, 40, 41; the last fifth is null.
    assertThat(writer.finish().spreads())
        .containsExactly(
            new SegmentStats.Quintiles(end.id(), List.of(11L, 21L, 31L, 41L), /* min= */ 10L));
  }

  private static long sizeBytes(MemoryObjectStore store) {
    return store.list(PATH + "/").stream().mapToLong(ObjectStat::sizeBytes).sum();
  }

  @Test
  void rewritingTimestampsPreservesRows() {
    MemoryObjectStore store = new MemoryObjectStore();
    write(store, /* stringKeys= */ false, 3000);
    long size = sizeBytes(store);

    SegmentWriter.rewriteTimestamps(store, PATH, new HybridTs(99), 0);
    SegmentWriter.rewriteTimestamps(store, PATH, new HybridTs(99), 0);

    assertThat(sizeBytes(store)).isEqualTo(size);
    SealedSegment segment = SealedSegment.open(store, PATH);
    assertThat(SegmentManifest.read(store, PATH).minTs()).isEqualTo(new HybridTs(99));
    segment.verifyAll();
    assertThat(segment.rows()).isEqualTo(3000);
    assertThat(segment.rowTsAt(2999)).isEqualTo(99);
    segment.release();
  }

  @Test
  void zoneMapsPruneSegment() {
    MemoryObjectStore store = new MemoryObjectStore();
    List<SegmentFixtures.Row> rows = new ArrayList<>();
    String longText = "x".repeat(70);
    for (int i = 0; i < 10_000; i++) {
      // Prefixes of 70 and 10 bytes exceed the 64-byte segment bounds and the 8-byte zone bounds.
      String text = longText.substring(i % 2 * 60) + "customer " + (5000 + i % 3000);
      rows.add(
          new SegmentFixtures.Row(i, new float[SegmentFixtures.DIM], 100L + i, text, i / 4f, null));
    }
    SegmentWriter writer =
        new SegmentWriter(store, PATH, SegmentFixtures.schema(/* stringKeys= */ false));
    writer.add(SegmentFixtures.batch(rows, /* stringKeys= */ false), new HybridTs(77));
    writer.finish();
    SealedSegment segment = SealedSegment.open(store, PATH);

    for (String pruned :
        List.of(
            "num < 99",
            "num > 10100 and real > 1",
            "real >= 2500.5",
            "pk in [-5, 10000]",
            "text < \"xxxxxxxxxx\"",
            "text == \"xxxxxxxxxxcustomer 4999\"",
            "text in [\"a\", \"b\"]",
            "text > \"xy\"",
            "num is null")) {
      SegmentFilter filter =
          SegmentFilter.compile(pruned, SegmentFixtures.schema(/* stringKeys= */ false));
      assertThat(segment.mayMatch(filter)).as(pruned).isFalse();
      assertThat(segment.select(new HybridTs(100), filter).isEmpty()).as(pruned).isTrue();
    }
    for (String matching :
        List.of("num <= 100", "pk >= 9999", "text > \"" + longText + "\"", "num != 5")) {
      SegmentFilter filter =
          SegmentFilter.compile(matching, SegmentFixtures.schema(/* stringKeys= */ false));
      assertThat(segment.mayMatch(filter)).as(matching).isTrue();
    }
  }

  @Test
  void detectsBitFlipInAnyObject() {
    MemoryObjectStore store = new MemoryObjectStore();
    write(store, /* stringKeys= */ false, 3000);
    List<ObjectStat> objects = store.list(PATH);
    assertThat(objects).map(ObjectStat::key).containsExactly(COMPOUND, PATH + "/manifest");

    for (ObjectStat object : objects) {
      byte[] good = store.get(object.key());
      for (int i = 0; i < 125; i++) {
        int position = i == 0 ? good.length - 1 : rng.nextInt(good.length);
        byte[] bad = good.clone();
        bad[position] ^= (byte) (1 << rng.nextInt(8));
        store.put(object.key(), bad);
        assertThatThrownBy(() -> SealedSegment.open(store, PATH).verifyAll())
            .as("%s byte %d", object.key(), position)
            .isInstanceOfSatisfying(
                DbException.class,
                e -> {
                  assertThat(e.code()).isEqualTo(ErrorCode.DATA_INTEGRITY);
                  assertThat(e).hasMessageContaining(object.key());
                });
      }
      store.put(object.key(), good);
    }
    SealedSegment.open(store, PATH).verifyAll();
  }

  @Test
  void rejectsCorruptColumnOnFirstUse() {
    MemoryObjectStore store = new MemoryObjectStore();
    write(store, /* stringKeys= */ false, 3000);
    byte[] bytes = store.get(COMPOUND);
    bytes[offsetOf(store, "f102.col") + 500] ^= 1;
    store.put(COMPOUND, bytes);

    SealedSegment segment = SealedSegment.open(store, PATH);

    assertThat(Objects.requireNonNull(segment.column(SegmentFixtures.TEXT)).data()).isNotNull();
    for (int attempt = 0; attempt < 2; attempt++) {
      assertThatThrownBy(
              () -> Objects.requireNonNull(segment.column(SegmentFixtures.NUMBER)).data())
          .hasMessageContainingAll(COMPOUND, "f102.col");
    }
  }

  /// Returns the position of a file in the compound object.
  private static int offsetOf(ObjectStore store, String name) {
    return SegmentManifest.read(store, PATH).files().stream()
        .takeWhile(file -> !file.name().equals(name))
        .mapToInt(file -> (int) file.sizeBytes())
        .sum();
  }

  @Test
  void errorNamesTruncatedOrMissingObject() {
    MemoryObjectStore store = new MemoryObjectStore();
    write(store, /* stringKeys= */ false, 3000);
    for (ObjectStat object : store.list(PATH)) {
      byte[] good = store.get(object.key());
      store.put(object.key(), Arrays.copyOf(good, good.length / 2));
      assertThatThrownBy(() -> SealedSegment.open(store, PATH))
          .hasMessageContaining(object.key())
          .extracting(e -> ((DbException) e).code())
          .isEqualTo(ErrorCode.DATA_INTEGRITY);
      store.delete(object.key());
      assertThatThrownBy(() -> SealedSegment.open(store, PATH))
          .hasMessageContaining(object.key())
          .extracting(e -> ((DbException) e).code())
          .isEqualTo(ErrorCode.SEGMENT_LOAD_FAILED);
      store.put(object.key(), good);
    }
  }

  private static void assertVersionTooNew(
      ThrowingCallable call, String key, int version, int supported) {
    assertThatThrownBy(call)
        .as(key)
        .isInstanceOfSatisfying(
            DbException.class,
            e -> {
              assertThat(e.code()).isEqualTo(ErrorCode.OPERATION_UNSUPPORTED);
              assertThat(e.isRetriable()).isFalse();
            })
        .hasMessageContainingAll(
            "object " + key,
            "format version " + version,
            "reads up to " + supported,
            "start it with the newer version");
  }

  /// Overwrites the version of an object and recomputes its trailing checksum.
  private static void setVersion(ObjectStore store, String key, int version) {
    byte[] bytes = store.get(key);
    bytes[VERSION_OFFSET] = (byte) version;
    CRC32C crc = new CRC32C();
    crc.update(bytes, 0, bytes.length - 4);
    ByteBuffer.wrap(bytes)
        .order(ByteOrder.LITTLE_ENDIAN)
        .putInt(bytes.length - 4, (int) crc.getValue());
    store.put(key, bytes);
  }

  @Test
  void rejectsNewerManifestVersion() {
    MemoryObjectStore store = new MemoryObjectStore();
    write(store, /* stringKeys= */ false, 10);
    setVersion(store, PATH + "/manifest", 6);

    assertVersionTooNew(() -> SealedSegment.open(store, PATH), PATH + "/manifest", 6, 5);
  }

  /// Writes 300 rows, of which row `i` has the timestamp `i + 1`.
  private ColumnBatch writeWithDistinctTimestamps(ObjectStore store) {
    ColumnBatch batch = SegmentFixtures.batch(rows(300), /* stringKeys= */ false);
    SegmentWriter writer =
        new SegmentWriter(store, PATH, SegmentFixtures.schema(/* stringKeys= */ false));
    writer.add(batch, LongStream.rangeClosed(1, 300).toArray());
    writer.finish();
    return batch;
  }

  private static int checksum(byte[] bytes, int from, int to) {
    CRC32C crc = new CRC32C();
    crc.update(bytes, from, to - from);
    return (int) crc.getValue();
  }

  @Test
  void rejectsFilesWithoutAChecksumTable() {
    MemoryObjectStore store = new MemoryObjectStore();
    write(store, /* stringKeys= */ false, 10);
    replaceEntry(store, "f102.col", /* tableOffset= */ 0, /* tableChecksum= */ 0);

    assertThatThrownBy(() -> SealedSegment.open(store, PATH))
        .hasMessageContaining("checksum table");
  }

  private static void replaceEntry(
      ObjectStore store, String name, long tableOffset, int tableChecksum) {
    SegmentManifest old = SegmentManifest.read(store, PATH);
    List<SegmentManifest.FileEntry> files = new ArrayList<>(old.files());
    files.replaceAll(file ->
        file.name().equals(name)
            ? new SegmentManifest.FileEntry(
                name,
                file.field(),
                file.type(),
                file.dim(),
                file.sizeBytes(),
                file.sections(),
                tableOffset,
                tableChecksum)
            : file);
    var manifest =
        new SegmentManifest(
            old.rows(),
            old.schemaVersion(),
            old.minTs(),
            old.maxTs(),
            old.keyField(),
            files,
            /* sourceTimeMs= */ 0);
    store.put(PATH + "/manifest", manifest.encode());
  }

  @Test
  void tasksCopyObjectsOnceMappingsRunOut(@TempDir Path directory) {
    LocalObjectStore store = new LocalObjectStore(directory);
    write(store, /* stringKeys= */ false, 100);
    MemoryBudget budget = new MemoryBudget(1 << 20, 1 << 20, /* maxMappings= */ 2);
    try (Workspace task = Workspace.open(budget, "the test", Cancellation.NONE)) {
      List<SealedSegment> segments = new ArrayList<>();
      for (int i = 0; i < 3; i++) {
        segments.add(SealedSegment.open(store, PATH, SegmentMemory.mapped(store, task)));
        segments.getLast().verifyAll();
      }

      assertThat(segments)
          .map(open -> Objects.requireNonNull(open.column(SegmentFixtures.TEXT)).data().isMapped())
          .containsExactly(true, true, false);
      segments.forEach(SealedSegment::release);
      assertThat(budget.mappings().used()).isZero();
      assertThat(budget.reservedBytes()).isZero();
    }
  }

  @Test
  void rejectsNewerFileVersion() {
    for (String name : List.of("f102.col", "f1.col", "keys.idx")) {
      MemoryObjectStore store = new MemoryObjectStore();
      writeWithDistinctTimestamps(store);
      byte[] bytes = store.get(COMPOUND);
      int offset = offsetOf(store, name);
      bytes[offset + VERSION_OFFSET] = 2;
      store.put(COMPOUND, bytes);
      // With a stale checksum the new version is corruption; with a valid one it is a newer format.
      assertThatThrownBy(() -> SealedSegment.open(store, PATH).verifyAll())
          .isInstanceOfSatisfying(
              DbException.class, e -> assertThat(e.code()).isEqualTo(ErrorCode.DATA_INTEGRITY))
          .hasMessageContainingAll(COMPOUND, name);
      SegmentManifest manifest = SegmentManifest.read(store, PATH);
      for (SegmentManifest.FileEntry entry : manifest.files()) {
        if (entry.name().equals(name)) {
          int table = offset + (int) entry.tableOffset();
          int firstBlockEnd = Math.min(table, (offset | (SegmentFormat.BLOCK_BYTES - 1)) + 1);
          ByteBuffer.wrap(bytes)
              .order(ByteOrder.LITTLE_ENDIAN)
              .putInt(table, checksum(bytes, offset, firstBlockEnd));
          replaceEntry(
              store,
              name,
              entry.tableOffset(),
              checksum(bytes, table, offset + (int) entry.sizeBytes()));
        }
      }
      store.put(COMPOUND, bytes);

      assertVersionTooNew(() -> SealedSegment.open(store, PATH).verifyAll(), COMPOUND, 2, 1);
    }
  }

  @Test
  void rejectsNewerDeltaLogVersion() {
    MemoryObjectStore store = new MemoryObjectStore();
    new DeltaLog(PrimaryKeys.of(1, 2), new long[] {5, 6}, new long[] {-1, -1}).write(store, "d/1");
    setVersion(store, "d/1", 3);
    assertVersionTooNew(() -> DeltaLog.read(store, "d/1"), "d/1", 3, 1);

    setVersion(store, "d/1", 0);
    assertThatThrownBy(() -> DeltaLog.read(store, "d/1"))
        .isInstanceOfSatisfying(
            DbException.class, e -> assertThat(e.code()).isEqualTo(ErrorCode.DATA_INTEGRITY));
  }

  @Test
  void fieldsAddedLaterReadAsTheirDefaultOrNull() {
    MemoryObjectStore store = new MemoryObjectStore();
    write(store, /* stringKeys= */ false, 10);
    CollectionSchema before = SegmentFixtures.schema(/* stringKeys= */ false);
    FieldSchema withDefault =
        new FieldSchema(
            new FieldId(200),
            "later",
            "",
            DataType.INT32,
            null,
            FieldSchema.Flags.NULLABLE,
            Map.of(),
            new FieldSchema.DefaultValue.Integral(5));
    FieldSchema nullable =
        FieldSchema.of(201, "empty", DataType.VARCHAR).withFlags(FieldSchema.Flags.NULLABLE);
    List<FieldSchema> fields = new ArrayList<>(before.fields());
    fields.add(withDefault);
    fields.add(nullable);
    CollectionSchema after =
        new CollectionSchema("c", "", /* dynamicFieldEnabled= */ false, 2, fields);

    SealedSegment segment = SealedSegment.open(store, PATH);
    var fetched = segment.fetch(new int[] {3, 4}, List.of(withDefault, nullable));

    assertThat(Objects.requireNonNull(fetched.column(withDefault.id())).integerAt(1)).isEqualTo(5);
    assertThat(Objects.requireNonNull(fetched.column(nullable.id())).isNull(0)).isTrue();
    assertThat(
            segment
                .select(HybridTs.MAX, SegmentFilter.compile("later == 5 and empty is null", after))
                .cardinality())
        .isEqualTo(10);
  }

  @Test
  void deltaLogRoundTripsAndDetectsCorruption() {
    MemoryObjectStore store = new MemoryObjectStore();
    DeltaLog log =
        new DeltaLog(
            PrimaryKeys.of("a", "b"), new long[] {9, 7}, new long[] {DeltaLog.ALL_PARTITIONS, 3});

    ContentSummary written = log.write(store, "deltas/1");
    DeltaLog read = DeltaLog.read(store, "deltas/1");

    assertThat(written.minTs()).isEqualTo(new HybridTs(7));
    assertThat(written.maxTs()).isEqualTo(new HybridTs(9));
    assertThat(read.keys()).isEqualTo(log.keys());
    assertThat(read.ticks()).containsExactly(9, 7);
    assertThat(read.partitions()).containsExactly(-1, 3);
    byte[] bytes = store.get("deltas/1");
    for (int i = 0; i < bytes.length; i++) {
      byte[] bad = bytes.clone();
      bad[i] ^= 4;
      store.put("deltas/2", bad);
      assertThatThrownBy(() -> DeltaLog.read(store, "deltas/2")).hasMessageContaining("deltas/2");
    }
    assertThatThrownBy(() -> DeltaLog.read(store, "deltas/none"))
        .hasMessageContaining("deltas/none");
  }

  @Test
  void emptySegmentIsReadable() {
    MemoryObjectStore store = new MemoryObjectStore();
    new SegmentWriter(store, PATH, SegmentFixtures.schema(/* stringKeys= */ true)).finish();

    SealedSegment segment = SealedSegment.open(store, PATH);
    segment.verifyAll();

    assertThat(segment.select(HybridTs.MAX, null).cardinality()).isZero();
    assertThat(segment.firstByKey(segment.select(HybridTs.MAX, null), -1)).isEmpty();
  }
}
