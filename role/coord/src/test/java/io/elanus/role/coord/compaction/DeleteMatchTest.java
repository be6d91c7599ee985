package io.elanus.role.coord.compaction;

import static io.elanus.role.coord.fixture.DataCoordFixture.COLLECTION_ID;
import static io.elanus.role.coord.fixture.DataCoordFixture.CONTEXT;
import static io.elanus.role.coord.fixture.DataCoordFixture.SHARD_0;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.NodeId;
import io.elanus.role.coord.fixture.DataCoordFixture;
import io.elanus.role.coord.fixture.FakeDataNode;
import io.elanus.role.coord.segment.DataCoordConfig;
import io.elanus.role.coord.segment.SegmentRecord;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DataCoordService.CompactCollection;
import io.elanus.wire.service.DataCoordService.CompactionOptions;
import io.elanus.wire.service.DataCoordService.CompactionStatus;
import io.elanus.wire.service.DataCoordService.FindCompaction;
import io.elanus.wire.service.DataNodeService.DeletesMatched;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/// Tests matches of deletes that fail, or race with a load or the orphan scan. The shard has two
/// full segments, and a delta log that deletes ten rows of each.
class DeleteMatchTest {
  private final DataCoordFixture fixture = new DataCoordFixture(/* shards= */ 1);

  /// The response to each match that includes segment 1, or null to let it succeed.
  private @Nullable CompletableFuture<DeletesMatched> faultyResponse;

  private int faultyMatches;

  DeleteMatchTest() {
    fixture.dataNodes.add(
        new NodeId(3),
        new FakeDataNode(fixture.objects) {
          @Override
          public CompletableFuture<DeletesMatched> matchDeletes(
              CallContext context, MatchDeletes request) {
            if (faultyResponse == null
                || request.inputs().stream().noneMatch(each -> each.segment().id().value() == 1)) {
              return super.matchDeletes(context, request);
            }
            faultyMatches++;
            return faultyResponse;
          }
        });
    fixture.flush(1, /* rows= */ 900_000);
    fixture.flush(2, /* rows= */ 900_000);
    fixture.flushDeltaLog(1, SHARD_0, /* entries= */ 10, /* minTs= */ 50, /* maxTs= */ 90);
    fixture.checkpoint(SHARD_0, /* tick= */ 100);
  }

  @ParameterizedTest
  @EnumSource(names = {"SEGMENT_LOAD_FAILED", "DATA_INTEGRITY", "MEMORY_LIMIT_EXCEEDED"})
  void manualCompactionContinuesWithTheSegmentsThatCanBeMatched(ErrorCode code) {
    faultyResponse = CompletableFuture.failedFuture(DbException.withMessageSuffix(code, "first"));

    long job = compact();

    assertThat(status(job).completed()).isTrue();
    assertThat(status(job).failReason()).contains("first");
    assertThat(fixture.liveIds()).hasSize(2).contains(1L).doesNotContain(2L);
  }

  @Test
  void manualCompactionWaitsForTheMemoryOfItsMatch() {
    faultyResponse = CompletableFuture.failedFuture(DbException.of(ErrorCode.RATE_LIMIT));
    long job = compact();
    faultyResponse = null;

    fixture.threads.advance(Duration.ofMinutes(1));

    assertThat(status(job).failed()).isZero();
    assertThat(status(job).done()).isEqualTo(2);
  }

  @Test
  void crashingMatchIsSuspendedUntilACompactionIsRequested() {
    faultyResponse = new CompletableFuture<>();
    long job = compact();
    for (int i = 0; i < 8; i++) {
      fixture.restart();
      fixture.threads.advance(Duration.ofMinutes(1));
    }

    assertThat(faultyMatches).isEqualTo(5);
    assertThat(status(job).failReason()).contains("5 attempts");
    assertThat(records()).extracting(r -> r.knownDeletes().rows()).containsExactly(0, 10);

    faultyResponse = null;
    assertThat(status(compact()).done()).isEqualTo(2);
  }

  @Test
  void successfulMatchForgetsItsFailures() {
    faultyResponse = CompletableFuture.failedFuture(DbException.of(ErrorCode.DATA_INTEGRITY));
    fixture.threads.advance(Duration.ofSeconds(20));
    assertThat(records().getFirst().attempts()).isNotEmpty();
    faultyResponse = null;

    fixture.threads.advance(Duration.ofMinutes(1));

    assertThat(records()).extracting(r -> r.knownDeletes().rows()).containsExactly(10, 10);
    assertThat(records()).flatExtracting(SegmentRecord::attempts).isEmpty();
  }

