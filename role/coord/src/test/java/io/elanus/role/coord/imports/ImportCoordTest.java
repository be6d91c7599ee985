package io.elanus.role.coord.imports;

import static io.elanus.role.coord.fixture.DataCoordFixture.COLLECTION_ID;
import static io.elanus.role.coord.fixture.DataCoordFixture.PARTITION_1;
import static io.elanus.role.coord.fixture.DataCoordFixture.PARTITION_2;
import static io.elanus.role.coord.fixture.DataCoordFixture.SHARD_0;
import static io.elanus.role.coord.fixture.DataCoordFixture.SHARD_1;
import static io.elanus.role.coord.fixture.DataCoordFixture.VECTOR_FIELD;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.BroadcastId;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.PChannel;
import io.elanus.base.id.PartitionId;
import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.broadcast.AckCallback.Effect;
import io.elanus.role.coord.broadcast.AckedBroadcast;
import io.elanus.role.coord.context.CoordConfig;
import io.elanus.role.coord.datacoord.SegmentTransfer;
import io.elanus.role.coord.fixture.DataCoordFixture;
import io.elanus.role.coord.fixture.FakeDataNode;
import io.elanus.role.coord.fixture.FakeDataNode.Build;
import io.elanus.wire.message.Message;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.ImportPhase;
import io.elanus.wire.meta.ImportStatus;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.meta.SnapshotMeta.Contents;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService.FindImports;
import io.elanus.wire.service.DataCoordService.FindChannelRecovery;
import io.elanus.wire.service.QueryCoordService.LoadState;
import io.elanus.wire.service.TsoService.AllocTimestamp;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests the life cycle of import jobs against fake nodes, including crash recovery.
///
/// The [DataCoordFixture] has one collection with two shards. Each file takes two DataNode tasks, a
/// validation and a write, and by default yields 100 rows in one segment per shard. Job timestamps
/// are a few million, so deletes at tick 20 precede a job and those at 10 billion follow it.
class ImportCoordTest {
  private static final long JOB = 77;

  private DataCoordFixture fixture = new DataCoordFixture(/* shards= */ 2);

  private Effect runAckCallback(
      PartitionId partition, Map<String, String> options, String... files) {
    Message.Import message =
        new Message.Import(JOB, COLLECTION_ID, partition, units(files), options);
    AckedBroadcast acked =
        new AckedBroadcast(
            new BroadcastId(5),
            message,
            List.of(
                new AckedBroadcast.Copy(
                    SHARD_0.pchannel().controlChannel(), new MessageId(1), new HybridTs(5))));
    return fixture.importCoord.onImportAcked(message, acked);
  }

  private void start(PartitionId partition, Map<String, String> options, String... files) {
    Effect effect = runAckCallback(partition, options, files);
    if (!effect.changes().build().puts().isEmpty()) {
      fixture.await(fixture.store.commit(effect.changes()));
    }
    fixture.await(effect.afterDurable().get());
    fixture.threads.pump();
  }

  private void start(String... files) {
    start(PARTITION_1, Map.of(), files);
  }

  private ImportStatus status() {
    return fixture
        .await(
            fixture.importCoord.list(
                CallContext.background("test"), new FindImports(JOB, /* collectionId= */ null)))
        .imports()
        .getFirst();
  }

  private long liveRows() {
    return fixture.liveSegments().stream().mapToLong(segment -> segment.stats().rows()).sum();
  }

  private void finishNextFileTask() {
    if (!fixture.dataNode.checks.isEmpty()) {
      fixture.dataNode.finish(fixture.dataNode.checks.getFirst());
    } else if (!fixture.dataNode.writes.isEmpty()) {
      fixture.dataNode.finish(fixture.dataNode.writes.getFirst());
    }
    fixture.threads.pump();
  }

  private HybridTs nextTimestamp() {
    return fixture
        .await(
            fixture.tso.allocTimestamp(
                CallContext.background("test"), new AllocTimestamp(1, /* tickFor= */ null)))
        .first();
  }

