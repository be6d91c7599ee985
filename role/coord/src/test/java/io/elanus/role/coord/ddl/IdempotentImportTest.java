package io.elanus.role.coord.ddl;

import static io.elanus.role.coord.fixture.CoordinatorFixture.DB;
import static io.elanus.role.coord.fixture.CoordinatorFixture.drop;
import static io.elanus.role.coord.fixture.CoordinatorFixture.index;
import static io.elanus.role.coord.fixture.CoordinatorFixture.newCollection;
import static io.elanus.role.coord.fixture.CoordinatorFixture.rename;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Settings;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.time.Deadline;
import io.elanus.role.coord.Coordinator;
import io.elanus.role.coord.fixture.CoordinatorFixture;
import io.elanus.role.coord.fixture.CoordinatorFixture.Instance;
import io.elanus.role.coord.imports.ImportConfig;
import io.elanus.role.coord.load.LoadConfig;
import io.elanus.role.coord.segment.DataCoordConfig;
import io.elanus.wire.meta.ImportPhase;
import io.elanus.wire.meta.ImportStatus;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService.DdlResponse;
import io.elanus.wire.service.CatalogService.FindImports;
import io.elanus.wire.service.DdlRequest;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/// Tests that the idempotency keys of imports are scoped to the collection id (rules B-23, B-24).
///
/// Each call of [CoordinatorFixture#start] starts a new coordinator on the same stores, as after a
/// crash.
final class IdempotentImportTest {
  private final CoordinatorFixture fixture = new CoordinatorFixture();

  private static DdlResponse ddl(Instance instance, String key, DdlRequest request) {
    return instance.threads.await(
        instance.coordinator.catalog().ddl(new CallContext(Deadline.NONE, "test", key), request),
        Duration.ofSeconds(10));
  }

  private static DdlRequest importOf(String collection, String file) {
    return new DdlRequest.Import(DB, collection, "", List.of(List.of(file)), Map.of());
  }

  private static List<ImportStatus> jobs(Instance instance) {
    return instance
        .threads
        .await(
            instance
                .coordinator
                .catalog()
                .imports(
                    CoordinatorFixture.CONTEXT,
                    new FindImports(/* jobId= */ 0, /* collectionId= */ null)))
        .imports();
  }

  @Test
  void retryReturnsOriginalJobAcrossRenameAndRestart() {
    Instance instance = fixture.start();
    instance.ddl(newCollection("a"));
    long job = ddl(instance, "k", importOf("a", "import/1.json")).jobId();
    assertThat(job).isPositive();
    assertThat(ddl(instance, "k", importOf("a", "import/1.json")).jobId()).isEqualTo(job);

    instance.ddl(rename("a", "b"));
    assertThat(ddl(instance, "k", importOf("b", "import/1.json")).jobId()).isEqualTo(job);
    assertThatThrownBy(() -> ddl(instance, "k", importOf("a", "import/1.json")))
        .extracting("code")
        .isEqualTo(ErrorCode.COLLECTION_NOT_FOUND);

    Instance next = fixture.start();
    assertThat(ddl(next, "k", importOf("b", "import/1.json")).jobId()).isEqualTo(job);
    assertThat(jobs(next)).hasSize(1);
    assertThatThrownBy(() -> ddl(next, "k", importOf("b", "import/2.json")))
        .hasMessageContaining("used for another request");
  }

  @Test
  void recreatedCollectionHasNewKeyScope() {
    Instance instance = fixture.start();
    instance.ddl(newCollection("a"));
    long job = ddl(instance, "k", importOf("a", "import/1.json")).jobId();
    instance.ddl(drop("a"));
    instance.ddl(newCollection("a"));

    assertThat(ddl(instance, "k", importOf("a", "import/1.json")).jobId()).isNotEqualTo(job);
  }

  @Test
  void checksJobLimitFirstAndReturnsFailedOriginal() {
    ImportConfig singleJob =
        ConfigBinder.bind(
            ImportConfig.class, Settings.of(Map.of("dataCoord.import.maxImportJobNum", "1")));
    fixture.options =
        new Coordinator.Options(DataCoordConfig.DEFAULT, LoadConfig.DEFAULT, singleJob);
    Instance instance = fixture.start();
    instance.ddl(newCollection("a"));
    DdlRequest shortTimeout =
        new DdlRequest.Import(
            DB, "a", "", List.of(List.of("import/1.json")), Map.of("timeout", "5s"));
    long job = ddl(instance, "k", shortTimeout).jobId();

    // There is no DataNode, so the job stays active until it times out.
    assertThatThrownBy(() -> ddl(instance, "k", shortTimeout))
        .hasMessageContaining("The number of jobs has reached the limit");
    instance.threads.advance(Duration.ofSeconds(6));
    assertThat(jobs(instance).getFirst().phase()).isEqualTo(ImportPhase.FAILED);

    assertThat(ddl(instance, "k", shortTimeout).jobId()).isEqualTo(job);
    assertThat(ddl(instance, "k2", shortTimeout).jobId()).isNotEqualTo(job);
  }

  @Test
  void deduplicatesCreateIndexAcrossRename() {
    Instance instance = fixture.start();
    instance.ddl(newCollection("a"));
    DdlResponse first = ddl(instance, "k", index("a", "vec", "i"));
    instance.ddl(rename("a", "b"));

    assertThat(ddl(instance, "k", index("b", "vec", "i"))).isEqualTo(first);
  }
}
