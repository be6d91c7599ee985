package io.elanus.role.coord.datacoord;

import static io.elanus.role.coord.fixture.DataCoordFixture.COLLECTION_ID;
import static io.elanus.role.coord.fixture.DataCoordFixture.SHARD_0;
import static io.elanus.role.coord.fixture.DataCoordFixture.VECTOR_FIELD;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.FieldSchema;
import io.elanus.role.coord.fixture.DataCoordFixture;
import io.elanus.role.coord.fixture.FakeDataNode;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.service.DataCoordService.IndexStatus;
import io.elanus.wire.service.QueryCoordService.LoadStatus;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class IndexRebuildTest {
  private static final int ROWS = 2000;

  private final DataCoordFixture fixture = new DataCoordFixture(1);
  private final FakeDataNode dataNode = fixture.dataNode;

  /// Loads two segments whose indexes have no version, and restarts the coordinator. Builds then
  /// wait for the test.
  private void upgrade(String indexType, int dim) {
    upgrade(indexType, dim, ROWS);
  }

  private void upgrade(String indexType, int dim, int rowsOfFirst) {
    fixture.createIndex(7, VECTOR_FIELD, indexType);
    fixture.flush(1, rowsOfFirst);
    fixture.flush(2, ROWS);
    fixture.load();
    // The fixture's dimension has version 0, so changing it acts like a new build of the server.
    CollectionMeta old = fixture.collection();
    List<FieldSchema> fields =
        old.schema().fields().stream()
            .map(f -> f.type().isVector() ? f.withTypeParams(Map.of("dim", "" + dim)) : f)
            .toList();
    fixture.catalog.collections.put(
        COLLECTION_ID,
        new CollectionMeta(
            old.owner(),
            new CollectionSchema("c", "", /* dynamicFieldEnabled= */ false, 1, fields),
            old.vchannels(),
            old.partitions(),
            old.options(),
            old.updateTs(),
            old.updateTs()));
    dataNode.autoComplete = false;
    fixture.restart();
  }

  private List<Long> building() {
    return dataNode.builds.stream().map(build -> build.request().segment().id().value()).toList();
  }

  private void finishFirstBuild() {
    dataNode.finish(dataNode.builds.getFirst());
    fixture.threads.pump();
  }

  private String loadedPath(long segment) {
    return fixture.loadRequestOf(segment).segment().indexes().getFirst().path();
  }

  @Test
  void replacesRetiredFilesOneAtATimeWhileTheyServe() {
    upgrade("AUTOINDEX", 32);
    String retired = loadedPath(1);
    IndexStatus finished = fixture.indexStatus();
    LoadStatus loaded = fixture.loadStatus();
    assertThat(finished.indexedRows()).isEqualTo(2 * ROWS);
    assertThat(building()).containsExactly(1L);
    String rebuilt = dataNode.builds.getFirst().request().path();

    finishFirstBuild();

    assertThat(building()).containsExactly(2L);
    assertThat(loadedPath(1)).isEqualTo(rebuilt);
    assertThat(fixture.idsInView(SHARD_0)).containsExactly(1L, 2L);
    assertThat(fixture.indexStatus()).isEqualTo(finished);
    assertThat(fixture.loadStatus()).isEqualTo(loaded);
    assertThat(fixture.objects.size(retired)).isPresent();
    fixture.threads.advance(fixture.config.gc().dropTolerance());
    assertThat(fixture.objects.size(retired)).isEmpty();
    assertThat(fixture.objects.size(rebuilt)).isPresent();
  }

  @Test
  void resumesAfterRestartAndRebuildsEachFileOnce() {
    upgrade("AUTOINDEX", 32);
    finishFirstBuild();
    dataNode.builds.clear();

    fixture.restart();
    assertThat(building()).containsExactly(2L);
    finishFirstBuild();
    fixture.restart();

    assertThat(building()).isEmpty();
  }

  @Test
  void missingIndexesTakePrecedence() {
    upgrade("AUTOINDEX", 32);
    fixture.flush(3, ROWS);
    fixture.flush(4, ROWS);
    assertThat(building()).as("a rebuild takes no slot").containsExactly(1L, 3L, 4L);

    finishFirstBuild();
    finishFirstBuild();
    assertThat(building()).containsExactly(4L);
    finishFirstBuild();
    assertThat(building()).containsExactly(2L);
  }

  @Test
  void failedRebuildKeepsTheFileAndIsRetried() {
    upgrade("AUTOINDEX", 32);
    String retired = loadedPath(1);
    IndexStatus finished = fixture.indexStatus();
    dataNode.failure = DbException.of(ErrorCode.SERVICE_UNAVAILABLE);
    dataNode.autoComplete = true;
    finishFirstBuild();
    fixture.threads.advance(Duration.ofMinutes(2));
    assertThat(fixture.indexStatus()).isEqualTo(finished);
    assertThat(loadedPath(1)).isEqualTo(retired);

    dataNode.failure = null;
    fixture.threads.advance(Duration.ofMinutes(2));

    assertThat(loadedPath(1)).isNotEqualTo(retired);
  }

  /// Version 1 is current for the small segment, which gets no parents, but not for the large one.
  @Test
  void discardsARetiredFileFromAnOlderDataNodeAndRetries() {
    upgrade("AUTOINDEX", 32, /* rowsOfFirst= */ 70_000);
    String large = loadedPath(1);
    String small = loadedPath(2);
    dataNode.maxIndexVersion = 1;
    dataNode.autoComplete = true;
    finishFirstBuild();
    fixture.threads.advance(Duration.ofMinutes(2));
    String rebuiltSmall = loadedPath(2);
    assertThat(loadedPath(1)).isEqualTo(large);
    assertThat(rebuiltSmall).isNotEqualTo(small);

    dataNode.maxIndexVersion = Integer.MAX_VALUE;
    fixture.threads.advance(Duration.ofMinutes(2));
    assertThat(loadedPath(1)).isNotEqualTo(large);

    dataNode.autoComplete = false;
    fixture.restart();
    assertThat(building()).isEmpty();
    assertThat(loadedPath(2)).isEqualTo(rebuiltSmall);
  }

  @Test
  void rebuildsGraphsThatLackCodes() {
    upgrade("HNSW", 32);

    assertThat(building()).hasSize(1);
  }

  @ParameterizedTest
  @CsvSource({"AUTOINDEX,31", "HNSW,31"})
  void leavesOtherIndexesAlone(String indexType, int dim) {
    upgrade(indexType, dim);

    assertThat(building()).isEmpty();
  }
}
