package io.elanus.role.coord.load;

import static io.elanus.role.coord.fixture.DataCoordFixture.COLLECTION_ID;
import static io.elanus.role.coord.fixture.DataCoordFixture.CONTEXT;
import static io.elanus.role.coord.fixture.DataCoordFixture.PARTITION_1;
import static io.elanus.role.coord.fixture.DataCoordFixture.PARTITION_2;
import static io.elanus.role.coord.fixture.DataCoordFixture.QUERY_NODE;
import static io.elanus.role.coord.fixture.DataCoordFixture.SHARD_0;
import static io.elanus.role.coord.fixture.DataCoordFixture.SHARD_1;
import static io.elanus.role.coord.fixture.DataCoordFixture.STREAMING_NODE;
import static io.elanus.role.coord.fixture.DataCoordFixture.VECTOR_FIELD;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.column.SegmentStats;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.IndexId;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.fixture.DataCoordFixture;
import io.elanus.role.coord.fixture.FakeDelegator;
import io.elanus.role.coord.fixture.FakeQueryNode;
import io.elanus.wire.meta.LoadMeta;
import io.elanus.wire.meta.ResourceGroupMeta;
import io.elanus.wire.meta.SegmentIndexMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.DataCoordService.CompactCollection;
import io.elanus.wire.service.DataCoordService.CompactionOptions;
import io.elanus.wire.service.QueryCoordService.FindLoad;
import io.elanus.wire.service.QueryCoordService.ListLoadedSegments;
import io.elanus.wire.service.QueryCoordService.LoadState;
import io.elanus.wire.service.QueryCoordService.LoadStatus;
import io.elanus.wire.service.QueryCoordService.Replica;
import io.elanus.wire.service.QueryCoordService.ReplicaShard;
import io.elanus.wire.service.QueryCoordService.Shard;
import io.elanus.wire.service.QueryCoordService.ShardList;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/// Tests loading, view changes and failure handling with a single replica.
///
/// The [DataCoordFixture] has collection 1 with the partitions 11 and 12. `flush(id, rows)` reports
/// a segment of the first shard and partition under `segments/1/11/<id>/`, with the time ticks
/// `10*id` to `10*id+9`.
///
/// Segments below 1,024 rows need no index file, and four small segments trigger a merge after 5
/// seconds. The fake QueryNode treats an object that starts with a zero byte as corrupt.
class QueryCoordTest {
  private final DataCoordFixture fixture = new DataCoordFixture(/* shards= */ 2);

  private void assertRejected(ErrorCode code, String text) {
    assertThatThrownBy(fixture::shards)
        .isInstanceOfSatisfying(
            DbException.class,
            e -> {
              assertThat(e.code()).isEqualTo(code);
              assertThat(e).hasMessageContaining(text);
            });
  }

  private List<String> indexPaths(long segment) {
    var request = fixture.queryNode.loaded.get(new SegmentId(segment));
    return request == null
        ? List.of()
        : request.segment().indexes().stream()
            .map(SegmentIndexMeta::path)
            .filter(path -> !path.isEmpty())
            .toList();
  }

  @Test
  void emptyCollectionIsLoadedWithoutAnyTimePassing() {
    assertThat(fixture.loadStatus())
        .isEqualTo(new LoadStatus(LoadState.NOT_LOADED, /* progress= */ 0, List.of()));
    assertRejected(ErrorCode.COLLECTION_NOT_LOADED, "collection not loaded[collection=1]");

    fixture.load();

    assertThat(fixture.loadStatus())
        .isEqualTo(
            new LoadStatus(
                LoadState.LOADED, /* progress= */ 100, List.of(PARTITION_1, PARTITION_2)));
    assertThat(fixture.shards())
        .isEqualTo(
            new ShardList(
                List.of(new Shard(SHARD_0, STREAMING_NODE), new Shard(SHARD_1, STREAMING_NODE)),
                List.of(PARTITION_1, PARTITION_2),
                List.of(
                    new Replica(
                        ResourceGroupMeta.DEFAULT.name(),
                        List.of(QUERY_NODE),
                        List.of(
                            new ReplicaShard(new Shard(SHARD_0, STREAMING_NODE), List.of()),
                            new ReplicaShard(new Shard(SHARD_1, STREAMING_NODE), List.of())))),
                List.of()));
  }

  /// The delegator could otherwise start after an alter message that the catalog does not reflect.
  @Test
  void defersWatchWhileCollectionIsBeingAltered() {
    fixture.changing.add(COLLECTION_ID);
    fixture.load();
    fixture.threads.advance(Duration.ofSeconds(2));
    assertThat(fixture.delegator.shards).isEmpty();

    fixture.changing.clear();
    fixture.threads.advance(Duration.ofSeconds(1));

    assertThat(fixture.delegator.shards).containsKeys(SHARD_0, SHARD_1);
  }