  @Test
  void loadThatMissesAnObsoleteDeltaLogIsNotReportedAsCorruption() {
    fixture.queryNode.autoComplete = false;
    fixture.load();
    fixture.threads.advance(Duration.ofSeconds(70));
    assertThat(fixture.objects.list("deltas/")).hasSize(2);

    fixture.queryNode.fail(
        fixture.queryNode.pendingLoads.getFirst(), ErrorCode.SEGMENT_LOAD_FAILED);
    fixture.threads.pump();

    assertThatThrownBy(fixture::shards)
        .isInstanceOfSatisfying(DbException.class, e -> assertThat(e.isRetriable()).isTrue());
    assertThat(fixture.queryNode.pendingLoads.getLast().request().deltas())
        .singleElement()
        .satisfies(delta -> assertThat(delta.segment()).isNotNull());
  }

  @Test
  void resultsThatWereRemovedAsOrphansDuringAPauseAreWrittenAgain() {
    pauseUntilOrphansAreRemoved(() -> {});

    assertThat(records()).extracting(r -> r.knownDeletes().rows()).containsExactly(10, 10);
    assertThat(fixture.recovery().deltas()).allMatch(delta -> fixture.objects.exists(delta.path()));
  }

  @Test
  void outputsThatWereRemovedAsOrphansDuringAPauseDoNotReplaceTheirInputs() {
    fixture.threads.advance(Duration.ofMinutes(1));

    pauseUntilOrphansAreRemoved(this::compact);

    assertThat(fixture.liveSegments())
        .hasSize(2)
        .allMatch(segment -> fixture.objects.exists(segment.path() + "/manifest"));
  }

  @Test
  void resultThatRefersToALogWhichARepairGaveUpIsDiscarded() {
    fixture.threads.advance(Duration.ofMinutes(1));
    SegmentRecord matched = records().getFirst();
    fixture.dataCoord.transfer().pauseCompaction();
    fixture.flushDeltaLog(2, SHARD_0, /* entries= */ 0, /* minTs= */ 150, /* maxTs= */ 190);
    fixture.checkpoint(SHARD_0, /* tick= */ 200);
    fixture.threads.advance(Duration.ofMinutes(1));

    SegmentRecord repaired = matched.repaired(Set.of(), Set.copyOf(matched.knownDeletes().logs()));
    fixture.await(
        fixture
            .dataCoord
            .segmentCatalog()
            .change(COLLECTION_ID, (_, change) -> change.put(repaired)));
    fixture.dataCoord.transfer().resumeCompaction();
    fixture.threads.advance(Duration.ofMinutes(1));

    assertThat(records()).extracting(r -> r.knownDeletes().rows()).containsExactly(0, 10);
  }

  /// Pauses compaction like a long initial copy, for longer than orphans are kept.
  private void pauseUntilOrphansAreRemoved(Runnable atStart) {
    DataCoordConfig config = fixture.config;
    Duration minute = Duration.ofMinutes(1);
    fixture.config =
        new DataCoordConfig(
            config.indexing(),
            config.compaction(),
            new DataCoordConfig.GarbageCollection(
                minute, minute, minute, /* forceOrphanRemoval= */ true),
            config.scrub());
    fixture.restart();
    fixture.dataCoord.transfer().pauseCompaction();
    atStart.run();
    fixture.threads.advance(Duration.ofMinutes(5));
    fixture.dataCoord.transfer().resumeCompaction();
    fixture.threads.advance(Duration.ofMinutes(5));
  }

  private List<SegmentRecord> records() {
    return fixture.dataCoord.segmentCatalog().of(COLLECTION_ID).live();
  }

  private long compact() {
    var request = new CompactCollection(COLLECTION_ID, CompactionOptions.DEFAULT);
    long job = fixture.await(fixture.dataCoord.compact(CONTEXT, request)).compactionId();
    fixture.threads.advance(Duration.ofSeconds(1));
    return job;
  }

  private CompactionStatus status(long job) {
    return fixture.await(fixture.dataCoord.compactionStatus(CONTEXT, new FindCompaction(job)));
  }
}
