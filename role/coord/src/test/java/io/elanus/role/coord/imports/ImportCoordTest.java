package io.elanus.role.coord.imports;

import static io.elanus.role.coord.fixture.DataCoordFixture.ID;
import static io.elanus.role.coord.fixture.DataCoordFixture.P1;
import static io.elanus.role.coord.fixture.DataCoordFixture.P2;
import static io.elanus.role.coord.fixture.DataCoordFixture.V0;
import static io.elanus.role.coord.fixture.DataCoordFixture.V1;
import static io.elanus.role.coord.fixture.DataCoordFixture.VECTOR;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.BroadcastId;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.broadcast.AckCallback.Effect;
import io.elanus.role.coord.broadcast.AckedBroadcast;
import io.elanus.role.coord.context.CoordConfig;
import io.elanus.role.coord.fixture.DataCoordFixture;
import io.elanus.role.coord.fixture.FakeDataNode.Build;
import io.elanus.wire.message.Message;
import io.elanus.wire.meta.ImportPhase;
import io.elanus.wire.meta.ImportStatus;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService.FindImports;
import io.elanus.wire.service.DataCoordService.FindChannelRecovery;
import io.elanus.wire.service.TsoService.AllocTimestamp;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class ImportCoordTest {
  private static final long JOB = 77;

  private DataCoordFixture world = new DataCoordFixture(2);

  private Effect acked(PartitionId partition, Map<String, String> options, String... files) {
    Message.Import message = new Message.Import(JOB, ID, partition, units(files), options);
    AckedBroadcast acked =
        new AckedBroadcast(
            new BroadcastId(5),
            message,
            List.of(
                new AckedBroadcast.Copy(
                    V0.pchannel().controlChannel(), new MessageId(1), new HybridTs(5))));
    return world.imports.acked(message, acked);
  }

  private void start(PartitionId partition, Map<String, String> options, String... files) {
    Effect effect = acked(partition, options, files);
    if (!effect.changes().build().puts().isEmpty()) {
      world.await(world.store.commit(effect.changes()));
    }
    world.await(effect.afterDurable().get());
    world.threads.pump();
  }

  private void start(String... files) {
    start(P1, Map.of(), files);
  }

  private ImportStatus status() {
    return world.await(world.imports.list(new FindImports(JOB, null))).imports().getFirst();
  }

  private long liveRows() {
    return world.live().stream().mapToLong(segment -> segment.stats().rows()).sum();
  }

  private void finishOne() {
    if (!world.dataNode.checks.isEmpty()) {
      world.dataNode.finish(world.dataNode.checks.getFirst());
    } else if (!world.dataNode.writes.isEmpty()) {
      world.dataNode.finish(world.dataNode.writes.getFirst());
    }
    world.threads.pump();
  }

  @Test
  void rowsBecomeLiveTogetherOnceEveryFileIsWritten() {
    world.dataNode.auto = false;
    start("import/a.json", "import/b.json");
    assertThat(status().phase()).isEqualTo(ImportPhase.PRE_IMPORTING);
    finishOne();
    finishOne();
    assertThat(status().phase()).isEqualTo(ImportPhase.IMPORTING);
    assertThat(status().totalRows()).isEqualTo(200);

    finishOne();
    assertThat(status().importedRows()).isEqualTo(100);
    assertThat(status().progress()).isEqualTo(55);
    assertThat(liveRows()).isZero();

    finishOne();
    assertThat(liveRows()).isEqualTo(200);
    assertThat(status().phase()).isEqualTo(ImportPhase.COMPLETED);
    assertThat(status().progress()).isEqualTo(100);
    assertThat(world.live().stream().map(s -> s.stats().minTs()).distinct()).hasSize(1);
  }

  @Test
  void aRestartAfterAnyStepGoesOnAndBringsEachRowOnce() {
    for (int steps = 0; steps <= 4; steps++) {
      world = new DataCoordFixture(2);
      world.dataNode.auto = false;
      start("import/a.json", "import/b.json");
      for (int i = 0; i < steps; i++) {
        finishOne();
      }

      world.restart();
      finishOne(); // Answers a coordinator that is gone, or a step that is done once more.
      world.dataNode.auto = true;
      world.restart();

      assertThat(status().phase()).as("after %d steps", steps).isEqualTo(ImportPhase.COMPLETED);
      assertThat(liveRows()).as("after %d steps", steps).isEqualTo(200);
    }
  }

  /// The coordinator ends while a node has a file, which may be why.
  private void interrupt(int times) {
    for (int i = 0; i < times; i++) {
      assertThat(world.dataNode.checks.size() + world.dataNode.writes.size()).isEqualTo(1);
      world.dataNode.checks.clear();
      world.dataNode.writes.clear();
      world.restart();
    }
  }

  @Test
  void aFileInWhoseMiddleServersKeepStoppingFailsItsJob() {
    world.dataNode.auto = false;
    start("import/a.json", "import/b.json");
    interrupt(ImportRun.MAX_INTERRUPTED - 1);
    assertThat(status().phase()).isEqualTo(ImportPhase.PRE_IMPORTING);

    interrupt(1);

    assertThat(status().phase()).isEqualTo(ImportPhase.FAILED);
    assertThat(status().reason())
        .isEqualTo(
            "file import/a.json was given up: the server stopped 5 times while it was being"
                + " imported");
    assertThat(world.dataNode.checks).isEmpty();
  }

  @Test
  void aFileThatGetsOnBetweenStopsOfTheServerIsNotGivenUp() {
    world.dataNode.auto = false;
    start("import/a.json");

    interrupt(ImportRun.MAX_INTERRUPTED - 1);
    finishOne();
    interrupt(ImportRun.MAX_INTERRUPTED - 1);
    finishOne();

    assertThat(status().phase()).isEqualTo(ImportPhase.COMPLETED);
    assertThat(liveRows()).isEqualTo(100);
  }

  /// As far as the broadcast's own transaction.
  private Effect store(boolean commit) {
    Effect effect = world.imports.ended(new Message.EndImport(JOB, ID, commit));
    world.await(world.store.commit(effect.changes()));
    return effect;
  }

  private void end(boolean commit) {
    world.await(store(commit).afterDurable().get());
    world.threads.pump();
  }

  @Test
  void theClientsWordOutlivesACoordinatorThatEndsWithTheBroadcast() {
    startManual();
    store(true);
    world.restart();

    assertThat(status().phase()).isEqualTo(ImportPhase.COMPLETED);
    assertThat(liveRows()).isEqualTo(100);

    world = new DataCoordFixture(2);
    startManual();
    store(false);
    world.restart();

    assertThat(status().phase()).isEqualTo(ImportPhase.FAILED);
    assertThat(world.await(world.imports.ending(JOB, false))).isEmpty();
    assertThat(liveRows()).isZero();
  }

  private void startManual() {
    start(P1, Map.of("auto_commit", "false"), "import/a.json");
  }

  @Test
  void aManualJobWaitsForItsCommitAndTakesItsTimestamp() {
    startManual();
    assertThat(status().phase()).isEqualTo(ImportPhase.UNCOMMITTED);
    assertThat(status().importedRows()).isEqualTo(100);
    assertThat(liveRows()).isZero();
    world.restart();
    assertThat(status().phase()).isEqualTo(ImportPhase.UNCOMMITTED);
    HybridTs before =
        world
            .await(
                world.tso.allocTimestamp(
                    CallContext.background("test"), new AllocTimestamp(1, null)))
            .first();

    end(true);
    end(true);

    assertThat(status().phase()).isEqualTo(ImportPhase.COMPLETED);
    assertThat(liveRows()).isEqualTo(100);
    assertThat(world.live()).allMatch(segment -> segment.stats().minTs().isAfter(before));
    assertThat(world.await(world.imports.ending(JOB, true))).isEmpty();
    assertThatThrownBy(() -> world.await(world.imports.ending(JOB, false)))
        .hasMessageContaining("terminal/committed state Completed, abort not allowed");
  }

  @Test
  void anAbortedJobLeavesNothing() {
    startManual();

    end(false);
    end(true);

    assertThat(status().phase()).isEqualTo(ImportPhase.FAILED);
    assertThat(liveRows()).isZero();
    assertThat(world.await(world.imports.ending(JOB, false))).isEmpty();
    assertThatThrownBy(() -> world.await(world.imports.ending(JOB, true)))
        .hasMessageContaining("expected Uncommitted");
  }

  @Test
  void aJobThatCommitsByItselfTakesNoWord() {
    world.dataNode.auto = false;
    start("import/a.json");

    assertThatThrownBy(() -> world.await(world.imports.ending(JOB, false)))
        .hasMessageContaining("is auto-commit");
    assertThatThrownBy(() -> world.await(world.imports.ending(JOB + 1, true)))
        .hasMessageContaining("job 78 not found");
  }

  @Test
  void aCallbackThatRunsAgainLeavesTheJobWhereItIs() {
    start("import/a.json");
    assertThat(status().phase()).isEqualTo(ImportPhase.COMPLETED);

    start("import/a.json");
    world.restart();

    assertThat(status().phase()).isEqualTo(ImportPhase.COMPLETED);
    assertThat(liveRows()).isEqualTo(100);
  }

  @Test
  void aWrongRowFailsTheWholeAndLeavesNothing() {
    world.dataNode.auto = false;
    start("import/a.json", "import/b.json");
    finishOne();
    finishOne();
    HybridTs ts = world.dataNode.writes.getFirst().request().output().ts();
    finishOne();
    world.dataNode.failure = DbException.of(ErrorCode.IMPORT_FAILED, "row 7 is odd");
    finishOne();

    assertThat(status().phase()).isEqualTo(ImportPhase.FAILED);
    assertThat(status().reason()).contains("row 7 is odd");
    assertThat(world.dataNode.stopped).containsExactly(ts);
    assertThat(world.live()).isEmpty();
    world.threads.advance(Duration.ofMinutes(2));
    assertThat(world.objects.list("segments/")).isEmpty();
  }

  @Test
  void aNodesTroubleIsNotTheFiles() {
    world.dataNode.failure = DbException.of(ErrorCode.IO_FAILED);
    start("import/a.json");
    assertThat(status().phase()).isEqualTo(ImportPhase.PRE_IMPORTING);

    world.dataNode.failure = null;
    world.threads.advance(Duration.ofSeconds(2));

    assertThat(status().phase()).isEqualTo(ImportPhase.COMPLETED);
  }

  private int deltas() {
    return world
        .await(
            world.segments.channelRecovery(DataCoordFixture.CONTEXT, new FindChannelRecovery(V0)))
        .deltas()
        .size();
  }

  @Test
  void deletesMadeMeanwhileAreKeptForRowsThatAreStillToCome() {
    world.dataNode.auto = false;
    start("import/a.json");
    long later = 10_000_000_000L;
    world.delta(1, V0, 3, 10, 20);
    world.delta(2, V0, 3, later, later + 5);
    world.checkpoint(V0, later + 10);
    assertThat(deltas()).as("only the later one can hit an imported row").isEqualTo(1);

    finishOne();
    finishOne();

    SegmentMeta segment = world.live().getFirst();
    assertThat(segment.stats().minTs().isAfter(new HybridTs(20))).isTrue();
    assertThat(deltas()).isEqualTo(1);
  }

  @Test
  void aJobThatWaitsForItsCommitKeepsNoDeletes() {
    startManual();
    world.delta(2, V0, 3, 10_000_000_000L, 10_000_000_005L);
    world.checkpoint(V0, 10_000_000_010L);

    assertThat(deltas()).isZero();
  }

  @Test
  void aFailedImportLetsDeletesGo() {
    world.dataNode.auto = false;
    start("import/a.json");
    world.delta(2, V0, 3, 10_000_000_000L, 10_000_000_005L);
    world.checkpoint(V0, 10_000_000_010L);
    world.dataNode.failure = DbException.of(ErrorCode.IMPORT_FAILED, "odd");

    finishOne();

    assertThat(deltas()).isZero();
  }

  @Test
  void theEndOfItsCollectionOrPartitionEndsTheJob() {
    world.dataNode.auto = false;
    start(P2, Map.of(), "import/a.json");
    var collection = world.collection();
    var rest = collection.withPartitions(List.of(collection.partitions().getFirst()));
    world.catalog.collections.put(ID, rest);
    world.imports.partitionDropped(rest, collection.partitions().getLast());
    world.threads.pump();

    assertThat(status().phase()).isEqualTo(ImportPhase.FAILED);
    assertThat(status().reason()).isEqualTo("the partition was dropped");
  }

  @Test
  void theTimeoutCountsFromTheRequest() {
    world.dataNode.auto = false;
    start(P1, Map.of("timeout", "1m30s"), "import/a.json");
    world.threads.advance(Duration.ofSeconds(89));
    assertThat(status().phase()).isEqualTo(ImportPhase.PRE_IMPORTING);

    world.threads.advance(Duration.ofSeconds(2));

    assertThat(status().phase()).isEqualTo(ImportPhase.FAILED);
    assertThat(status().reason()).isEqualTo("import timeout");
  }

  @Test
  void moreSegmentsThanATransactionTakesBecomeLiveOnceEach() {
    world.dataNode.segmentsPerShard = ImportRun.REGISTERED_AT_ONCE;
    world.dataNode.fileRows = 20 * ImportRun.REGISTERED_AT_ONCE;

    start("import/a.json");

    assertThat(liveRows()).isEqualTo(20L * ImportRun.REGISTERED_AT_ONCE);
    assertThat(status().phase()).isEqualTo(ImportPhase.COMPLETED);
  }

  @Test
  void aJobOfALoadedCollectionIsCompleteWhenReadsFindItsRows() {
    world.createIndex(3, VECTOR, "HNSW");
    world.load();
    world.dataNode.fileRows = 10_000;
    world.dataNode.auto = false;
    start("import/a.json");
    finishOne();
    finishOne();
    assertThat(status().phase()).isEqualTo(ImportPhase.INDEX_BUILDING);
    assertThat(world.view(V0)).isEmpty();

    world.dataNode.finish(world.dataNode.builds.getFirst());
    world.threads.advance(Duration.ofSeconds(1));
    assertThat(world.view(V0)).as("waits for the other shard").isEmpty();
    assertThat(world.view(V1)).isEmpty();

    while (!world.dataNode.builds.isEmpty()) {
      world.dataNode.finish(world.dataNode.builds.getFirst());
      world.threads.pump();
    }
    world.threads.advance(Duration.ofSeconds(1));

    assertThat(status().phase()).isEqualTo(ImportPhase.COMPLETED);
    assertThat(world.view(V0)).hasSize(1);
    assertThat(world.view(V1)).hasSize(1);
  }

  /// Finishes index builds until there are only those of `but`.
  private void build(@Nullable SegmentMeta but) {
    Predicate<Build> other = build -> !build.request().segment().equals(but);
    while (world.dataNode.builds.stream().anyMatch(other)) {
      world.dataNode.finish(world.dataNode.builds.stream().filter(other).findFirst().orElseThrow());
      world.threads.advance(Duration.ofSeconds(1));
    }
  }

  @Test
  void segmentsAreNotCompactedBeforeAllShardsCanHaveTheRows() {
    world.createIndex(3, VECTOR, "HNSW");
    world.load();
    world.dataNode.fileRows = 80_000;
    world.dataNode.segmentsPerShard = 4;
    world.dataNode.auto = false;
    start("import/a.json");
    finishOne();
    finishOne();
    world.threads.advance(Duration.ofMinutes(1));
    build(world.live().getLast());

    assertThat(world.dataNode.merges).as("would be in the view at once").isEmpty();
    assertThat(world.view(V0)).isEmpty();
    assertThat(world.view(V1)).isEmpty();

    build(null);
    assertThat(status().phase()).isEqualTo(ImportPhase.COMPLETED);
    assertThat(world.view(V0)).hasSize(4);
    world.threads.advance(Duration.ofMinutes(1));
    assertThat(world.dataNode.merges).isNotEmpty();
  }

  @Test
  void aJobMadeWhileTheCoordinatorStartsGetsOneTimestamp() {
    int before = world.tso.timestampsGranted;
    CompletableFuture<Void> gate = new CompletableFuture<>();
    world.tso.timestampsAfter = gate;
    CompletableFuture<Void> created = acked(P1, Map.of(), "import/a.json").afterDurable().get();
    world.threads.pump();
    CompletableFuture<Void> started = world.imports.start();
    world.threads.pump();

    gate.complete(null);
    world.await(created);
    world.await(started);

    assertThat(world.tso.timestampsGranted - before).isEqualTo(1);
  }

  @Test
  void finishedJobsOutliveTheTombstonesThatAnswerWithThem() {
    CoordConfig.Broadcasts broadcasts = CoordConfig.DEFAULT.broadcasts();
    Duration kept = ImportConfig.DEFAULT.keptFor(broadcasts);
    assertThat(kept)
        .isGreaterThan(broadcasts.tombstoneMaxLifetime().plus(broadcasts.tombstoneCheckInterval()));
    start("import/a.json");

    world.threads.advance(kept.minusMinutes(1));
    assertThat(status().phase()).isEqualTo(ImportPhase.COMPLETED);
    world.restart();
    world.threads.advance(kept.minusMinutes(1));
    assertThat(status().phase()).as("the age starts anew").isEqualTo(ImportPhase.COMPLETED);

    world.threads.advance(Duration.ofMinutes(2));
    assertThat(world.await(world.imports.list(new FindImports(0, ID))).imports()).isEmpty();
    world.restart();
    assertThat(world.await(world.imports.list(new FindImports(0, ID))).imports()).isEmpty();
  }

  @Test
  void refusesWhatIsNotThereByName() {
    assertRefused(Map.of(), "unexpected file type", "import/a.txt");
    assertRefused(Map.of("backup", "true"), "option backup are not supported", "import/a.json");
    assertRefused(Map.of("timeout", "soon"), "parse timeout failed", "import/a.json");
    assertRefused(Map.of(), "import request is empty");
    String[] many = IntStream.range(0, 3).mapToObj(i -> i + ".json").toArray(String[]::new);
    assertRefused(Map.of(), "should not exceed 2, but got 3", many);
  }

  private static List<List<String>> units(String... files) {
    return Stream.of(files).map(List::of).toList();
  }

  private static void assertRefused(Map<String, String> options, String why, String... files) {
    assertThatThrownBy(() -> ImportRules.check(units(files), options, 2))
        .isInstanceOf(DbException.class)
        .hasMessageContaining(why);
  }

  @Test
  void droppingTheCollectionCancelsTheFileInProgress() {
    world.dataNode.auto = false;
    start("import/a.json");
    var collection = world.collection();
    assertThat(world.dataNode.cancellations.getLast().isCancelled()).isFalse();

    world.catalog.collections.clear();
    world.imports.collectionDropped(collection);
    world.threads.pump();

    assertThat(world.dataNode.cancellations.getLast().isCancelled()).isTrue();
  }

  @Test
  void anImportWaitsForBusyMemoryButFailsIfItCanNeverFit() {
    world.dataNode.failure = DbException.of(ErrorCode.RATE_LIMIT);
    start("import/a.json");
    world.threads.advance(Duration.ofMinutes(30));
    assertThat(status().phase()).isEqualTo(ImportPhase.PRE_IMPORTING);

    world.dataNode.failure = DbException.of(ErrorCode.MEMORY_LIMIT_EXCEEDED);
    world.threads.advance(Duration.ofMinutes(1));
    assertThat(status().reason()).contains("memory limit exceeded");
  }
}
