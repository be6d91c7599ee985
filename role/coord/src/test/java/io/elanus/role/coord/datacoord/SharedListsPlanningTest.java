package io.elanus.role.coord.datacoord;

import static io.elanus.role.coord.fixture.DataCoordFixture.PARTITION_1;
import static io.elanus.role.coord.fixture.DataCoordFixture.PARTITION_2;
import static io.elanus.role.coord.fixture.DataCoordFixture.SHARD_0;
import static io.elanus.role.coord.fixture.DataCoordFixture.SHARD_1;
import static io.elanus.role.coord.fixture.DataCoordFixture.VECTOR_FIELD;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.DatabaseId;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.fixture.DataCoordFixture;
import io.elanus.role.coord.fixture.FakeDataNode;
import io.elanus.wire.meta.ClusterVersion;
import io.elanus.wire.meta.DatabaseMeta;
import io.elanus.wire.meta.SegmentIndexMeta;
import io.elanus.wire.service.DataNodeService.BuildIndex;
import io.elanus.wire.service.DataNodeService.ListsOffer;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests when the lists of a shard are trained, and which structures the files of an index get.
final class SharedListsPlanningTest {
  private static final int IN_PROGRESS = 2;
  private static final int FINISHED = 3;
  private static final Map<String, String> LITERAL = Map.of(PropertyKeys.SEARCH_RECALL, "0");

  private final DataCoordFixture fixture = new DataCoordFixture(/* shards= */ 2);
  private final FakeDataNode node = fixture.dataNode;
  private long nextId = 1_000_000_000;

  @BeforeEach
  void useVectorsThatHaveCodes() {
    fixture.setDimension(64);
    fixture.setProperties(Map.of(PropertyKeys.AUTO_COMPACTION, "false"));
  }

  private void flush(int segments, int rows) {
    for (int i = 0; i < segments; i++) {
      fixture.flush(nextId++, i % 2 == 0 ? PARTITION_1 : PARTITION_2, SHARD_0, rows);
      settle();
    }
  }

  private void settle() {
    fixture.threads.advance(Duration.ofSeconds(2));
  }

  private List<SegmentIndexMeta> files() {
    return fixture.liveSegments().stream().flatMap(segment -> segment.indexes().stream()).toList();
  }

  private List<ListsOffer> trainings() {
    return node.buildRequests.stream()
        .map(BuildIndex::lists)
        .filter(offer -> offer != null && !offer.sampled().isEmpty())
        .toList();
  }

  private List<Long> trainedRows() {
    return trainings().stream().map(offer -> offer.training().rows()).toList();
  }

  private void assertAllShareTheLatestLists() {
    assertThat(files())
        .isNotEmpty()
        .allMatch(file -> file.lists() != null && file.lists().shared())
        .extracting(file -> requireNonNull(file.lists()).training())
        .containsOnly(trainings().getLast().training());
  }

  @Test
  void listsAreTrainedWheneverTheShardHasDoubledAndSpanItsPartitions() {
    fixture.createIndex(5, VECTOR_FIELD, "AUTOINDEX");

    flush(20, /* rows= */ 40_000);

    assertThat(trainedRows()).containsExactly(80_000L, 160_000L, 320_000L, 640_000L);
    assertAllShareTheLatestLists();
    assertThat(node.buildRequests).hasSizeLessThanOrEqualTo(3 * 20);
  }

  @Test
  void rowsThatDriftCauseATrainingSooner() {
    fixture.createIndex(5, VECTOR_FIELD, "AUTOINDEX");
    flush(1, /* rows= */ 400_000);
    node.newRowWeight = 4;

    flush(3, /* rows= */ 40_000);

    assertThat(trainedRows()).containsExactly(400_000L, 520_000L);
    assertAllShareTheLatestLists();
  }

  @Test
  void indexOfExistingRowsBuildsEachSegmentOnce() {
    flush(5, /* rows= */ 100_000);

    fixture.createIndex(5, VECTOR_FIELD, "AUTOINDEX");
    settle();

    assertThat(node.buildRequests).hasSize(5);
    assertThat(trainings()).singleElement().satisfies(it -> assertThat(it.sampled()).hasSize(5));
    assertAllShareTheLatestLists();
  }

