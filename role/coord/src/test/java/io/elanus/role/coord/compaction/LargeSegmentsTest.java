package io.elanus.role.coord.compaction;

import static io.elanus.role.coord.fixture.DataCoordFixture.COLLECTION_ID;
import static io.elanus.role.coord.fixture.DataCoordFixture.CONTEXT;
import static io.elanus.role.coord.fixture.DataCoordFixture.PARTITION_1;
import static io.elanus.role.coord.fixture.DataCoordFixture.PARTITION_2;
import static io.elanus.role.coord.fixture.DataCoordFixture.PK_FIELD;
import static io.elanus.role.coord.fixture.DataCoordFixture.SHARD_0;
import static io.elanus.role.coord.fixture.DataCoordFixture.VECTOR_FIELD;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.column.SegmentStats;
import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Settings;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.fs.DiskBudget;
import io.elanus.base.id.PartitionId;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.storage.object.LocalObjectStore;
import io.elanus.role.coord.fixture.DataCoordFixture;
import io.elanus.role.coord.fixture.FakeDataNode;
import io.elanus.role.coord.segment.DataCoordConfig;
import io.elanus.wire.meta.SegmentIndexMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.DataCoordService.FlushCollection;
import io.elanus.wire.service.DataNodeService.BuildIndex;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests merges beyond the target size with the default settings. Only the statistics of the
/// segments have their real size.
final class LargeSegmentsTest {
  private static final long GB = 1L << 30;

  /// The rows of a segment that ordinary merges leave alone: 0.75 GB with 768 dimensions.
  private static final int FULL = 260_000;

  private static final Duration SETTLE = Duration.ofMinutes(3);

  private final DataCoordFixture fixture = new DataCoordFixture(/* shards= */ 1);
  private long nextId = 1_000_000_000;
  private long rowBytes;
  private long flushedBytes;

  private void define(int dim, String indexType) {
    fixture.setDimension(dim);
    fixture.createIndex(5, VECTOR_FIELD, indexType);
    rowBytes = 4L * dim + 36;
  }

  private HybridTs now() {
    return HybridTs.of(fixture.threads.clock().wallMs(), 0);
  }

  private void add(PartitionId partition, int rows) {
    fixture.threads.advance(Duration.ofMillis(1)); // Beyond the checkpoint.
    fixture.flush(
        nextId++,
        new SegmentMeta.Location(COLLECTION_ID, partition, SHARD_0),
        new SegmentStats(rows, rows * rowBytes, now(), now(), /* schemaVersion= */ 1, List.of()));
    flushedBytes += rows * rowBytes;
    fixture.checkpoint(SHARD_0, now().value());
  }

  private void addFull(int segments) {
    for (int i = 0; i < segments; i++) {
      add(PARTITION_1, FULL);
    }
  }

  /// Flushes a segment every four seconds, and ends like a client's `flush`.
  private void ingest(int rows, int rowsPerFlush) {
    for (int left = rows; left > 0; left -= rowsPerFlush) {
      fixture.threads.advance(Duration.ofSeconds(4));
      add(PARTITION_1, Math.min(left, rowsPerFlush));
    }
    fixture.wal.lastTick = now().value();
    fixture.await(fixture.dataCoord.flush(CONTEXT, new FlushCollection(COLLECTION_ID)));
    fixture.checkpoint(SHARD_0, fixture.wal.lastTick);
  }

  private List<Integer> liveRows() {
    return fixture.liveSegments().stream().map(segment -> segment.stats().rows()).toList();
  }

  private List<Integer> settledRows() {
    fixture.threads.advance(SETTLE);
    return liveRows();
  }

  private double rewritesPerRow() {
    return fixture
            .metrics
            .get("elanus_datacoord_written_bytes_total")
            .tag("source", "compaction")
            .counter()
            .count()
        / flushedBytes;
  }

  private void restartWith(String key, String value) {
    fixture.config = ConfigBinder.bind(DataCoordConfig.class, Settings.of(Map.of(key, value)));
    fixture.restart();
  }

  private DiskBudget useDisk(Path directory, long freeBytes) {
    fixture.coordinatorObjects = new LocalObjectStore(directory);
    fixture.coordinatorObjects.disk().update(freeBytes, /* newWatermarkBytes= */ GB);
    fixture.restartWithoutGarbageCollection();
    return fixture.coordinatorObjects.disk();
  }

  @ParameterizedTest
  @CsvSource({
    "768, 1000000, 22000, 1",
    "256, 1700000, 62000, 1",
    "256, 1700000, 66000, 1",
    "768, 5000000, 22000, 2"
  })
  void loadIsRewrittenOnceMoreSoonAfterItsFlush(int dim, int rows, int rowsPerFlush, int segments) {
    define(dim, "AUTOINDEX");

    ingest(rows, rowsPerFlush);
    fixture.threads.advance(Duration.ofSeconds(20));

    assertThat(liveRows()).hasSize(segments).allMatch(count -> count <= 3 << 20);
    assertThat(fixture.rows(PARTITION_1)).isEqualTo(rows);
    assertThat(rewritesPerRow()).isLessThanOrEqualTo(3);
  }