  @Test
  void rowsBecomeLiveTogetherOnceEveryFileIsWritten() {
    fixture.dataNode.autoComplete = false;
    start("import/a.json", "import/b.json");
    assertThat(status().phase()).isEqualTo(ImportPhase.PRE_IMPORTING);
    finishNextFileTask();
    finishNextFileTask();
    assertThat(status().phase()).isEqualTo(ImportPhase.IMPORTING);
    assertThat(status().totalRows()).isEqualTo(200);

    finishNextFileTask();
    assertThat(status().importedRows()).isEqualTo(100);
    // Writing spans 40% to 70%, and half of the rows are written.
    assertThat(status().progress()).isEqualTo(55);
    assertThat(liveRows()).isZero();

    finishNextFileTask();
    assertThat(liveRows()).isEqualTo(200);
    assertThat(status().phase()).isEqualTo(ImportPhase.COMPLETED);
    assertThat(status().progress()).isEqualTo(100);
    assertThat(fixture.liveSegments().stream().map(s -> s.stats().minTs()).distinct()).hasSize(2);
  }

  @Test
  void stampsEarlierFilesWithReservedTimestampsAlsoAfterARestart() {
    HybridTs before = nextTimestamp();
    fixture.dataNode.stamping = new CompletableFuture<>();
    start("import/a.json", "import/b.json", "import/c.json");
    assertThat(status().phase()).isEqualTo(ImportPhase.IMPORTING);
    assertThat(liveRows()).isZero();

    fixture.dataNode.stamping = CompletableFuture.completedFuture(null);
    fixture.restart();
    fixture.threads.pump();

    assertThat(status().phase()).isEqualTo(ImportPhase.COMPLETED);
    assertThat(fixture.liveSegments().stream().map(s -> s.stats().minTs()).distinct())
        .hasSize(3)
        .allMatch(ts -> ts.isAfter(before));
  }

  @Test
  void snapshotWaitsForAJobThatBeginsDuringItsFlush() {
    fixture.dataNode.autoComplete = false;
    CompletableFuture<Contents> snapshot =
        fixture.dataCoord.capture(
            CallContext.background("test"), fixture.collection(), /* asOf= */ null);
    fixture.threads.pump();
    start("import/a.json");
    fixture.wal.lastTick = 10_000_000_000L;
    fixture.checkpoint(SHARD_0, /* tick= */ 20_000_000_000L);
    fixture.checkpoint(SHARD_1, /* tick= */ 20_000_000_000L);
    fixture.threads.advance(Duration.ofSeconds(1));
    assertThat(snapshot).isNotDone();

    finishNextFileTask();
    finishNextFileTask();

    assertThat(fixture.threads.await(snapshot, Duration.ofSeconds(1)).segments()).hasSize(2);
  }

  @Test
  void syncPointOfABackupHasNoRowsOfAnUncommittedJob() {
    startManual();
    List<CollectionMeta> collections = List.of(fixture.collection());
    SegmentTransfer transfer = fixture.dataCoord.transfer();

    Map<PChannel, HybridTs> ticks = new TreeMap<>();
    fixture.collection().vchannels().forEach(each -> ticks.put(each.pchannel(), HybridTs.MAX));

    assertThat(fixture.await(transfer.pinComplete(collections, ticks)).values())
        .singleElement()
        .satisfies(contents -> assertThat(contents.segments()).isEmpty());
  }

  @Test
  void reportsProgressWithinAFile() {
    fixture.dataNode.autoComplete = false;
    fixture.dataNode.fileFraction = 0.5;
    start("import/a.json");

    fixture.threads.advance(Duration.ofSeconds(2));
    assertThat(status().progress()).isEqualTo(25);

    finishNextFileTask();
    assertThat(status().progress()).isEqualTo(40);

    fixture.threads.advance(Duration.ofSeconds(2));
    assertThat(status().progress()).isEqualTo(55);
    assertThat(status().importedRows()).isEqualTo(50);
  }

