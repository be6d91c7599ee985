package io.elanus.role.data;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.column.Column;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.IndexId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.random.Rng;
import io.elanus.base.schema.ConsistencyLevel;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.expr.index.ScalarIndex;
import io.elanus.engine.expr.index.ScalarIndexFormat;
import io.elanus.engine.index.VectorIndexFormat;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.VectorIndex;
import io.elanus.engine.segment.format.DeltaLog;
import io.elanus.engine.segment.format.SegmentManifest;
import io.elanus.engine.segment.sealed.SealedSegment;
import io.elanus.engine.storage.object.MemoryObjectStore;
import io.elanus.role.data.SegmentFixture.Row;
import io.elanus.role.data.bulkimport.ImportEmbedder;
import io.elanus.testkit.TestThreads;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.DeltaLogMeta;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.meta.SegmentIndexMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DataNodeService.BuildIndex;
import io.elanus.wire.service.DataNodeService.Compact;
import io.elanus.wire.service.DataNodeService.RestoreSegment;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/// Tests index builds, compactions and restores on an in-memory object store.
///
/// [SegmentFixture] writes the inputs to partition 7 of collection 1, whose fields are a key (100),
/// a vector (101) and a nullable note (102). A `Row` is a key, a note and an insert timestamp, and
/// `deletes` takes a log id, keys and their time ticks. The output is always segment 99.
class DataNodeTest {
  private static final ImportEmbedder NO_MODELS =
      (_, rows, _) -> CompletableFuture.completedFuture(rows);

  private static final CallContext CONTEXT = CallContext.background("test");
  private static final String INDEX_PATH = "indexes/1/11/5-1";

  private final MemoryObjectStore store = new MemoryObjectStore();
  private final TestThreads threads = new TestThreads();
  private final SegmentFixture segments = new SegmentFixture(store, new Rng(42));
  private final DataNode node =
      new DataNode(
          threads,
          store,
          DataConfig.DEFAULT,
          NO_MODELS,
          MemoryBudget.unlimited(),
          new SimpleMeterRegistry());

  private static IndexMeta index(Map<String, String> params) {
    return new IndexMeta(
        new IndexId(5),
        SegmentFixture.COLLECTION,
        SegmentFixture.VECTOR,
        "vec",
        params,
        params,
        HybridTs.ZERO);
  }

  private SegmentIndexMeta build(SegmentMeta segment, Map<String, String> params) {
    return threads
        .await(
            node.buildIndex(
                CONTEXT,
                new BuildIndex(
                    segment,
                    SegmentFixture.collection(),
                    index(params),
                    INDEX_PATH,
                    /* codesOnly= */ false,
                    /* lists= */ null)))
        .index();
  }

  private List<SegmentMeta> compactAll(
      List<SegmentMeta> inputs, List<DeltaLogMeta> deltas, long readTs) {
    return compactAll(SegmentFixture.collection(), inputs, deltas, readTs);
  }

  private List<SegmentMeta> compactAll(
      CollectionMeta collection, List<SegmentMeta> inputs, List<DeltaLogMeta> deltas, long readTs) {
    return threads
        .await(
            node.compact(
                CONTEXT,
                new Compact(
                    collection,
                    inputs,
                    deltas,
                    new Compact.Output(
                        new SegmentId(99), "segments/1/7/99", new HybridTs(readTs)))))
        .segments();
  }

  private SegmentMeta compact(List<SegmentMeta> inputs, List<DeltaLogMeta> deltas, long readTs) {
    return compactAll(inputs, deltas, readTs).getFirst();
  }