  @Test
  void noBuildWaitsForATrainerThatFails() {
    flush(3, /* rows= */ 100_000);
    node.autoComplete = false;
    fixture.createIndex(5, VECTOR_FIELD, "AUTOINDEX");
    assertThat(node.builds).hasSize(1);

    node.failure = DbException.of(ErrorCode.SERVICE_INTERNAL);
    node.finish(node.builds.getFirst());
    node.failure = null;
    fixture.threads.pump();
    fixture.threads.advance(Duration.ofMillis(100));

    assertThat(node.builds).hasSize(2).allMatch(build -> build.request().lists() == null);
  }

  @Test
  void mergeGetsTheFilesOfItsInputsAndDoesNotTrain() {
    fixture.createIndex(5, VECTOR_FIELD, "AUTOINDEX");
    for (int i = 0; i < 4; i++) {
      fixture.flush(nextId++, /* rows= */ 100_000);
      settle();
    }
    List<SegmentIndexMeta> inputs = files();
    int trainings = trainings().size();

    fixture.setProperties(Map.of());
    fixture.threads.advance(Duration.ofMinutes(1));

    assertThat(files()).hasSize(1);
    assertThat(trainings()).hasSize(trainings);
    assertThat(requireNonNull(node.buildRequests.getLast().lists()).inputs()).isEqualTo(inputs);
    assertAllShareTheLatestLists();
  }

  @Test
  void mergeOfMostRowsTrainsEarlyIfTheShardHasGrown() {
    fixture.createIndex(5, VECTOR_FIELD, "AUTOINDEX");
    for (int i = 0; i < 6; i++) {
      fixture.flush(nextId++, /* rows= */ 70_000);
      settle();
    }
    assertThat(trainedRows()).endsWith(280_000L);

    fixture.setProperties(Map.of());
    fixture.threads.advance(Duration.ofMinutes(1));

    assertThat(trainedRows()).endsWith(280_000L, 420_000L);
    assertAllShareTheLatestLists();
  }

  @ParameterizedTest
  @CsvSource({"3, 20000", "200, 2000", "16, 12000"})
  void smallShardsAndManySmallSegmentsShareNothing(int segments, int rows) {
    flush(segments, rows);
    fixture.flush(nextId++, PARTITION_1, SHARD_1, /* rows= */ 60_000);

    fixture.createIndex(5, VECTOR_FIELD, "AUTOINDEX");
    settle();

    assertThat(node.buildRequests).hasSize(segments + 1).allMatch(build -> build.lists() == null);
  }

  @Test
  void smallSegmentBesideSharingOnesKeepsItsOwnLists() {
    fixture.createIndex(5, VECTOR_FIELD, "AUTOINDEX");
    flush(1, /* rows= */ 100_000);
    flush(1, /* rows= */ 12_000);
    assertThat(node.buildRequests).map(build -> build.lists() != null).containsExactly(true, false);
  }

  @Test
  void rowsThatAreUnfitForSharingAreTriedAgainOnlyOnceTheyHaveDoubled() {
    node.declinesTrainings = true;
    fixture.createIndex(5, VECTOR_FIELD, "AUTOINDEX");

    flush(5, /* rows= */ 100_000);

    assertThat(trainedRows()).containsExactly(100_000L, 200_000L, 400_000L);
    assertThat(node.buildRequests).hasSizeLessThanOrEqualTo(5 + 2);
  }

  @Test
  void listsThatCannotBeReadAreRetriedWithABackoff() {
    fixture.createIndex(5, VECTOR_FIELD, "AUTOINDEX");
    flush(1, /* rows= */ 400_000);
    node.losesOffers = true;

    flush(1, /* rows= */ 40_000);
    fixture.threads.advance(Duration.ofMinutes(1));

    assertThat(fixture.indexStatus().state()).isEqualTo(FINISHED);
    assertThat(node.buildRequests).hasSizeBetween(3, 12);
    node.losesOffers = false;
    fixture.threads.advance(Duration.ofHours(1));
    assertAllShareTheLatestLists();
  }