  @Test
  void longLoadAssignsEachRowAtMostFourTimes() {
    define(768, "AUTOINDEX");

    ingest(/* rows= */ 2_500_000, /* rowsPerFlush= */ 22_000);

    assertThat(settledRows()).containsExactly(2_500_000);
    long assigned = 0;
    for (BuildIndex build : fixture.dataNode.buildRequests) {
      List<SegmentIndexMeta> inputs = build.lists() == null ? List.of() : build.lists().inputs();
      assigned += build.segment().stats().rows();
      assigned -=
          inputs.stream()
              .filter(it -> !it.path().isEmpty())
              .mapToLong(SegmentIndexMeta::rows)
              .sum();
    }
    assertThat(assigned).isBetween(2_500_000L, 4 * 2_500_000L);
  }

  @Test
  void growthWithPausesIsRewrittenAtMostFourTimes() {
    define(3072, "IVF_RABITQ");

    for (int i = 0; i < 70; i++) {
      add(PARTITION_1, FULL / 4);
      fixture.threads.advance(Duration.ofSeconds(70));
    }

    assertThat(rewritesPerRow()).isBetween(1.0, 4.0);
    assertThat(fixture.liveSegments())
        .hasSizeLessThanOrEqualTo(8)
        .allMatch(segment -> segment.stats().sizeBytes() <= 16 * GB);
  }

  @Test
  void waitsForAPauseWithoutAFlush() {
    define(768, "AUTOINDEX");
    addFull(4);

    fixture.threads.advance(Duration.ofSeconds(50));

    assertThat(liveRows()).hasSize(4);
    assertThat(settledRows()).containsExactly(4 * FULL);
  }

  @ParameterizedTest
  @CsvSource({
    "32, AUTOINDEX, 0, 1",
    "32, HNSW, 0.97, 1",
    "32, HNSW, 0, 2",
    "32, DISKANN, 0, 2",
    "16, AUTOINDEX, 0.97, 2"
  })
  void onlyClusteredCodesExceedTheTargetRows(int dim, String type, String target, int segments) {
    fixture.setProperties(Map.of(PropertyKeys.SEARCH_RECALL, target));
    define(dim, type);
    add(PARTITION_1, /* rows= */ 900_000);
    add(PARTITION_1, /* rows= */ 900_000);

    assertThat(settledRows()).hasSize(segments);
  }

  @ParameterizedTest
  @ValueSource(strings = {"dataCoord.segment.maxSize=1000", "dataCoord.segment.maxRows=900000"})
  void loweredSettingSplitsLargeSegmentsForGood(String setting) {
    define(768, "AUTOINDEX");
    addFull(4);
    assertThat(settledRows()).hasSize(1);

    restartWith(setting.substring(0, setting.indexOf('=')), setting.replaceAll(".*=", ""));

    assertThat(settledRows()).containsExactly(FULL, FULL, FULL, FULL);
  }

  @Test
  void anotherIndexSplitsLargeSegmentsByPrimaryKey() {
    define(768, "AUTOINDEX");
    addFull(4);
    assertThat(settledRows()).hasSize(1);
    fixture.dataCoord.indexDropped(fixture.catalog.indexes.removeFirst());
    assertThat(settledRows()).hasSize(1);
    fixture.dataNode.autoComplete = false;

    fixture.setProperties(Map.of(PropertyKeys.SEARCH_RECALL, "0"));
    fixture.createIndex(6, VECTOR_FIELD, "HNSW");
    fixture.threads.advance(SETTLE);

    FakeDataNode.Compaction split = fixture.dataNode.compactions.getFirst();
    assertThat(split.request().sortedBy()).isEqualTo(PK_FIELD);
    fixture.dataNode.finish(split);
    assertThat(settledRows()).containsExactly(FULL, FULL, FULL, FULL);
  }

  @Test
  void otherColumnsStayWithinTheTargetSize() {
    define(768, "AUTOINDEX");
    rowBytes += 1500;
    for (int i = 0; i < 6; i++) {
      add(PARTITION_1, /* rows= */ 200_000);
    }

    assertThat(settledRows()).containsExactly(600_000, 600_000);
  }

  @Test
  void leavesSegmentsForEveryQueryNode() {
    define(768, "AUTOINDEX");
    fixture.addQueryNode(7);
    addFull(12);

    assertThat(settledRows()).containsExactly(3 * FULL, 3 * FULL, 3 * FULL, 3 * FULL);
  }