  /// Returns rows whose keys count up from `fromKey` and whose timestamps count up from `ts`.
  private List<Row> rows(long fromKey, int count, long ts) {
    List<Row> rows = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      rows.add(segments.row(fromKey + i, ts + i));
    }
    return rows;
  }

  @Test
  void builtIndexIsStoredAndFindsEachRowByItsVector() {
    SegmentMeta segment =
        segments.write(11, rows(/* fromKey= */ 0, /* count= */ 2000, /* ts= */ 100));

    SegmentIndexMeta built =
        build(segment, Map.of("index_type", "HNSW", "metric_type", "L2", "M", "16"));

    assertThat(built.path()).isEqualTo(INDEX_PATH);
    assertThat(built.rows()).isEqualTo(2000);
    assertThat(built.sizeBytes()).isEqualTo(store.size(INDEX_PATH).orElseThrow());
    assertThat(countSelfMatches(segment)).isGreaterThan(1990);
  }

  /// Counts the rows that the index returns as the nearest neighbor of their own vector.
  @SuppressWarnings("NullAway") // A missing column is a failure of the test.
  private int countSelfMatches(SegmentMeta meta) {
    SealedSegment segment = SealedSegment.open(store, meta.path());
    try (Arena arena = Arena.ofConfined()) {
      Column vectors = segment.column(SegmentFixture.VECTOR);
      VectorIndex index = VectorIndexFormat.open(INDEX_PATH, store.map(INDEX_PATH, arena), vectors);
      SearchParams params = SearchParams.DEFAULT.withEf(64);
      TopK top = new TopK();
      int found = 0;
      for (int row = 0; row < meta.stats().rows(); row++) {
        index.search(vectors, row, /* k= */ 1, params, /* filter= */ null, top);
        found += top.size() == 1 && top.rowAt(0) == row ? 1 : 0;
      }
      return found;
    } finally {
      segment.release();
    }
  }

  @Test
  void storesScalarIndexCoveringAllRows() {
    SegmentMeta segment =
        segments.write(11, rows(/* fromKey= */ 0, /* count= */ 2000, /* ts= */ 100));
    IndexMeta index =
        new IndexMeta(
            new IndexId(5),
            SegmentFixture.COLLECTION,
            SegmentFixture.KEY,
            "pk",
            Map.of("index_type", "STL_SORT"),
            Map.of("index_type", "STL_SORT"),
            HybridTs.ZERO);

    SegmentIndexMeta built =
        threads
            .await(
                node.buildIndex(
                    CONTEXT,
                    new BuildIndex(
                        segment,
                        SegmentFixture.collection(),
                        index,
                        INDEX_PATH,
                        /* codesOnly= */ false,
                        /* lists= */ null)))
            .index();

    assertThat(built.path()).isEqualTo(INDEX_PATH);
    ScalarIndex opened =
        ScalarIndexFormat.open(INDEX_PATH, MemorySegment.ofArray(store.get(INDEX_PATH)), 2000);
    assertThat(opened.values().keyCount()).isEqualTo(2000);
    assertThat(opened.sizeBytes()).isEqualTo(built.sizeBytes());
  }

  @Test
  void rejectsUnsupportedIndexType() {
    SegmentMeta segment =
        segments.write(11, rows(/* fromKey= */ 0, /* count= */ 10, /* ts= */ 100));

    assertThatThrownBy(() -> build(segment, Map.of("index_type", "GPU_CAGRA", "metric_type", "L2")))
        .isInstanceOfSatisfying(
            DbException.class, e -> assertThat(e.code()).isEqualTo(ErrorCode.INDEX_NOT_SUPPORTED));
    assertThat(store.exists(INDEX_PATH)).isFalse();
  }

  @Test
  void failsBuildOnCorruptVectors() {
    SegmentMeta segment =
        segments.write(11, rows(/* fromKey= */ 0, /* count= */ 100, /* ts= */ 100));
    String key = segment.path() + "/compound";
    byte[] bytes = store.get(key);
    // The vector column follows the key column.
    long keyBytes = SegmentManifest.read(store, segment.path()).files().getFirst().sizeBytes();
    bytes[(int) keyBytes + 500] ^= 1;

    store.put(key, bytes);

    assertThatThrownBy(() -> build(segment, Map.of("index_type", "HNSW", "metric_type", "L2")))
        .isInstanceOfSatisfying(
            DbException.class,
            e -> {
              assertThat(e.code()).isEqualTo(ErrorCode.DATA_INTEGRITY);
              assertThat(e).hasMessageContaining(key);
            });
    assertThat(store.exists(INDEX_PATH)).isFalse();
  }

  @Test
  void compactionMergesRowsWithTheirTimestamps() {
    List<Row> first = rows(/* fromKey= */ 0, /* count= */ 50, /* ts= */ 100);
    List<Row> second = rows(/* fromKey= */ 1000, /* count= */ 70, /* ts= */ 300);

    SegmentMeta merged =
        compact(
            List.of(segments.write(11, first), segments.write(12, second)),
            List.of(),
            /* readTs= */ 900);

    List<Row> expected = new ArrayList<>(first);
    expected.addAll(second);
    assertThat(segments.read(merged)).isEqualTo(expected);
    assertThat(merged.stats().rows()).isEqualTo(120);
    assertThat(merged.stats().minTs()).isEqualTo(new HybridTs(100));
    assertThat(merged.stats().maxTs()).isEqualTo(new HybridTs(369));
    assertThat(merged.deletesAppliedTs()).isEqualTo(new HybridTs(900));
  }

  @Test
  void compactionAppliesOnlyDeletesBetweenInsertAndReadTimestamp() {
    long all = DeltaLog.ALL_PARTITIONS;
    long own = SegmentFixture.PARTITION.value();
    SegmentMeta input =
        segments.write(
            11,
            List.of(
                new Row(1, "old", 100),
                new Row(1, "new", 300),
                new Row(2, "deleted after readTs", 100),
                new Row(3, "deleted in another partition", 100),
                new Row(4, "deleted at its own tick", 200),
                new Row(5, null, 100)));
    DeltaLogMeta deltas =
        segments.deletes(
            1,
            new long[] {1, 2, 3, 4, 5},
            new long[] {200, 501, 200, 200, 500},
            new long[] {all, all, own + 1, all, own});

    SegmentMeta compacted = compact(List.of(input), List.of(deltas), /* readTs= */ 500);

    assertThat(segments.read(compacted))
        .containsExactly(
            new Row(1, "new", 300),
            new Row(2, "deleted after readTs", 100),
            new Row(3, "deleted in another partition", 100),
            new Row(4, "deleted at its own tick", 200));
  }

  /// Returns a collection with a TTL of two seconds.
  private static CollectionMeta collectionWithTtl() {
    return SegmentFixture.collection()
        .withOptions(
            new CollectionMeta.Options(
                ConsistencyLevel.BOUNDED, Map.of("collection.ttl.seconds", "2")));
  }

  @Test
  void compactionDropsRowsThatHaveExpired() {
    long start = HybridTs.of(1_000_000, 0).value();
    long later = HybridTs.of(1_000_001, 0).value();
    SegmentMeta input =
        segments.write(11, List.of(new Row(1, "old", start), new Row(2, "new", later)));
    CollectionMeta collection = collectionWithTtl();

    List<SegmentMeta> compacted =
        compactAll(collection, List.of(input), List.of(), HybridTs.of(1_002_000, 0).value());

    assertThat(segments.read(compacted.getFirst())).containsExactly(new Row(2, "new", later));
  }

  @Test
  void compactionOfDeletedRowsStoresNothing() {
    SegmentMeta input = segments.write(11, rows(/* fromKey= */ 0, /* count= */ 3, /* ts= */ 100));
    DeltaLogMeta deltas = segments.deletes(1, new long[] {0, 1, 2}, new long[] {400, 400, 400});

    assertThat(compactAll(List.of(input), List.of(deltas), /* readTs= */ 500)).isEmpty();
    assertThat(store.list("segments/1/7/99")).isEmpty();
  }

  @Test
  void failedCompactionLeavesNothing() {
    SegmentMeta input = segments.write(11, rows(/* fromKey= */ 0, /* count= */ 3, /* ts= */ 100));
    SegmentMeta lost = segments.write(12, rows(/* fromKey= */ 10, /* count= */ 3, /* ts= */ 100));
    store.deleteAll(lost.path());
    store.put("segments/1/7/99/compound", new byte[] {1});

    assertThatThrownBy(() -> compact(List.of(input, lost), List.of(), /* readTs= */ 500))
        .isInstanceOfSatisfying(
            DbException.class, e -> assertThat(e.code()).isEqualTo(ErrorCode.SEGMENT_LOAD_FAILED));
    assertThat(store.list("segments/1/7/99")).isEmpty();
  }

  @Test
  void compactionEqualsDeletingRowByRow() {
    for (long seed = 0; seed < 60; seed++) {
      Rng rng = new Rng(seed);
      MemoryObjectStore seedStore = new MemoryObjectStore();
      SegmentFixture fixture = new SegmentFixture(seedStore, rng);
      List<Row> rows = new ArrayList<>();
      List<SegmentMeta> inputs = new ArrayList<>();
      for (int s = 0; s < 1 + rng.nextInt(3); s++) {
        List<Row> part = new ArrayList<>();
        for (int i = 0; i < 1 + rng.nextInt(40); i++) {
          part.add(fixture.row(rng.nextInt(30), 1 + rng.nextInt(50)));
        }
        inputs.add(fixture.write(20 + s, part));
        rows.addAll(part);
      }
      int n = rng.nextInt(30);
      long[] keys = new long[n];
      long[] ticks = new long[n];
      for (int i = 0; i < n; i++) {
        keys[i] = rng.nextInt(30);
        ticks[i] = 1L + rng.nextInt(60);
      }
      int readTs = rng.nextInt(60);
      rows.removeIf(row -> isDeleted(row, keys, ticks, readTs));
      DataNode seedNode =
          new DataNode(
              threads,
              seedStore,
              DataConfig.DEFAULT,
              NO_MODELS,
              MemoryBudget.unlimited(),
              new SimpleMeterRegistry());
      CompletableFuture<List<SegmentMeta>> done =
          seedNode
              .compact(
                  CONTEXT,
                  new Compact(
                      SegmentFixture.collection(),
                      inputs,
                      List.of(fixture.deletes(1, keys, ticks)),
                      new Compact.Output(
                          new SegmentId(99), "segments/1/7/99", new HybridTs(readTs))))
              .thenApply(compacted -> compacted.segments());

      List<Row> remaining = new ArrayList<>();
      threads.await(done).forEach(segment -> remaining.addAll(fixture.read(segment)));

      assertThat(remaining).as("seed " + seed).isEqualTo(rows);
    }
  }

  private static boolean isDeleted(Row row, long[] keys, long[] ticks, long readTs) {
    for (int i = 0; i < keys.length; i++) {
      if (keys[i] == row.key() && ticks[i] > row.ts() && ticks[i] <= readTs) {
        return true;
      }
    }
    return false;
  }

  @Test
  void rejectsTasksWhenQueueIsFull() {
    SegmentMeta segment = segments.write(11, rows(/* fromKey= */ 0, /* count= */ 3, /* ts= */ 100));
    DataNode small =
        new DataNode(
            threads,
            store,
            new DataConfig(
                /* buildThreads= */ 1,
                /* compactionThreads= */ 1,
                /* queueLength= */ 1,
                /* maxImportFileGb= */ 16,
                /* importDirectory= */ "",
                DataConfig.DEFAULT.backfillRowsPerSecond()),
            NO_MODELS,
            MemoryBudget.unlimited(),
            new SimpleMeterRegistry());
    Compact request =
        new Compact(
            SegmentFixture.collection(),
            List.of(segment),
            List.of(),
            new Compact.Output(new SegmentId(99), "segments/1/7/99", HybridTs.ZERO));

    CompletableFuture<?> first = small.compact(CONTEXT, request);
    CompletableFuture<?> second = small.compact(CONTEXT, request);

    assertThat(second).isCompletedExceptionally();
    threads.await(first);
  }

  /// Restores a segment as of `readTs` into a collection that was created just after that.
  private List<SegmentMeta> restore(SegmentMeta from, List<DeltaLogMeta> deltas, long readTs) {
    return restore(SegmentFixture.collection(), from, deltas, readTs, readTs + 1);
  }

  private List<SegmentMeta> restore(
      CollectionMeta before,
      SegmentMeta from,
      List<DeltaLogMeta> deltas,
      long readTs,
      long createdTs) {
    return threads
        .await(
            node.restoreSegment(
                CONTEXT,
                new RestoreSegment(
                    SegmentFixture.collection(),
                    new RestoreSegment.Origin(before, from, deltas, new HybridTs(readTs)),
                    new SegmentId(99),
                    from.location(),
                    new HybridTs(createdTs))))
        .segments();
  }

  @Test
  void restoresRowsVisibleInSnapshotWithTheirTimestamps() {
    List<Row> rows = rows(/* fromKey= */ 0, /* count= */ 50, /* ts= */ 100);
    DeltaLogMeta deletes = segments.deletes(1, new long[] {3, 4}, new long[] {120, 135});

    SegmentMeta restored =
        restore(segments.write(11, rows), List.of(deletes), /* readTs= */ 130).getFirst();

    List<Row> expected = rows.stream().filter(row -> row.ts() <= 130 && row.key() != 3).toList();
    assertThat(segments.read(restored)).isEqualTo(expected);
    assertThat(restored.stats().rows()).isEqualTo(30);
    assertThat(restored.deletesAppliedTs()).isEqualTo(new HybridTs(130));
    assertThat(restored.path()).isEqualTo("segments/1/7/99");
  }

  @Test
  void restoreMovesASnapshotFromTheFutureBeforeTheNewCollection() {
    SegmentMeta from =
        segments.write(
            11,
            List.of(
                new Row(1, "after the snapshot", 600),
                new Row(1, "newest", 300),
                new Row(2, "only", 400),
                new Row(1, "first", 100),
                new Row(1, "second", 100)));

    SegmentMeta restored =
        restore(
                SegmentFixture.collection(),
                from,
                List.of(),
                /* readTs= */ 500,
                /* createdTs= */ 450)
            .getFirst();

    assertThat(segments.read(restored))
        .containsExactly(
            new Row(1, "newest", 250),
            new Row(2, "only", 350),
            new Row(1, "first", 50),
            new Row(1, "second", 50));
    assertThat(restored.deletesAppliedTs()).isEqualTo(new HybridTs(450));
  }

  @Test
  void restoreSkipsRowsExpiredAtSnapshotTime() {
    long start = HybridTs.of(1_000_000, 0).value();
    long later = HybridTs.of(1_000_001, 0).value();
    SegmentMeta from =
        segments.write(11, List.of(new Row(1, "old", start), new Row(2, "new", later)));

    List<SegmentMeta> restored =
        restore(
            collectionWithTtl(),
            from,
            List.of(),
            HybridTs.of(1_002_000, 0).value(),
            HybridTs.of(2_000_000, 0).value());

    assertThat(segments.read(restored.getFirst())).containsExactly(new Row(2, "new", later));
  }

  @Test
  void restoreSkipsSegmentWithoutVisibleRows() {
    assertThat(
            restore(
                segments.write(11, rows(/* fromKey= */ 0, /* count= */ 50, /* ts= */ 100)),
                List.of(),
                /* readTs= */ 99))
        .isEmpty();
    assertThat(store.list("segments/1/7/99/")).isEmpty();
  }
}
