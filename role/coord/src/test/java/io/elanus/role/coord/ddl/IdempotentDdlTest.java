package io.elanus.role.coord.ddl;

import static io.elanus.role.coord.fixture.CoordinatorFixture.DB;
import static io.elanus.role.coord.fixture.CoordinatorFixture.alias;
import static io.elanus.role.coord.fixture.CoordinatorFixture.drop;
import static io.elanus.role.coord.fixture.CoordinatorFixture.index;
import static io.elanus.role.coord.fixture.CoordinatorFixture.newCollection;
import static io.elanus.role.coord.fixture.CoordinatorFixture.rename;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.error.ErrorCode;
import io.elanus.base.time.Deadline;
import io.elanus.role.coord.fixture.CoordinatorFixture;
import io.elanus.role.coord.fixture.CoordinatorFixture.Instance;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService.DdlResponse;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.service.ProxyCacheService.InvalidateCache;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/// Tests that DDL with an idempotency key runs once, even after renames and drops (rule B-41).
///
/// `ddl(instance, "k", request)` sends the idempotency key `k`; `instance.ddl(request)` sends none.
///
/// Each call of [CoordinatorFixture#start] starts a new coordinator on the same stores, as after a
/// crash.
final class IdempotentDdlTest {
  private final CoordinatorFixture fixture = new CoordinatorFixture();

  private static CompletableFuture<DdlResponse> send(
      Instance instance, String key, DdlRequest request) {
    return instance.coordinator.catalog().ddl(new CallContext(Deadline.NONE, "test", key), request);
  }

  private static DdlResponse ddl(Instance instance, String key, DdlRequest request) {
    return instance.threads.await(send(instance, key, request), Duration.ofSeconds(10));
  }

  @Test
  void retriedRenameReturnsOriginalAcrossRestart() {
    Instance instance = fixture.start();
    instance.ddl(newCollection("a"));
    DdlResponse first = ddl(instance, "k", rename("a", "b"));

    assertThat(ddl(instance, "k", rename("a", "b"))).isEqualTo(first);
    assertThat(instance.expectFailure(rename("a", "b")))
        .hasMessageContaining("duplicated new collection");

    Instance next = fixture.start();
    assertThat(ddl(next, "k", rename("a", "b"))).isEqualTo(first);
    assertThat(next.find(DB, "b")).isNotNull();
  }

  /// The first coordinator crashes after the commit, before the proxies confirm the invalidation.
  @Test
  void retryAfterFailoverWaitsForCacheInvalidation() {
    Instance first = fixture.start();
    first.ddl(newCollection("a"));
    first.proxies.unresponsive = true;
    CompletableFuture<DdlResponse> lost = send(first, "k", rename("a", "b"));
    first.threads.pump();
    assertThat(first.find(DB, "b")).isNotNull();
    assertThat(lost).isNotDone();

    Instance next = fixture.new Instance();
    next.proxies.unresponsive = true;
    next.start();
    CompletableFuture<DdlResponse> retried = send(next, "k", rename("a", "b"));
    next.threads.advance(Duration.ofSeconds(1));
    assertThat(retried).isNotDone();

    next.proxies.unresponsive = false;
    next.threads.advance(Duration.ofSeconds(4));
    assertThat(retried).isCompleted();
    assertThat(next.proxies.invalidated).contains(InvalidateCache.EVERYTHING);
  }

  @Test
  void retriedDropKeepsRecreatedCollection() {
    Instance instance = fixture.start();
    instance.ddl(newCollection("a"));
    DdlResponse first = ddl(instance, "k", drop("a"));
    instance.ddl(newCollection("a"));

    assertThat(ddl(instance, "k", drop("a"))).isEqualTo(first);
    assertThat(instance.find(DB, "a")).isNotNull();
  }

  @Test
  void retriedCreateDoesNotResurrectCollection() {
    Instance instance = fixture.start();
    DdlResponse first = ddl(instance, "k", newCollection("a"));
    instance.ddl(drop("a"));

    assertThat(ddl(instance, "k", newCollection("a"))).isEqualTo(first);
    assertThat(instance.find(DB, "a")).isNull();
  }