  /// Two segments and two channels count 25% each. The empty shard is served at once.
  @Test
  void progressCountsSegmentsAndChannels() {
    fixture.flush(1, PARTITION_1, SHARD_0, /* rows= */ 10);
    fixture.flush(2, PARTITION_1, SHARD_0, /* rows= */ 10);
    fixture.queryNode.autoComplete = false;

    fixture.load();

    assertThat(fixture.loadStatus())
        .isEqualTo(
            new LoadStatus(
                LoadState.LOADING, /* progress= */ 25, List.of(PARTITION_1, PARTITION_2)));
    assertRejected(
        ErrorCode.COLLECTION_NOT_FULLY_LOADED, "collection not fully loaded[collection=1]");
    fixture.queryNode.finish(fixture.queryNode.pendingLoads.getFirst());
    fixture.threads.pump();
    assertThat(fixture.loadStatus().progress()).isEqualTo(50);
    fixture.queryNode.finish(fixture.queryNode.pendingLoads.getFirst());
    fixture.threads.pump();
    assertThat(fixture.loadStatus().state()).isEqualTo(LoadState.LOADED);
    assertThat(fixture.idsInView(SHARD_0)).containsExactly(1L, 2L);
    assertThat(fixture.idsInView(SHARD_1)).isEmpty();
  }

  /// A step visits every segment, so one step for each flush or load would take quadratic time.
  @Test
  @Tag("full")
  void manySegmentsAreHandedOffAndLoadedInFewSteps() {
    int few = 300;
    int many = 1000;
    fixture.load();
    for (int id = 1; id <= many; id++) {
      if (id == few) {
        fixture.ownerLookups = 0;
      }
      fixture.flush(id, /* rows= */ 10);
    }
    fixture.threads.advance(Duration.ofSeconds(1));
    assertThat(fixture.idsInView(SHARD_0)).hasSize(many);

    fixture.release();
    fixture.threads.advance(Duration.ofSeconds(1));
    assertThat(fixture.loadedIds()).isEmpty();
    fixture.load();
    fixture.threads.advance(Duration.ofSeconds(1));

    assertThat(fixture.loadStatus().state()).isEqualTo(LoadState.LOADED);
    assertThat(fixture.idsInView(SHARD_0)).hasSize(many);
    assertThat(fixture.ownerLookups).isLessThan(200);
  }

  @Test
  void reportsMemoryRejectionUntilLoadSucceeds() {
    fixture.flush(1, PARTITION_1, SHARD_0, /* rows= */ 10);
    fixture.queryNode.autoComplete = false;
    fixture.load();
    assertThat(fixture.loadStatus().memoryError()).isNull();

    fixture.queryNode.fail(
        fixture.queryNode.pendingLoads.getFirst(), ErrorCode.MEMORY_LIMIT_EXCEEDED);
    fixture.threads.pump();
    assertThat(fixture.loadStatus().memoryError()).isEqualTo("memory limit exceeded");

    fixture.queryNode.autoComplete = true;
    fixture.threads.advance(Duration.ofMinutes(1));
    assertThat(fixture.loadStatus().state()).isEqualTo(LoadState.LOADED);
    assertThat(fixture.loadStatus().memoryError()).isNull();
  }

  @Test
  void statusOfNewLoadWaitsBrieflyForCompletion() {
    fixture.flush(1, PARTITION_1, SHARD_0, /* rows= */ 10);
    fixture.queryNode.autoComplete = false;
    fixture.load();

    var first = fixture.queryCoord.loadStatus(CONTEXT, new FindLoad(COLLECTION_ID, List.of()));
    fixture.threads.advance(Duration.ofMillis(49));
    assertThat(first).isNotDone();
    fixture.threads.advance(Duration.ofMillis(1));
    assertThat(first.join().state()).isEqualTo(LoadState.LOADING);

    var second = fixture.queryCoord.loadStatus(CONTEXT, new FindLoad(COLLECTION_ID, List.of()));
    fixture.queryNode.finish(fixture.queryNode.pendingLoads.getFirst());
    fixture.threads.pump();
    assertThat(second.join().state()).isEqualTo(LoadState.LOADED);
  }