  @Test
  void resumesAfterRestartAtAnyStepAndImportsEachRowOnce() {
    for (int steps = 0; steps <= 4; steps++) {
      fixture = new DataCoordFixture(/* shards= */ 2);
      fixture.dataNode.autoComplete = false;
      start("import/a.json", "import/b.json");
      for (int i = 0; i < steps; i++) {
        finishNextFileTask();
      }

      fixture.restart();
      finishNextFileTask(); // Completes either a task of the previous coordinator or its retry.
      fixture.dataNode.autoComplete = true;
      fixture.restart();

      assertThat(status().phase()).as("after %d steps", steps).isEqualTo(ImportPhase.COMPLETED);
      assertThat(liveRows()).as("after %d steps", steps).isEqualTo(200);
    }
  }

  /// Restarts the coordinator while a file is in flight, as if the file had caused a crash.
  private void interrupt(int times) {
    for (int i = 0; i < times; i++) {
      assertThat(fixture.dataNode.checks.size() + fixture.dataNode.writes.size()).isEqualTo(1);
      fixture.dataNode.checks.clear();
      fixture.dataNode.writes.clear();
      fixture.restart();
    }
  }

  @Test
  void failsJobWhenFileIsRepeatedlyInterrupted() {
    fixture.dataNode.autoComplete = false;
    start("import/a.json", "import/b.json");
    interrupt(/* times= */ 4);
    assertThat(status().phase()).isEqualTo(ImportPhase.PRE_IMPORTING);

    interrupt(1);

    assertThat(status().phase()).isEqualTo(ImportPhase.FAILED);
    assertThat(status().reason())
        .startsWith("file import/a.json was abandoned")
        .contains("5 attempts", "the server stopped");
    assertThat(fixture.dataNode.checks).isEmpty();
  }

  @Test
  void resetsInterruptionCountWhenFileMakesProgress() {
    fixture.dataNode.autoComplete = false;
    start("import/a.json");

    interrupt(/* times= */ 4);
    finishNextFileTask();
    interrupt(/* times= */ 4);
    finishNextFileTask();

    assertThat(status().phase()).isEqualTo(ImportPhase.COMPLETED);
    assertThat(liveRows()).isEqualTo(100);
  }

  /// Commits the broadcast's transaction without running its follow-up action.
  private Effect persistEnd(boolean commit) {
    Effect effect =
        fixture.importCoord.onEndImportAcked(new Message.EndImport(JOB, COLLECTION_ID, commit));
    fixture.await(fixture.store.commit(effect.changes()));
    return effect;
  }

  private void end(boolean commit) {
    fixture.await(persistEnd(commit).afterDurable().get());
    fixture.threads.pump();
  }

  @Test
  void commitAndAbortSurviveCrashRightAfterBroadcast() {
    startManual();
    persistEnd(/* commit= */ true);
    fixture.restart();

    assertThat(status().phase()).isEqualTo(ImportPhase.COMPLETED);
    assertThat(liveRows()).isEqualTo(100);

    fixture = new DataCoordFixture(/* shards= */ 2);
    startManual();
    persistEnd(/* commit= */ false);
    fixture.restart();

    assertThat(status().phase()).isEqualTo(ImportPhase.FAILED);
    assertThat(fixture.await(fixture.importCoord.validateEnd(JOB, /* commit= */ false))).isEmpty();
    assertThat(liveRows()).isZero();
  }

  private void startManual() {
    start(PARTITION_1, Map.of("auto_commit", "false"), "import/a.json");
  }

  @Test
  void manualJobWaitsForCommitAndUsesCommitTimestamp() {
    startManual();
    assertThat(status().phase()).isEqualTo(ImportPhase.UNCOMMITTED);
    assertThat(status().importedRows()).isEqualTo(100);
    assertThat(liveRows()).isZero();
    fixture.restart();
    assertThat(status().phase()).isEqualTo(ImportPhase.UNCOMMITTED);
    HybridTs before = nextTimestamp();

    end(/* commit= */ true);
    end(/* commit= */ true);

    assertThat(status().phase()).isEqualTo(ImportPhase.COMPLETED);
    assertThat(liveRows()).isEqualTo(100);
    assertThat(fixture.liveSegments()).allMatch(segment -> segment.stats().minTs().isAfter(before));
    assertThat(fixture.await(fixture.importCoord.validateEnd(JOB, /* commit= */ true))).isEmpty();
    assertThatThrownBy(
            () -> fixture.await(fixture.importCoord.validateEnd(JOB, /* commit= */ false)))
        .hasMessageContaining("terminal/committed state Completed, abort not allowed");
  }

