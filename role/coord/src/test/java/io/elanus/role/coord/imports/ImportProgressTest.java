package io.elanus.role.coord.imports;

import static io.elanus.role.coord.fixture.DataCoordFixture.COLLECTION_ID;
import static io.elanus.role.coord.fixture.DataCoordFixture.PARTITION_1;
import static io.elanus.role.coord.fixture.DataCoordFixture.SHARD_0;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.column.SegmentStats;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.time.HybridTs;
import io.elanus.wire.meta.ImportPhase;
import io.elanus.wire.meta.ImportStatus;
import io.elanus.wire.meta.SegmentMeta;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/// Tests the progress and phase that [ImportProgress] reports.
class ImportProgressTest {
  private static final ImportStatus.Target TARGET = new ImportStatus.Target(COLLECTION_ID, "c");
  private final ImportProgress progress = new ImportProgress();

  private static ImportJob job(Map<String, String> options) {
    List<List<String>> files = List.of(List.of("a.json"), List.of("b.json"));
    return ImportJob.pending(
        new ImportJob.Request(
            /* jobId= */ 1,
            TARGET,
            PARTITION_1,
            files,
            options,
            /* createdMs= */ 0,
            /* deadlineMs= */ 0),
        null,
        /* replicated= */ false);
  }

  private ImportStatus status(ImportPhase phase, Map<String, String> options) {
    return progress.status(job(options).withPhase(phase), TARGET, _ -> false);
  }

  private static SegmentMeta segment(long id, long partition, HybridTs ts) {
    return SegmentMeta.flushed(
        new SegmentId(id),
        new SegmentMeta.Location(COLLECTION_ID, new PartitionId(partition), SHARD_0),
        "segments/" + id,
        new SegmentStats(1, 1, ts, ts, /* schemaVersion= */ 1, List.of()));
  }

  @Test
  void timestampsAscendByFileAndThenWithinEachPartition() {
    HybridTs ts = new HybridTs(100);
    progress.put(ImportedFile.checked(0, 1, 1).withSegments(List.of(segment(1, 8, ts))));
    progress.put(
        ImportedFile.checked(1, 1, 1)
            .withSegments(List.of(segment(2, 7, ts), segment(3, 8, ts), segment(4, 7, ts))));

    assertThat(progress.unstamped(job(Map.of()).withTimestamp(ts)))
        .isEqualTo(Map.of(new SegmentId(1), new HybridTs(98), new SegmentId(2), new HybridTs(99)));
  }

  /// Validation spans 10% to 40%, so one of two files gives 25%. Writing spans 40% to 70%, so 10 of
  /// 100 rows give 43%.
  @Test
  void measuresValidationByFilesAndWritingByRows() {
    progress.put(ImportedFile.checked(/* index= */ 0, /* sizeBytes= */ 900, /* rows= */ 90));
    assertThat(status(ImportPhase.PRE_IMPORTING, Map.of()).progress()).isEqualTo(25);

    progress.put(
        ImportedFile.checked(/* index= */ 1, /* sizeBytes= */ 100, /* rows= */ 10)
            .withSegments(List.of()));
    assertThat(status(ImportPhase.IMPORTING, Map.of()).progress()).isEqualTo(43);
  }

  @Test
  void reportsManualJobAsCommittingWhileIndexesAreBuilt() {
    ImportStatus status = status(ImportPhase.INDEX_BUILDING, Map.of("auto_commit", "false"));

    assertThat(status.phase()).isEqualTo(ImportPhase.COMMITTING);
    assertThat(status.progress()).isEqualTo(99);
  }
}