  @Test
  void rejectsDifferentRequestWithSameKey() {
    Instance instance = fixture.start();
    ddl(instance, "k", newCollection("a"));

    assertThatThrownBy(() -> ddl(instance, "k", newCollection("b")))
        .hasMessageContaining("used for another request")
        .extracting("code")
        .isEqualTo(ErrorCode.PARAMETER_INVALID);
    // The locks were released, and the key is still free for a different message type.
    instance.ddl(newCollection("b"));
    ddl(instance, "k", drop("b"));
    assertThat(instance.find(DB, "b")).isNull();
  }

  @Test
  void concurrentRequestsWithSameKeyRunOnce() {
    Instance instance = fixture.start();
    CompletableFuture<DdlResponse> first = send(instance, "k", newCollection("a"));
    CompletableFuture<DdlResponse> second = send(instance, "k", newCollection("a"));

    DdlResponse response = instance.threads.await(first, Duration.ofSeconds(10));
    assertThat(instance.threads.await(second, Duration.ofSeconds(10))).isEqualTo(response);
  }

  @Test
  void noOpRequestDoesNotRecordKey() {
    Instance instance = fixture.start();
    ddl(instance, "k", drop("a"));
    instance.ddl(newCollection("a"));
    ddl(instance, "k", drop("a"));

    assertThat(instance.find(DB, "a")).isNull();
  }

  @Test
  void indexKeysAreScopedToCollection() {
    Instance instance = fixture.start();
    instance.ddl(newCollection("a"));
    instance.ddl(newCollection("b"));
    instance.ddl(alias("b", "other"));
    ddl(instance, "k", index("a", "vec", ""));
    DdlResponse ofB = ddl(instance, "k", index("b", "vec", ""));

    assertThat(instance.coordinator.catalogView().indexes(instance.collection("b").id()))
        .hasSize(1);
    assertThat(ddl(instance, "k", index("b", "vec", ""))).isEqualTo(ofB);
  }

  @Test
  void databaseKeysAreScopedToCluster() {
    Instance instance = fixture.start();
    DdlRequest create = new DdlRequest.CreateDatabase("d", Map.of("a", "1", "b", "2"));
    DdlResponse first = ddl(instance, "k", create);

    assertThat(ddl(instance, "k", create)).isEqualTo(first);
    assertThat(instance.expectFailure(create).getMessage()).contains("already exist");
  }

  @Test
  void retriedPartialReleaseKeepsReloadedPartition() {
    Instance instance = startWithLoadedPartitions();
    DdlResponse first = ddl(instance, "k", releasePartition("p"));
    assertThat(ddl(instance, "k", releasePartition("p"))).isEqualTo(first);
    instance.ddl(loadPartition("p"));
    instance.ddl(releasePartition("_default"));

    Instance next = fixture.start();
    assertThat(ddl(next, "k", releasePartition("p"))).isEqualTo(first);
    assertThat(next.coordinator.catalogView().load(next.collection("a").id())).isNotNull();
  }

  @Test
  void retriedReleaseOfLastPartitionReturnsOriginal() {
    Instance instance = startWithLoadedPartitions();
    instance.ddl(releasePartition("_default"));
    DdlResponse first = ddl(instance, "k", releasePartition("p"));
    instance.ddl(loadPartition("_default"));
    instance.ddl(loadPartition("p"));

    assertThat(ddl(instance, "k", releasePartition("p"))).isEqualTo(first);
  }

  @Test
  void releaseOfCollectionMayReuseKeyOfLoad() {
    Instance instance = startWithLoadedPartitions();
    instance.ddl(releasePartition("p"));
    ddl(instance, "k", loadPartition("p"));

    ddl(instance, "k", new DdlRequest.Release(DB, "a", List.of()));

    assertThat(instance.coordinator.catalogView().load(instance.collection("a").id())).isNull();
  }

  private Instance startWithLoadedPartitions() {
    Instance instance = fixture.start();
    instance.ddl(newCollection("a"));
    instance.ddl(new DdlRequest.CreatePartition(DB, "a", "p"));
    instance.ddl(index("a", "vec", ""));
    instance.ddl(loadPartition("_default"));
    instance.ddl(loadPartition("p"));
    return instance;
  }

  private static DdlRequest loadPartition(String partition) {
    return new DdlRequest.Load(DB, "a", List.of(partition), 1, List.of());
  }

  private static DdlRequest releasePartition(String partition) {
    return new DdlRequest.Release(DB, "a", List.of(partition));
  }
}