  @Test
  void abortedJobImportsNothing() {
    startManual();

    end(/* commit= */ false);
    end(/* commit= */ true);

    assertThat(status().phase()).isEqualTo(ImportPhase.FAILED);
    assertThat(liveRows()).isZero();
    assertThat(fixture.await(fixture.importCoord.validateEnd(JOB, /* commit= */ false))).isEmpty();
    assertThatThrownBy(
            () -> fixture.await(fixture.importCoord.validateEnd(JOB, /* commit= */ true)))
        .hasMessageContaining("expected Uncommitted");
  }

  @Test
  void rejectsEndOfAutoCommitOrUnknownJob() {
    fixture.dataNode.autoComplete = false;
    start("import/a.json");

    assertThatThrownBy(
            () -> fixture.await(fixture.importCoord.validateEnd(JOB, /* commit= */ false)))
        .hasMessageContaining("is auto-commit");
    assertThatThrownBy(
            () -> fixture.await(fixture.importCoord.validateEnd(JOB + 1, /* commit= */ true)))
        .hasMessageContaining("job 78 not found");
  }

  @Test
  void ackCallbackIsIdempotent() {
    start("import/a.json");
    assertThat(status().phase()).isEqualTo(ImportPhase.COMPLETED);

    start("import/a.json");
    fixture.restart();

    assertThat(status().phase()).isEqualTo(ImportPhase.COMPLETED);
    assertThat(liveRows()).isEqualTo(100);
  }

  @Test
  void invalidRowFailsJobAndRemovesItsSegments() {
    fixture.dataNode.autoComplete = false;
    start("import/a.json", "import/b.json");
    finishNextFileTask();
    finishNextFileTask();
    HybridTs ts = fixture.dataNode.writes.getFirst().request().output().ts();
    finishNextFileTask();
    fixture.dataNode.failure =
        DbException.withMessagePrefix(ErrorCode.IMPORT_FAILED, "row 7 is odd");
    finishNextFileTask();

    assertThat(status().phase()).isEqualTo(ImportPhase.FAILED);
    assertThat(status().reason()).contains("row 7 is odd");
    assertThat(fixture.dataNode.stopped).containsExactly(ts);
    assertThat(fixture.liveSegments()).isEmpty();
    fixture.threads.advance(Duration.ofMinutes(2));
    assertThat(fixture.objects.list("segments/")).isEmpty();
  }

  @Test
  void retriesFileAfterNodeError() {
    fixture.dataNode.failure = DbException.of(ErrorCode.IO_FAILED);
    start("import/a.json");
    assertThat(status().phase()).isEqualTo(ImportPhase.PRE_IMPORTING);

    fixture.dataNode.failure = null;
    fixture.threads.advance(Duration.ofSeconds(2));

    assertThat(status().phase()).isEqualTo(ImportPhase.COMPLETED);
  }

  @Test
  void movesFileFromANodeWithAFullDisk() {
    fixture.dataNode.failure = DbException.of(ErrorCode.DISK_LIMIT_EXCEEDED);
    fixture.dataNodes.add(new NodeId(4), new FakeDataNode(fixture.objects));

    start("import/a.json");

    assertThat(status().phase()).isEqualTo(ImportPhase.COMPLETED);
  }

  private int deltaLogCount() {
    return fixture
        .await(
            fixture.dataCoord.channelRecovery(
                DataCoordFixture.CONTEXT, new FindChannelRecovery(SHARD_0)))
        .deltas()
        .size();
  }

  @Test
  void retainsConcurrentDeletesForPendingRows() {
    fixture.dataNode.autoComplete = false;
    start("import/a.json");
    long later = 10_000_000_000L;
    fixture.flushDeltaLog(1, SHARD_0, /* entries= */ 3, /* minTs= */ 10, /* maxTs= */ 20);
    fixture.flushDeltaLog(2, SHARD_0, /* entries= */ 3, later, later + 5);
    fixture.checkpoint(SHARD_0, later + 10);
    assertThat(deltaLogCount())
        .as("only the later delta log can affect imported rows")
        .isEqualTo(1);

    finishNextFileTask();
    finishNextFileTask();

    SegmentMeta segment = fixture.liveSegments().getFirst();
    assertThat(segment.stats().minTs().isAfter(new HybridTs(20))).isTrue();
    assertThat(deltaLogCount()).isEqualTo(1);
  }