  @Test
  void reloadsUnindexedSegmentOnceIndexIsBuilt() {
    fixture.dataNode.autoComplete = false;
    fixture.createIndex(1, VECTOR_FIELD, "HNSW");
    fixture.flush(1, /* rows= */ 2000);

    fixture.load();
    assertThat(fixture.loadStatus().state()).isEqualTo(LoadState.LOADED);
    assertThat(indexPaths(1)).isEmpty();
    long version = fixture.servedView().version();
    fixture.dataNode.finish(fixture.dataNode.builds.getFirst());
    fixture.threads.pump();

    assertThat(indexPaths(1)).hasSize(1);
    assertThat(fixture.servedView().version()).isEqualTo(version);
  }

  @Test
  void flushedSegmentJoinsTheViewOnceIndexed() {
    fixture.createIndex(1, VECTOR_FIELD, "HNSW");
    fixture.load();
    fixture.dataNode.autoComplete = false;

    fixture.flush(1, /* rows= */ 2000);
    fixture.flush(2, /* rows= */ 100);

    assertThat(fixture.idsInView(SHARD_0)).containsExactly(2L);
    fixture.dataNode.finish(fixture.dataNode.builds.getFirst());
    fixture.threads.pump();
    assertThat(fixture.idsInView(SHARD_0)).containsExactly(1L, 2L);
    assertThat(indexPaths(1)).hasSize(1);
  }

  @Test
  void loadsUnindexedSegmentsUnderMemoryPressure() {
    fixture.createIndex(1, VECTOR_FIELD, "HNSW");
    fixture.load();
    fixture.dataNode.autoComplete = false;
    SegmentMeta.Location location = new SegmentMeta.Location(COLLECTION_ID, PARTITION_1, SHARD_0);
    for (long id = 1; id <= 3; id++) {
      SegmentStats small = DataCoordFixture.stats(id, /* rows= */ 2000);
      fixture.flush(
          id,
          location,
          new SegmentStats(
              /* rows= */ 2000,
              /* sizeBytes= */ 400L << 20,
              small.minTs(),
              small.maxTs(),
              /* schemaVersion= */ 1,
              List.of()));
    }
    fixture.threads.advance(Duration.ofSeconds(1));

    assertThat(fixture.idsInView(SHARD_0)).isEmpty();

    fixture.delegator.shortOfMemory = true;
    fixture.threads.advance(Duration.ofSeconds(2));
    assertThat(fixture.idsInView(SHARD_0)).containsExactly(1L, 2L, 3L);
  }

  /// Starts compacting the segments of a loaded shard before their indexes are built.
  private void compactFourWithoutIndexes() {
    fixture.createIndex(1, VECTOR_FIELD, "HNSW");
    fixture.load();
    fixture.dataNode.autoComplete = false;
    for (int i = 1; i <= 4; i++) {
      fixture.flush(i, /* rows= */ 1500);
    }
    fixture.checkpoint(SHARD_0, /* tick= */ 100);
    fixture.threads.advance(Duration.ofSeconds(10));
  }

  @Test
  void loadsUnindexedCompactionOutputUnderMemoryPressure() {
    compactFourWithoutIndexes();
    fixture.dataNode.finish(fixture.dataNode.compactions.getFirst());
    fixture.threads.pump();
    fixture.delegator.shortOfMemory = true;
    fixture.threads.advance(Duration.ofSeconds(10));

    assertThat(fixture.idsInView(SHARD_0)).isEqualTo(fixture.liveIds()).hasSize(1);
  }

  @Test
  void mapsNewSegmentsOfLoadedCollectionWhenMemoryIsFull() {
    fixture.load();
    fixture.queryNode.autoComplete = false;
    fixture.flush(1, /* rows= */ 100);

    fixture.queryNode.fail(
        fixture.queryNode.pendingLoads.getFirst(), ErrorCode.MEMORY_LIMIT_EXCEEDED);
    fixture.threads.advance(Duration.ofSeconds(1));

    assertThat(
            fixture.queryNode.pendingLoads.getFirst().request().modes().of(VECTOR_FIELD).isMapped())
        .isTrue();
  }

  @Test
  void segmentJoinsViewWithoutIndexWhenBuildFails() {
    fixture.createIndex(1, VECTOR_FIELD, "HNSW");
    fixture.load();
    fixture.dataNode.failure = DbException.of(ErrorCode.INDEX_NOT_SUPPORTED);

    fixture.flush(1, /* rows= */ 2000);

    assertThat(fixture.idsInView(SHARD_0)).containsExactly(1L);
    assertThat(indexPaths(1)).isEmpty();
  }

