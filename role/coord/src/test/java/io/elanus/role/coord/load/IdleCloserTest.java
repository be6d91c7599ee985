package io.elanus.role.coord.load;

import static io.elanus.role.coord.fixture.DataCoordFixture.COLLECTION_ID;
import static io.elanus.role.coord.fixture.DataCoordFixture.CONTEXT;
import static io.elanus.role.coord.fixture.DataCoordFixture.PARTITION_1;
import static io.elanus.role.coord.fixture.DataCoordFixture.PARTITION_2;
import static io.elanus.role.coord.fixture.DataCoordFixture.SHARD_0;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Settings;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.role.coord.fixture.DataCoordFixture;
import io.elanus.role.coord.fixture.FakeQueryNode;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.service.QueryCoordService.FindShards;
import io.elanus.wire.service.QueryCoordService.FindUnservedShards;
import io.elanus.wire.service.QueryCoordService.ListLoadedSegments;
import io.elanus.wire.service.QueryCoordService.LoadState;
import io.elanus.wire.service.QueryCoordService.LoadedSegment;
import io.elanus.wire.service.QueryCoordService.ShardList;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// Tests the closing and reopening of idle collections.
class IdleCloserTest {
  private static final Duration TIMEOUT = Duration.ofSeconds(5);

  private final DataCoordFixture fixture = new DataCoordFixture(/* shards= */ 2);

  @BeforeEach
  void load() {
    fixture.loadConfig =
        ConfigBinder.bind(
            LoadConfig.class,
            Settings.of(
                Map.of(
                    "elanus.idle.timeout", "5s",
                    "elanus.idle.maxCollectionMb", "1",
                    "elanus.idle.maxOpenedAtStart", "0")));
    fixture.restart();
    fixture.flush(1, /* rows= */ 100);
    fixture.load(PARTITION_1);
  }

  private void idle() {
    fixture.delegator.idleMs = TIMEOUT.toMillis();
    fixture.threads.advance(TIMEOUT.plusSeconds(2));
  }

  private void assertClosed() {
    assertThat(fixture.delegator.shards).isEmpty();
    assertThat(fixture.loadedIds()).isEmpty();
  }

  /// Requests the routes as a proxy does, without letting time pass.
  private CompletableFuture<ShardList> route() {
    CompletableFuture<ShardList> routes =
        fixture.queryCoord.shards(CONTEXT, new FindShards(COLLECTION_ID));
    fixture.threads.pump();
    return routes;
  }

  private int unserved() {
    return fixture
        .await(fixture.queryCoord.unservedShards(CONTEXT, new FindUnservedShards(10)))
        .total();
  }

  @Test
  void collectionInUseStaysOpen() {
    fixture.delegator.idleMs = TIMEOUT.toMillis() - 1000;
    fixture.threads.advance(TIMEOUT.multipliedBy(3));

    assertThat(fixture.delegator.shards).hasSize(2);
  }

  @Test
  void partialLoadStaysOpenInACluster() {
    fixture.delegators.isRemote = true;
    fixture.delegators.add(DataCoordFixture.QUERY_NODE, fixture.delegator);
    idle();

    assertThat(fixture.delegator.shards).hasSize(2);
  }

  @Test
  void closedCollectionLooksLoadedAndPollingLeavesItClosed() {
    idle();

    assertThat(fixture.loadStatus().state()).isEqualTo(LoadState.LOADED);
    assertThat(fixture.loadStatus().closed()).isTrue();
    assertThat(fixture.loadStatus(PARTITION_2).state()).isEqualTo(LoadState.NOT_LOADED);
    assertThat(fixture.shards().replicas().getFirst().shards()).hasSize(2);
    assertThat(
            fixture
                .await(
                    fixture.queryCoord.loadedSegments(
                        CONTEXT, new ListLoadedSegments(COLLECTION_ID)))
                .segments())
        .extracting(LoadedSegment::rows)
        .containsExactly(100L);
    assertThat(unserved()).isZero();
    assertThat(fixture.metrics.get("elanus_querycoord_closed_collections").gauge().value()).isOne();
    assertClosed();
  }

  @Test
  void routeRequestReopensWithSegmentsFlushedMeanwhile() {
    idle();
    fixture.flush(2, /* rows= */ 100);
    fixture.flush(3, PARTITION_2, SHARD_0, /* rows= */ 100);
    assertClosed();

    CompletableFuture<ShardList> routes = route();

    assertThat(routes.resultNow().loadedPartitions()).containsExactly(PARTITION_1);
    assertThat(fixture.idsInView(SHARD_0)).containsExactly(1L, 2L);
    idle();
    assertClosed();
  }