  @Test
  void uncommittedJobRetainsNoDeltaLogs() {
    startManual();
    fixture.flushDeltaLog(
        2, SHARD_0, /* entries= */ 3, /* minTs= */ 10_000_000_000L, /* maxTs= */ 10_000_000_005L);
    fixture.checkpoint(SHARD_0, /* tick= */ 10_000_000_010L);

    assertThat(deltaLogCount()).isZero();
  }

  @Test
  void failedJobReleasesDeltaLogs() {
    fixture.dataNode.autoComplete = false;
    start("import/a.json");
    fixture.flushDeltaLog(
        2, SHARD_0, /* entries= */ 3, /* minTs= */ 10_000_000_000L, /* maxTs= */ 10_000_000_005L);
    fixture.checkpoint(SHARD_0, /* tick= */ 10_000_000_010L);
    fixture.dataNode.failure = DbException.withMessagePrefix(ErrorCode.IMPORT_FAILED, "odd");

    finishNextFileTask();

    assertThat(deltaLogCount()).isZero();
  }

  @Test
  void failsJobWhenPartitionIsDropped() {
    fixture.dataNode.autoComplete = false;
    start(PARTITION_2, Map.of(), "import/a.json");
    var collection = fixture.collection();
    var rest = collection.withPartitions(List.of(collection.partitions().getFirst()));
    fixture.catalog.collections.put(COLLECTION_ID, rest);
    fixture.importCoord.partitionDropped(rest, collection.partitions().getLast());
    fixture.threads.pump();

    assertThat(status().phase()).isEqualTo(ImportPhase.FAILED);
    assertThat(status().reason()).isEqualTo("the partition was dropped");
  }

  @Test
  void timeoutStartsAtRequest() {
    fixture.dataNode.autoComplete = false;
    start(PARTITION_1, Map.of("timeout", "1m30s"), "import/a.json");
    fixture.threads.advance(Duration.ofSeconds(89));
    assertThat(status().phase()).isEqualTo(ImportPhase.PRE_IMPORTING);

    fixture.threads.advance(Duration.ofSeconds(2));

    assertThat(status().phase()).isEqualTo(ImportPhase.FAILED);
    assertThat(status().reason()).isEqualTo("import timeout");
  }

  @Test
  void registersEachSegmentOnceAcrossTransactions() {
    fixture.dataNode.segmentsPerShard = ImportRun.MAX_SEGMENTS_PER_TXN;
    fixture.dataNode.fileRows = 20 * ImportRun.MAX_SEGMENTS_PER_TXN;

    start("import/a.json");

    assertThat(liveRows()).isEqualTo(20L * ImportRun.MAX_SEGMENTS_PER_TXN);
    assertThat(status().phase()).isEqualTo(ImportPhase.COMPLETED);
  }