  @Test
  void segmentJoinsWithEveryDeltaLogLoaded() {
    fixture.load();
    fixture.queryNode.autoComplete = false;
    fixture.flush(1, /* rows= */ 100);
    fixture.flushDeltaLog(5, SHARD_0, /* entries= */ 3, /* minTs= */ 50, /* maxTs= */ 60);
    fixture.checkpoint(SHARD_0, /* tick= */ 70);

    fixture.queryNode.finish(fixture.queryNode.pendingLoads.getFirst());
    fixture.threads.pump();
    assertThat(fixture.idsInView(SHARD_0))
        .isEmpty(); // The load began before the delta log existed.
    fixture.queryNode.finish(fixture.queryNode.pendingLoads.getFirst());
    fixture.threads.pump();

    assertThat(fixture.idsInView(SHARD_0)).containsExactly(1L);
    assertThat(fixture.loadRequestOf(1).deltas()).hasSize(1);
    assertThat(fixture.servedView().deltaTick()).isEqualTo(new HybridTs(70));
  }

  @Test
  void laterDeltaLogsOnlyRaiseTheDeltaTick() {
    fixture.flush(1, /* rows= */ 100);
    fixture.load();
    int loads = fixture.queryNode.loadCount;

    fixture.flushDeltaLog(5, SHARD_0, /* entries= */ 3, /* minTs= */ 50, /* maxTs= */ 60);
    fixture.checkpoint(SHARD_0, /* tick= */ 70);

    assertThat(fixture.queryNode.loadCount).isEqualTo(loads);
    assertThat(fixture.servedView().deltaTick()).isEqualTo(new HybridTs(70));
  }

  @Test
  void rebuildsCorruptIndexWhileServingSegmentWithoutIt() {
    fixture.createIndex(1, VECTOR_FIELD, "HNSW");
    fixture.flush(1, /* rows= */ 2000);
    String path = fixture.liveSegments().getFirst().indexes().getFirst().path();
    fixture.objects.put(path, new byte[] {0});
    fixture.dataNode.autoComplete = false;

    fixture.load();

    assertThat(fixture.loadStatus().state()).isEqualTo(LoadState.LOADED);
    assertThat(fixture.indexStatus().indexedRows()).isZero();
    fixture.dataNode.finish(fixture.dataNode.builds.getFirst());
    fixture.threads.pump();
    SegmentMeta loaded = fixture.loadRequestOf(1).segment();
    assertThat(loaded.indexes()).hasSize(1);
    assertThat(loaded.indexes().getFirst().path()).isNotEmpty().isNotEqualTo(path);
  }

  @Test
  void rebuildsIndexThatASearchFoundCorrupt() {
    fixture.createIndex(1, VECTOR_FIELD, "HNSW");
    fixture.flush(1, /* rows= */ 2000);
    String path = fixture.liveSegments().getFirst().indexes().getFirst().path();
    fixture.load();

    fixture.queryNode.corruptIndexes.add(path);
    fixture.threads.advance(Duration.ofSeconds(30));

    assertThat(indexPaths(fixture.loadRequestOf(1).segment())).hasSize(1).doesNotContain(path, "");
  }

  @Test
  void rebuildsOnlyCorruptIndexOfSegment() {
    fixture.createIndex(1, VECTOR_FIELD, "HNSW");
    fixture.createIndex(2, VECTOR_FIELD, "HNSW");
    fixture.flush(1, /* rows= */ 2000);
    List<String> paths = indexPaths(fixture.liveSegments().getFirst());
    assertThat(paths).hasSize(2).doesNotContain("");
    fixture.objects.put(paths.get(1), new byte[] {0});
    fixture.dataNode.autoComplete = false;

    fixture.load();

    assertThat(fixture.loadStatus().state()).isEqualTo(LoadState.LOADED);
    assertThat(indexPaths(fixture.loadRequestOf(1).segment())).containsExactly(paths.get(0));
    assertThat(fixture.dataNode.builds).hasSize(1);
    assertThat(fixture.dataNode.builds.getFirst().request().index().id()).isEqualTo(new IndexId(2));
    fixture.dataNode.finish(fixture.dataNode.builds.getFirst());
    fixture.threads.pump();
    assertThat(indexPaths(fixture.loadRequestOf(1).segment()))
        .hasSize(2)
        .contains(paths.get(0))
        .doesNotContain(paths.get(1), "");
  }