  @Test
  void inputsServeUntilTheOutputIsIndexedAndOtherMergesWait() {
    define(768, "AUTOINDEX");
    fixture.load();
    for (int i = 0; i < 4; i++) {
      add(PARTITION_1, FULL);
      add(PARTITION_2, FULL);
    }
    fixture.dataNode.autoComplete = false;
    fixture.threads.advance(SETTLE);
    assertThat(fixture.dataNode.compactions).hasSize(1);

    fixture.dataNode.finish(fixture.dataNode.compactions.getFirst());
    fixture.threads.advance(SETTLE);

    assertThat(fixture.dataNode.compactions).isEmpty();
    assertThat(fixture.idsInView(SHARD_0)).hasSize(8);
    fixture.dataNode.autoComplete = true;
    fixture.dataNode.finish(fixture.dataNode.builds.getFirst());
    assertThat(settledRows()).containsExactly(4 * FULL, 4 * FULL);
    assertThat(fixture.idsInView(SHARD_0)).hasSize(2);
  }

  private void mergeFourAndFailTheBuild(Runnable beforeFailure) {
    define(768, "AUTOINDEX");
    fixture.load();
    addFull(4);
    fixture.dataNode.autoComplete = false;
    fixture.threads.advance(SETTLE);
    fixture.dataNode.finish(fixture.dataNode.compactions.getFirst());
    fixture.threads.advance(SETTLE);

    beforeFailure.run();
    fixture.dataNode.failure = DbException.of(ErrorCode.MEMORY_LIMIT_EXCEEDED);
    fixture.dataNode.finish(fixture.dataNode.builds.getFirst());
    fixture.dataNode.failure = null;
    fixture.threads.advance(SETTLE);
  }

  @Test
  void inputsAreReleasedIfTheSplitOfTheirOutputNeedsTheirSpace(@TempDir Path directory) {
    DiskBudget disk = useDisk(directory, /* freeBytes= */ 100 * GB);

    mergeFourAndFailTheBuild(() -> disk.update(2 * GB, GB));

    assertThat(fixture.idsInView(SHARD_0)).hasSize(1);
    fixture.coordinatorObjects.close();
  }

  @Test
  void outputThatCannotBeIndexedIsSplitWhileItsInputsServe() {
    mergeFourAndFailTheBuild(() -> {});

    assertThat(fixture.idsInView(SHARD_0)).hasSize(4);
    fixture.dataNode.autoComplete = true;
    fixture.dataNode.finish(fixture.dataNode.compactions.getFirst());
    assertThat(settledRows()).containsExactly(2 * FULL, 2 * FULL);
    assertThat(fixture.idsInView(SHARD_0)).hasSize(2);
  }

  @Test
  void mergesOnlyWhatTheDiskHasRoomFor(@TempDir Path directory) {
    DiskBudget disk = useDisk(directory, /* freeBytes= */ 4 * GB);
    define(768, "AUTOINDEX");
    addFull(8);
    assertThat(settledRows()).hasSize(8);

    disk.update(9 * GB, GB);
    assertThat(settledRows()).containsExactly(4 * FULL, 4 * FULL);

    disk.update(100 * GB, GB);
    assertThat(settledRows()).containsExactly(8 * FULL);
    fixture.coordinatorObjects.close();
  }

  @Test
  void rewriteOfALargeSegmentWaitsForDiskSpace(@TempDir Path directory) {
    DiskBudget disk = useDisk(directory, /* freeBytes= */ 4 * GB);
    define(768, "AUTOINDEX");
    add(PARTITION_1, 4 * FULL);
    fixture.dataNode.compactedRows = 3 * FULL;
    fixture.threads.advance(Duration.ofSeconds(1));
    fixture.flushDeltaLog(1, SHARD_0, /* entries= */ FULL, now().value(), now().value());
    fixture.checkpoint(SHARD_0, now().value());

    fixture.threads.advance(Duration.ofMinutes(15));
    assertThat(liveRows()).containsExactly(4 * FULL);

    disk.update(5 * GB, GB);
    assertThat(settledRows()).containsExactly(3 * FULL);
    fixture.coordinatorObjects.close();
  }

  @ParameterizedTest
  @ValueSource(strings = {"MEMORY_LIMIT_EXCEEDED", "DISK_LIMIT_EXCEEDED", "SERVICE_INTERNAL"})
  void failedMergeFallsBackToHalfItsSize(ErrorCode code) {
    define(768, "AUTOINDEX");
    addFull(8);
    fixture.dataNode.autoComplete = false;
    fixture.threads.advance(SETTLE);

    fixture.dataNode.failure = DbException.of(code);
    fixture.dataNode.finish(fixture.dataNode.compactions.getFirst());
    fixture.dataNode.failure = null;
    fixture.dataNode.autoComplete = true;

    assertThat(settledRows()).containsExactly(4 * FULL, 4 * FULL);
  }

  @Test
  void failingMergesStopUntilTheFallbackEnds() {
    define(768, "AUTOINDEX");
    addFull(8);
    int builds = fixture.dataNode.tasksStarted;
    fixture.dataNode.failure = DbException.of(ErrorCode.MEMORY_LIMIT_EXCEEDED);

    fixture.threads.advance(Duration.ofHours(5));
    assertThat(fixture.dataNode.tasksStarted - builds).isEqualTo(3);

    fixture.dataNode.failure = null;
    fixture.threads.advance(Duration.ofHours(1));
    assertThat(settledRows()).containsExactly(8 * FULL);
  }
}