  @Test
  void completesOnLoadedCollectionWhenRowsAreServed() {
    fixture.createIndex(3, VECTOR_FIELD, "HNSW");
    fixture.load();
    fixture.dataNode.fileRows = 10_000;
    fixture.dataNode.autoComplete = false;
    start("import/a.json");
    finishNextFileTask();
    finishNextFileTask();
    assertThat(status().phase()).isEqualTo(ImportPhase.INDEX_BUILDING);
    assertThat(fixture.idsInView(SHARD_0)).isEmpty();

    fixture.dataNode.finish(fixture.dataNode.builds.getFirst());
    fixture.threads.advance(Duration.ofSeconds(1));
    assertThat(fixture.idsInView(SHARD_0)).as("waits for the other shard").isEmpty();
    assertThat(fixture.idsInView(SHARD_1)).isEmpty();

    while (!fixture.dataNode.builds.isEmpty()) {
      fixture.dataNode.finish(fixture.dataNode.builds.getFirst());
      fixture.threads.pump();
    }
    fixture.threads.advance(Duration.ofSeconds(1));

    assertThat(status().phase()).isEqualTo(ImportPhase.COMPLETED);
    assertThat(fixture.idsInView(SHARD_0)).hasSize(1);
    assertThat(fixture.idsInView(SHARD_1)).hasSize(1);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void loadAfterCommitIncludesTheImportedRows(boolean otherPartitionIsLoaded) {
    fixture.createIndex(3, VECTOR_FIELD, "HNSW");
    if (otherPartitionIsLoaded) {
      fixture.load(PARTITION_2);
    }
    fixture.dataNode.fileRows = 10_000;
    startManual();
    fixture.dataNode.autoComplete = false; // The indexes are never built.
    fixture.dataNode.stamping = new CompletableFuture<>();
    end(/* commit= */ true);

    fixture.load(PARTITION_1, PARTITION_2);
    fixture.threads.advance(Duration.ofSeconds(1));
    assertThat(fixture.loadStatus(PARTITION_1).state()).isEqualTo(LoadState.LOADING);

    fixture.dataNode.stamping.complete(null);
    fixture.threads.advance(Duration.ofSeconds(1));
    assertThat(fixture.loadStatus(PARTITION_1).state()).isEqualTo(LoadState.LOADED);
    assertThat(fixture.idsInView(SHARD_0)).hasSize(1);
    assertThat(fixture.idsInView(SHARD_1)).hasSize(1);
  }

  /// Finishes all index builds other than those of the segment `except`.
  private void finishBuildsExcept(@Nullable SegmentMeta except) {
    Predicate<Build> other = build -> !build.request().segment().equals(except);
    while (fixture.dataNode.builds.stream().anyMatch(other)) {
      fixture.dataNode.finish(
          fixture.dataNode.builds.stream().filter(other).findFirst().orElseThrow());
      fixture.threads.advance(Duration.ofSeconds(1));
    }
  }

  @Test
  void defersCompactionUntilAllShardsAreReady() {
    fixture.createIndex(3, VECTOR_FIELD, "HNSW");
    fixture.load();
    fixture.dataNode.fileRows = 80_000;
    fixture.dataNode.segmentsPerShard = 4;
    fixture.dataNode.autoComplete = false;
    start("import/a.json");
    finishNextFileTask();
    finishNextFileTask();
    fixture.threads.advance(Duration.ofMinutes(1));
    finishBuildsExcept(fixture.liveSegments().getLast());

    assertThat(fixture.dataNode.compactions)
        .as("an output would enter the view too early")
        .isEmpty();
    assertThat(fixture.idsInView(SHARD_0)).isEmpty();
    assertThat(fixture.idsInView(SHARD_1)).isEmpty();

    finishBuildsExcept(null);
    assertThat(status().phase()).isEqualTo(ImportPhase.COMPLETED);
    assertThat(fixture.idsInView(SHARD_0)).hasSize(4);
    fixture.threads.advance(Duration.ofMinutes(1));
    assertThat(fixture.dataNode.compactions).isNotEmpty();
  }

  @Test
  void jobCreatedDuringStartupGetsOneTimestamp() {
    int before = fixture.tso.timestampsGranted;
    CompletableFuture<Void> gate = new CompletableFuture<>();
    fixture.tso.timestampsAfter = gate;
    CompletableFuture<Void> created =
        runAckCallback(PARTITION_1, Map.of(), "import/a.json").afterDurable().get();
    fixture.threads.pump();
    CompletableFuture<Void> started = fixture.importCoord.start();
    fixture.threads.pump();

    gate.complete(null);
    fixture.await(created);
    fixture.await(started);

    assertThat(fixture.tso.timestampsGranted - before).isEqualTo(1);
  }

  @Test
  void finishedJobsOutliveTheirIdempotencyTombstones() {
    CoordConfig.Broadcasts broadcasts = CoordConfig.DEFAULT.broadcasts();
    Duration kept = ImportConfig.DEFAULT.effectiveRetention(broadcasts);
    assertThat(kept)
        .isGreaterThan(broadcasts.tombstoneMaxLifetime().plus(broadcasts.tombstoneCheckInterval()));
    start("import/a.json");

    fixture.threads.advance(kept.minusMinutes(1));
    assertThat(status().phase()).isEqualTo(ImportPhase.COMPLETED);
    fixture.restart();
    fixture.threads.advance(kept.minusMinutes(1));
    assertThat(status().phase()).as("a restart resets the age").isEqualTo(ImportPhase.COMPLETED);

    fixture.threads.advance(Duration.ofMinutes(2));
    assertThat(
            fixture
                .await(
                    fixture.importCoord.list(
                        CallContext.background("test"),
                        new FindImports(/* jobId= */ 0, COLLECTION_ID)))
                .imports())
        .isEmpty();
    fixture.restart();
    assertThat(
            fixture
                .await(
                    fixture.importCoord.list(
                        CallContext.background("test"),
                        new FindImports(/* jobId= */ 0, COLLECTION_ID)))
                .imports())
        .isEmpty();
  }

  @Test
  void listsTotalsOfFinishedJobAndDescribesItsFiles() {
    start("import/a.json", "import/b.json");

    for (int restarts = 0; restarts < 2; restarts++) {
      FindImports all = new FindImports(/* jobId= */ 0, COLLECTION_ID);
      ImportStatus listed =
          fixture
              .await(fixture.importCoord.list(CallContext.background("test"), all))
              .imports()
              .getFirst();
      assertThat(listed.importedRows()).isEqualTo(200);
      assertThat(listed.progress()).isEqualTo(100);
      assertThat(status().files())
          .extracting(ImportStatus.File::importedRows)
          .containsExactly(100L, 100L);
      fixture.restart();
    }
  }

  @Test
  void failsJobWhoseResultsOutgrowTheirShare() {
    fixture.restartWithLimit(100_000);
    fixture.dataNode.autoComplete = true;

    start(IntStream.range(0, 20).mapToObj(i -> "import/" + i + ".json").toArray(String[]::new));

    assertThat(status().phase()).isEqualTo(ImportPhase.FAILED);
    assertThat(status().reason()).contains("the unfinished import jobs would exceed");
    assertThat(liveRows()).isZero();
  }

  @Test
  void rejectsUnsupportedFilesAndOptions() {
    assertRejected(Map.of(), "unexpected file type", "import/a.txt");
    assertRejected(Map.of("backup", "true"), "option backup are not supported", "import/a.json");
    assertRejected(Map.of("timeout", "soon"), "parse timeout failed", "import/a.json");
    assertRejected(Map.of(), "import request is empty");
    String[] many = IntStream.range(0, 3).mapToObj(i -> i + ".json").toArray(String[]::new);
    assertRejected(Map.of(), "should not exceed 2, but got 3", many);
  }

  private static List<List<String>> units(String... files) {
    return Stream.of(files).map(List::of).toList();
  }

  private static void assertRejected(Map<String, String> options, String reason, String... files) {
    assertThatThrownBy(
            () -> ImportRequestValidator.validate(units(files), options, /* maxFiles= */ 2))
        .isInstanceOf(DbException.class)
        .hasMessageContaining(reason);
  }

  @Test
  void droppingTheCollectionCancelsTheFileInProgress() {
    fixture.dataNode.autoComplete = false;
    start("import/a.json");
    var collection = fixture.collection();
    assertThat(fixture.dataNode.cancellations.getLast().isCancelled()).isFalse();

    fixture.catalog.collections.clear();
    fixture.importCoord.collectionDropped(collection);
    fixture.threads.pump();

    assertThat(fixture.dataNode.cancellations.getLast().isCancelled()).isTrue();
  }

  @Test
  void waitsForBusyMemoryButFailsAboveBudget() {
    fixture.dataNode.failure = DbException.of(ErrorCode.RATE_LIMIT);
    start("import/a.json");
    fixture.threads.advance(Duration.ofMinutes(30));
    assertThat(status().phase()).isEqualTo(ImportPhase.PRE_IMPORTING);

    fixture.dataNode.failure = DbException.of(ErrorCode.MEMORY_LIMIT_EXCEEDED);
    fixture.threads.advance(Duration.ofMinutes(1));
    assertThat(status().reason()).contains("memory limit exceeded");
  }
}