  @Test
  void keepsIndexAfterTransientDataReadError() {
    fixture.createIndex(1, VECTOR_FIELD, "HNSW");
    SegmentMeta segment = fixture.flush(1, /* rows= */ 2000);
    List<String> paths = indexPaths(fixture.liveSegments().getFirst());
    fixture.objects.put(segment.path() + "/manifest", new byte[] {0});
    fixture.queryNode.autoComplete = false;
    fixture.load();
    fixture.queryNode.finish(fixture.queryNode.pendingLoads.getFirst());
    fixture.objects.put(segment.path() + "/manifest", new byte[] {1});
    fixture.queryNode.autoComplete = true;

    fixture.threads.pump();
    List.copyOf(fixture.queryNode.pendingLoads).forEach(fixture.queryNode::finish);
    fixture.threads.advance(Duration.ofMinutes(1));

    assertThat(fixture.loadStatus().state()).isEqualTo(LoadState.LOADED);
    assertThat(indexPaths(fixture.loadRequestOf(1).segment())).isEqualTo(paths);
    assertThat(indexPaths(fixture.liveSegments().getFirst())).isEqualTo(paths);
  }

  private static List<String> indexPaths(SegmentMeta segment) {
    return segment.indexes().stream().map(SegmentIndexMeta::path).toList();
  }

  @Test
  void corruptDataBlocksLoadAndIsReported() {
    SegmentMeta segment = fixture.flush(1, /* rows= */ 100);
    String key = segment.path() + "/manifest";
    fixture.objects.put(key, new byte[] {0});

    fixture.load();
    fixture.threads.advance(Duration.ofMinutes(1));

    assertThat(fixture.loadStatus().state()).isEqualTo(LoadState.LOADING);
    assertRejected(ErrorCode.COLLECTION_NOT_FULLY_LOADED, key);
    assertThatThrownBy(fixture::shards)
        .isInstanceOfSatisfying(DbException.class, e -> assertThat(e.isRetriable()).isFalse());
    fixture.objects.put(key, new byte[] {1}); // Repairs the file.
    fixture.threads.advance(Duration.ofMinutes(1));
    assertThat(fixture.loadStatus().state()).isEqualTo(LoadState.LOADED);
  }

  @Test
  void loadsAndReleasesPartitions() {
    fixture.flush(1, PARTITION_1, SHARD_0, /* rows= */ 100);
    fixture.flush(2, PARTITION_2, SHARD_0, /* rows= */ 100);
    fixture.load(PARTITION_1);
    assertThat(fixture.idsInView(SHARD_0)).containsExactly(1L);
    assertThat(fixture.loadStatus(PARTITION_2).state()).isEqualTo(LoadState.NOT_LOADED);
    assertThat(fixture.shards().loadedPartitions()).containsExactly(PARTITION_1);

    fixture.queryNode.autoComplete = false;
    fixture.load(PARTITION_1, PARTITION_2);
    assertThat(fixture.loadStatus(PARTITION_2).state()).isEqualTo(LoadState.LOADING);
    assertThat(fixture.loadStatus(PARTITION_1).state()).isEqualTo(LoadState.LOADED);
    assertThat(fixture.shards().loadedPartitions()).containsExactly(PARTITION_1);
    fixture.queryNode.finish(fixture.queryNode.pendingLoads.getFirst());
    fixture.threads.pump();
    assertThat(fixture.idsInView(SHARD_0)).containsExactly(1L, 2L);
    assertThat(fixture.shards().loadedPartitions()).containsExactly(PARTITION_1, PARTITION_2);

    fixture.load(PARTITION_2);
    assertThat(fixture.idsInView(SHARD_0)).containsExactly(2L);
    assertThat(fixture.loadedIds()).containsExactly(2L);
  }

  @Test
  void releaseStopsShardsAndFreesSegments() {
    fixture.flush(1, /* rows= */ 100);
    fixture.load();

    fixture.release();

    assertThat(fixture.delegator.shards).isEmpty();
    assertThat(fixture.queryNode.loaded).isEmpty();
    assertThat(fixture.loadStatus().state()).isEqualTo(LoadState.NOT_LOADED);
  }

  /// Load modes such as mmap change while a collection is released and apply only to new copies.
  @Test
  void reloadsSegmentsWhenNextLoadIsRecordedBeforeReleaseIsHandled() {
    fixture.flush(1, /* rows= */ 100);
    fixture.load();
    fixture.queryNode.autoComplete = false;
    LoadMeta next =
        requireNonNull(fixture.catalog.load(COLLECTION_ID)).withCreatedTs(new HybridTs(2));

    fixture.catalog.loads.put(COLLECTION_ID, next);
    fixture.queryCoord.loadDropped(COLLECTION_ID);
    fixture.queryCoord.loadChanged(next);
    fixture.threads.pump();

    assertThat(fixture.loadedIds()).isEmpty();
    assertThat(fixture.loadStatus().state()).isEqualTo(LoadState.LOADING);
    fixture.queryNode.finish(fixture.queryNode.pendingLoads.getFirst());
    fixture.threads.pump();
    assertThat(fixture.loadStatus().state()).isEqualTo(LoadState.LOADED);
    assertThat(fixture.idsInView(SHARD_0)).containsExactly(1L);
  }