  @Test
  void stalledReopeningIsRetriableAndEventuallyReported() {
    idle();
    fixture.queryNode.autoComplete = false;

    CompletableFuture<ShardList> routes = route();
    assertThat(fixture.loadStatus().state()).isEqualTo(LoadState.LOADED);
    assertThat(unserved()).isZero();

    fixture.threads.advance(Duration.ofSeconds(1));
    assertThat(routes.exceptionNow())
        .isInstanceOfSatisfying(DbException.class, e -> assertThat(e.isRetriable()).isTrue());
    fixture.threads.advance(Duration.ofSeconds(10));
    assertThat(fixture.loadStatus().state()).isEqualTo(LoadState.LOADING);
    assertThat(unserved()).isOne();
  }

  @Test
  void reopeningWithoutTheStoreReportsTheCauseAndRecovers() {
    idle();
    fixture.queryNode.autoComplete = false;
    CompletableFuture<ShardList> routes = route();
    fixture.queryNode.fail(
        List.copyOf(fixture.queryNode.pendingLoads).getFirst(), ErrorCode.IO_FAILED);
    fixture.threads.advance(Duration.ofSeconds(1));

    assertThat(routes.exceptionNow())
        .isInstanceOfSatisfying(
            DbException.class,
            e -> {
              assertThat(e.code()).isEqualTo(ErrorCode.COLLECTION_NOT_FULLY_LOADED);
              assertThat(e.isRetriable()).isTrue();
            });

    fixture.queryNode.autoComplete = true;
    fixture.queryNode.fail(
        List.copyOf(fixture.queryNode.pendingLoads).getFirst(), ErrorCode.IO_FAILED);
    fixture.threads.advance(Duration.ofSeconds(3));
    assertThat(route().resultNow().shards()).hasSize(2);
  }

  @Test
  void reopeningFallsBackToMappingIfMemoryIsTaken() {
    idle();
    fixture.queryNode.autoComplete = false;
    CompletableFuture<ShardList> routes = route();
    var rejected = List.copyOf(fixture.queryNode.pendingLoads).getFirst();

    fixture.queryNode.autoComplete = true;
    fixture.queryNode.fail(rejected, ErrorCode.MEMORY_LIMIT_EXCEEDED);

    fixture.threads.advance(Duration.ofMillis(500));
    assertThat(routes.resultNow().shards()).hasSize(2);
    assertThat(fixture.loadRequestOf(1).modes()).isNotEqualTo(rejected.request().modes());
  }

  @Test
  void releaseEndsReopening() {
    idle();
    fixture.queryNode.autoComplete = false;
    CompletableFuture<ShardList> routes = route();

    fixture.release();

    assertThat(routes.exceptionNow())
        .isInstanceOfSatisfying(
            DbException.class,
            e -> assertThat(e.code()).isEqualTo(ErrorCode.COLLECTION_NOT_LOADED));
  }

  @Test
  void newCoordinatorKeepsOpenWhatIsServedAndOpensNothingElse() {
    fixture.restart();
    fixture.threads.advance(Duration.ofSeconds(2));
    assertThat(fixture.idsInView(SHARD_0)).containsExactly(1L);
    idle();

    fixture.restart();
    fixture.threads.advance(Duration.ofSeconds(2));

    assertThat(fixture.loadStatus().state()).isEqualTo(LoadState.LOADED);
    assertClosed();
    assertThat(route().resultNow().shards()).hasSize(2);
  }

  @Test
  void collectionThatGrowsTooLargeReopensAndStaysOpen() {
    idle();

    fixture.flush(2, /* rows= */ 600_000);
    idle();

    assertThat(fixture.idsInView(SHARD_0)).containsExactly(1L, 2L);
  }

  @Test
  void zeroTimeoutNeverCloses() {
    fixture.loadConfig =
        ConfigBinder.bind(
            LoadConfig.class,
            Settings.of(Map.of("elanus.idle.timeout", "0", "elanus.idle.maxOpenedAtStart", "0")));
    fixture.restart();
    idle();

    assertThat(fixture.idsInView(SHARD_0)).containsExactly(1L);
  }

  @Test
  void propertyKeepsCollectionOpen() {
    idle();
    CollectionMeta before = fixture.collection();
    CollectionMeta after =
        before.withOptions(
            new CollectionMeta.Options(
                before.options().consistency(), Map.of(PropertyKeys.IDLE_CLOSE, "false")));

    fixture.catalog.collections.put(COLLECTION_ID, after);
    fixture.queryCoord.collectionAltered(after);
    idle();

    assertThat(fixture.idsInView(SHARD_0)).containsExactly(1L);
  }

  @Test
  void reopensOnAnotherNodeIfOneFails() {
    idle();
    FakeQueryNode other = fixture.addQueryNode(7);
    fixture.queryNode.loadError = ErrorCode.IO_FAILED;
    fixture.threads.advance(Duration.ofSeconds(1));

    assertThat(route()).isCompleted();
    assertThat(other.loaded).hasSize(1);
  }
}