  @Test
  void restartResumesTheRebuildsAfterATraining() {
    fixture.createIndex(5, VECTOR_FIELD, "AUTOINDEX");
    flush(3, /* rows= */ 100_000);
    node.autoComplete = false;
    flush(1, /* rows= */ 100_000);
    while (trainedRows().getLast() < 400_000 || node.builds.size() > 1) {
      node.finish(node.builds.getFirst());
      settle();
    }
    node.finish(node.builds.getFirst());
    settle();
    int trainings = trainings().size();

    node.autoComplete = true;
    fixture.restart();
    fixture.threads.advance(Duration.ofMinutes(1));

    assertThat(trainings()).hasSize(trainings);
    assertAllShareTheLatestLists();
  }

  @Test
  void nothingNewIsWrittenUntilTheClusterVersionIsRaised() {
    fixture.clusterVersion = ClusterVersion.SHARED_LISTS - 1;
    fixture.createIndex(5, VECTOR_FIELD, "HNSW");
    flush(3, /* rows= */ 100_000);
    assertThat(node.buildRequests).hasSize(3).noneMatch(it -> it.codesOnly() || it.lists() != null);

    fixture.clusterVersion = ClusterVersion.SHARED_LISTS;
    fixture.dataCoord.onVersionRaised();
    settle();

    assertThat(node.buildRequests).hasSize(6);
    assertThat(files()).allMatch(SegmentIndexMeta::codesOnly);
    assertAllShareTheLatestLists();
  }

  @Test
  void namedStructureExistsOnlyWhileTheTargetIsZero() {
    fixture.createIndex(5, VECTOR_FIELD, "HNSW");
    flush(2, /* rows= */ 5000);
    assertThat(files()).allMatch(SegmentIndexMeta::codesOnly);

    node.autoComplete = false;
    fixture.setProperties(LITERAL);
    settle();
    assertThat(fixture.indexStatus().state()).isEqualTo(IN_PROGRESS);
    assertThat(fixture.indexStatus().pendingRows()).isEqualTo(10_000);
    List.copyOf(node.builds).forEach(node::finish);
    settle();
    assertThat(fixture.indexStatus().state()).isEqualTo(FINISHED);
    assertThat(files()).hasSize(2).noneMatch(SegmentIndexMeta::codesOnly);

    fixture.setProperties(Map.of());
    settle();
    assertThat(fixture.indexStatus().state()).isEqualTo(FINISHED);
    node.autoComplete = true;
    node.finish(node.builds.getFirst());
    settle();
    assertThat(files()).allMatch(SegmentIndexMeta::codesOnly);
  }

  @Test
  void buildThatIsOvertakenByATargetOfZeroIsRepeated() {
    node.autoComplete = false;
    fixture.createIndex(5, VECTOR_FIELD, "IVF_FLAT");
    flush(1, /* rows= */ 5000);

    fixture.setProperties(LITERAL);
    settle();
    node.autoComplete = true;
    node.finish(node.builds.getFirst());
    settle();

    assertThat(files()).singleElement().matches(file -> !file.codesOnly());
  }

  @Test
  void targetOfTheDatabaseCountsUnlessTheCollectionHasOne() {
    fixture.createIndex(5, VECTOR_FIELD, "HNSW");
    flush(1, /* rows= */ 100_000);

    DatabaseMeta database = new DatabaseMeta(new DatabaseId(1), "default", LITERAL, HybridTs.ZERO);
    fixture.catalog.databases.put(database.name(), database);
    fixture.dataCoord.databaseAltered(database);
    settle();
    assertThat(files()).noneMatch(SegmentIndexMeta::codesOnly);
    assertThat(files()).map(SegmentIndexMeta::lists).allMatch(Objects::isNull);

    fixture.setProperties(Map.of(PropertyKeys.SEARCH_RECALL, "0.9"));
    settle();
    assertThat(files()).allMatch(SegmentIndexMeta::codesOnly);
  }

  @Test
  void vectorsOfFewDimensionsKeepTheirStructure() {
    fixture.setDimension(31);
    fixture.createIndex(5, VECTOR_FIELD, "IVF_RABITQ");

    flush(2, /* rows= */ 100_000);

    assertThat(node.buildRequests).hasSize(2).noneMatch(it -> it.codesOnly() || it.lists() != null);
  }
}