  @Test
  void releaseDuringALoadAndLoadDuringARelease() {
    fixture.flush(1, /* rows= */ 100);
    fixture.queryNode.autoComplete = false;
    fixture.load();

    fixture.release();
    assertThat(fixture.loadStatus().state()).isEqualTo(LoadState.NOT_LOADED);
    fixture.load();
    assertThat(fixture.loadStatus().state()).isEqualTo(LoadState.LOADING);
    fixture.queryNode.autoComplete = true;
    fixture.queryNode.finish(fixture.queryNode.pendingLoads.getFirst());
    fixture.threads.pump();

    assertThat(fixture.loadStatus().state()).isEqualTo(LoadState.LOADED);
    assertThat(fixture.idsInView(SHARD_0)).containsExactly(1L);
    assertThat(fixture.loadedIds()).containsExactly(1L);
  }

  @Test
  void compactionOutputReplacesInputsInOneView() {
    fixture.createIndex(1, VECTOR_FIELD, "HNSW");
    for (int i = 1; i <= 4; i++) {
      fixture.flush(i, /* rows= */ 500);
    }
    fixture.checkpoint(SHARD_0, /* tick= */ 100);
    fixture.load();
    fixture.threads.advance(Duration.ofSeconds(1));
    int views = fixture.delegator.history.size();
    fixture.dataNode.autoComplete = false;
    fixture.threads.advance(Duration.ofSeconds(10));
    fixture.dataNode.finish(fixture.dataNode.compactions.getFirst());
    fixture.threads.pump();

    assertThat(fixture.idsInView(SHARD_0))
        .containsExactly(1L, 2L, 3L, 4L); // The output has no index yet.
    fixture.threads.advance(Duration.ofMinutes(5));
    assertThat(fixture.objects.list("segments/1/11/1/")).isNotEmpty();

    fixture.dataNode.finish(fixture.dataNode.builds.getFirst());
    fixture.threads.pump();
    long output = fixture.liveIds().getFirst();
    assertThat(fixture.idsInView(SHARD_0)).containsExactly(output);
    assertThat(fixture.delegator.history).hasSize(views + 1);
    assertThat(fixture.servedView().replaced().stream().map(SegmentId::value))
        .containsExactly(1L, 2L, 3L, 4L);
    assertThat(fixture.loadedIds()).containsExactly(output);
    fixture.threads.advance(Duration.ofMinutes(5));
    assertThat(fixture.objects.list("segments/1/11/1/")).isEmpty();
  }

  @Test
  void segmentsOfOneCompactionJoinTheViewTogether() {
    fixture.clusterBy(/* rows= */ 1500);
    fixture.createIndex(1, VECTOR_FIELD, "HNSW");
    fixture.flush(1, /* rows= */ 2000);
    fixture.flush(2, /* rows= */ 2000);
    fixture.checkpoint(SHARD_0, /* tick= */ 100);
    fixture.load();
    fixture.threads.advance(Duration.ofSeconds(1));
    fixture.dataNode.autoComplete = false;
    fixture.await(
        fixture.dataCoord.compact(
            CONTEXT, new CompactCollection(COLLECTION_ID, CompactionOptions.CLUSTERING)));
    fixture.threads.pump();
    fixture.dataNode.finish(fixture.dataNode.compactions.getFirst());
    fixture.threads.pump();
    assertThat(fixture.liveIds()).hasSize(3);

    while (!fixture.dataNode.builds.isEmpty()) {
      assertThat(fixture.idsInView(SHARD_0)).containsExactly(1L, 2L);
      fixture.dataNode.finish(fixture.dataNode.builds.getFirst());
      fixture.threads.pump();
    }

    assertThat(fixture.idsInView(SHARD_0)).isEqualTo(fixture.liveIds());
  }

  @Test
  void dropsGrowingCopiesOfCompactedSegmentsAfterSlowIndexBuild() {
    compactFourWithoutIndexes();
    fixture.dataNode.finish(fixture.dataNode.compactions.getFirst());
    fixture.threads.advance(Duration.ofMinutes(10));
    assertThat(fixture.idsInView(SHARD_0)).isEmpty();

    while (!fixture.dataNode.builds.isEmpty()) {
      fixture.dataNode.finish(fixture.dataNode.builds.getFirst());
      fixture.threads.pump();
    }

    assertThat(fixture.idsInView(SHARD_0)).isEqualTo(fixture.liveIds()).hasSize(1);
    assertThat(fixture.servedView().replaced().stream().map(SegmentId::value))
        .containsExactly(1L, 2L, 3L, 4L);
  }

