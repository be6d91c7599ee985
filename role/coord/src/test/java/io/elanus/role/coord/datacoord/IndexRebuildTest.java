package io.elanus.role.coord.datacoord;

import static io.elanus.role.coord.fixture.DataCoordFixture.SHARD_0;
import static io.elanus.role.coord.fixture.DataCoordFixture.VECTOR_FIELD;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.role.coord.fixture.DataCoordFixture;
import io.elanus.role.coord.fixture.FakeDataNode;
import io.elanus.wire.service.DataCoordService.IndexStatus;
import io.elanus.wire.service.QueryCoordService.LoadStatus;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

class IndexRebuildTest {
  private static final int ROWS = 2000;

  private final DataCoordFixture fixture = new DataCoordFixture(1);
  private final FakeDataNode dataNode = fixture.dataNode;

  /// Loads two segments whose indexes have a retired version, and restarts the coordinator. Builds
  /// then wait for the test.
  private void upgrade() {
    dataNode.maxIndexVersion = 0;
    fixture.createIndex(7, VECTOR_FIELD, "AUTOINDEX");
    fixture.flush(1, ROWS);
    fixture.flush(2, ROWS);
    fixture.load();
    dataNode.maxIndexVersion = Integer.MAX_VALUE;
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
    upgrade();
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
    upgrade();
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
    upgrade();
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
    upgrade();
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

  @Test
  void discardsARetiredFileFromAnOlderDataNodeAndRetries() {
    upgrade();
    String retired = loadedPath(1);
    dataNode.maxIndexVersion = 0;
    dataNode.autoComplete = true;
    finishFirstBuild();
    fixture.threads.advance(Duration.ofMinutes(2));
    assertThat(loadedPath(1)).isEqualTo(retired);

    dataNode.maxIndexVersion = Integer.MAX_VALUE;
    fixture.threads.advance(Duration.ofMinutes(10));
    assertThat(loadedPath(1)).isNotEqualTo(retired);

    dataNode.autoComplete = false;
    fixture.restart();
    assertThat(building()).isEmpty();
  }
}