  @Test
  void compactionOutputWaitsForServiceTimeToPassItsDeletes() {
    fixture.flush(1, /* rows= */ 2000);
    fixture.load();
    fixture.delegator.serviceTime = new HybridTs(99);
    fixture.flushDeltaLog(1, SHARD_0, /* entries= */ 1500, /* minTs= */ 50, /* maxTs= */ 90);
    fixture.checkpoint(SHARD_0, /* tick= */ 100);
    fixture.flushDeltaLog(2, SHARD_0, /* entries= */ 1, /* minTs= */ 91, /* maxTs= */ 92);
    fixture.dataNode.compactedRows = 500;
    fixture.threads.advance(Duration.ofSeconds(20));
    assertThat(fixture.liveSegments().getFirst().stats().rows()).isEqualTo(500);
    assertThat(fixture.idsInView(SHARD_0)).containsExactly(1L);

    fixture.delegator.serviceTime = new HybridTs(100);
    fixture.threads.advance(Duration.ofSeconds(1));

    assertThat(fixture.idsInView(SHARD_0)).isEqualTo(fixture.liveIds());
  }

  @Test
  void fullyDeletedSegmentLeavesView() {
    fixture.flush(1, /* rows= */ 2000);
    fixture.load();
    fixture.flushDeltaLog(1, SHARD_0, /* entries= */ 2000, /* minTs= */ 50, /* maxTs= */ 90);
    fixture.checkpoint(SHARD_0, /* tick= */ 100);
    fixture.flushDeltaLog(2, SHARD_0, /* entries= */ 1, /* minTs= */ 91, /* maxTs= */ 92);
    fixture.dataNode.compactedRows = 0;

    fixture.threads.advance(Duration.ofMinutes(3));

    assertThat(fixture.idsInView(SHARD_0)).isEmpty();
    assertThat(fixture.queryNode.loaded).isEmpty();
    assertThat(fixture.objects.list("segments/")).isEmpty();
  }

  @Test
  void takesOverServedShardsAfterRestart() {
    fixture.flush(1, /* rows= */ 100);
    fixture.load();
    fixture.delegator.keepsOldViewOnWatch = true;
    long before = fixture.servedView().version();

    fixture.restart();

    assertThat(fixture.loadStatus().state()).isEqualTo(LoadState.LOADED);
    assertThat(fixture.servedView().version()).isGreaterThan(before);
    assertThat(fixture.idsInView(SHARD_0)).containsExactly(1L);
  }

  @Test
  void restartBetweenSwapAndViewChangeEndsWithTheOutputAlone() {
    for (int i = 1; i <= 4; i++) {
      fixture.flush(i, /* rows= */ 500);
    }
    fixture.checkpoint(SHARD_0, /* tick= */ 100);
    fixture.load();
    fixture.queryNode.autoComplete = false; // The output's load never ends.
    fixture.delegator.keepsOldViewOnWatch = true;
    fixture.threads.advance(Duration.ofSeconds(10));
    assertThat(fixture.liveSegments()).hasSize(1);
    assertThat(fixture.idsInView(SHARD_0)).containsExactly(1L, 2L, 3L, 4L);
    fixture.queryNode.pendingLoads.clear();
    fixture.queryNode.autoComplete = true;

    fixture.restart();
    fixture.threads.advance(Duration.ofMinutes(5));

    assertThat(fixture.idsInView(SHARD_0)).isEqualTo(fixture.liveIds());
    assertThat(fixture.objects.list("segments/1/11/1/")).isEmpty();
  }

  @Test
  void segmentsOfLostNodeStayInViewWhileMoving() {
    FakeQueryNode second = fixture.addQueryNode(9);
    for (int i = 1; i <= 20; i++) {
      fixture.flush(
          i,
          PARTITION_1,
          i % 2 == 0 ? SHARD_0 : SHARD_1,
          /* rows= */ 600_000); // Too large to be merged.
    }
    fixture.load();
    int kept = fixture.queryNode.loaded.size();
    assertThat(kept).isBetween(1, 19);
    assertThat(second.loaded).hasSize(20 - kept);

    fixture.queryNode.autoComplete = false;
    fixture.queryNodes.remove(new NodeId(9));
    fixture.threads.advance(Duration.ofSeconds(1));
    assertThat(fixture.idsInView(SHARD_0)).hasSize(10);
    fixture.queryNode.autoComplete = true;
    List.copyOf(fixture.queryNode.pendingLoads).forEach(fixture.queryNode::finish);
    fixture.threads.advance(Duration.ofSeconds(1));

    assertThat(fixture.queryNode.loaded).hasSize(20);
    assertThat(fixture.servedView().segments())
        .hasSize(10)
        .allMatch(s -> s.node().equals(QUERY_NODE));
  }

  @Test
  void watchesShardOnNewChannelOwner() {
    fixture.flush(1, /* rows= */ 100);
    fixture.load();
    FakeDelegator other = new FakeDelegator(_ -> {});
    fixture.delegators.add(new NodeId(8), other);

    fixture.channelOwner = new NodeId(8);
    fixture.queryCoord.ownersChanged();
    fixture.threads.pump();

    assertThat(other.shards).containsOnlyKeys(SHARD_0, SHARD_1);
    assertThat(fixture.shards().shards().getFirst().leader()).isEqualTo(new NodeId(8));
  }

  @Test
  void newChannelOwnerWaitsForNeitherBackoffNorCallsToTheOldOne() {
    fixture.delegator.failure = DbException.of(ErrorCode.NODE_NOT_AVAILABLE);
    fixture.load();
    fixture.threads.advance(Duration.ofSeconds(30));
    FakeDelegator frozen = new FakeDelegator(_ -> {});
    frozen.hangs = true;
    moveChannelsTo(8, frozen);
    FakeDelegator healthy = new FakeDelegator(_ -> {});

    moveChannelsTo(9, healthy);

    assertThat(healthy.shards).containsOnlyKeys(SHARD_0, SHARD_1);
  }

  private void moveChannelsTo(long node, FakeDelegator delegator) {
    fixture.delegators.add(new NodeId(node), delegator);
    fixture.channelOwner = new NodeId(node);
    fixture.queryCoord.ownersChanged();
    fixture.threads.pump();
  }

  @Test
  void channelReopenedOnTheSameNodeIsWatchedWithoutBackoff() {
    fixture.delegator.failure = DbException.of(ErrorCode.CHANNEL_NOT_AVAILABLE);
    fixture.load();
    fixture.threads.advance(Duration.ofSeconds(30));
    fixture.delegator.failure = null;

    fixture.queryCoord.ownersChanged();
    fixture.threads.pump();

    assertThat(fixture.delegator.shards).containsOnlyKeys(SHARD_0, SHARD_1);
  }

  /// Proxies retry a routing error until their deadline, but wait only briefly for a load.
  @Test
  void shardWithoutLeaderIsARoutingErrorOnceLoaded() {
    fixture.load();
    fixture.delegators.remove(STREAMING_NODE);
    fixture.threads.pump();

    assertRejected(ErrorCode.CHANNEL_NOT_AVAILABLE, "no StreamingNode serves its channel");
    assertThat(fixture.loadStatus().state()).isEqualTo(LoadState.LOADING);
  }

  @Test
  void routeRequestDetectsLostWatch() {
    fixture.load();
    fixture.delegator.shards.clear();
    fixture.threads.advance(Duration.ofSeconds(2));

    fixture.shards();
    fixture.threads.advance(Duration.ofSeconds(1));

    assertThat(fixture.delegator.shards).containsOnlyKeys(SHARD_0, SHARD_1);
  }

  @Test
  void retriesFailedWatch() {
    fixture.delegator.failure = DbException.of(ErrorCode.CHANNEL_NOT_AVAILABLE);
    fixture.load();
    assertThat(fixture.loadStatus().state()).isEqualTo(LoadState.LOADING);
    assertRejected(ErrorCode.COLLECTION_NOT_FULLY_LOADED, "channel not available");

    fixture.delegator.failure = null;
    fixture.threads.advance(Duration.ofSeconds(1));

    assertThat(fixture.loadStatus().state()).isEqualTo(LoadState.LOADED);
  }

  @Test
  void listsLoadedSegmentsWithTheirNode() {
    fixture.flush(1, /* rows= */ 100);
    fixture.load();

    var segments =
        fixture
            .await(
                fixture.queryCoord.loadedSegments(CONTEXT, new ListLoadedSegments(COLLECTION_ID)))
            .segments();

    assertThat(segments)
        .singleElement()
        .satisfies(segment -> {
          assertThat(segment.node()).isEqualTo(QUERY_NODE);
          assertThat(segment.rows()).isEqualTo(100);
          assertThat(segment.partitionId()).isEqualTo(PARTITION_1);
        });
  }
}
