package io.elanus.role.proxy.read;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.ErrorReason;
import io.elanus.base.schema.ConsistencyLevel;
import io.elanus.base.time.HybridTs;
import io.elanus.role.proxy.api.Consistency;
import io.elanus.role.proxy.api.QueryRequest;
import io.elanus.role.proxy.api.ReadTarget;
import io.elanus.role.proxy.node.FakeCluster;
import io.elanus.wire.service.CallContext;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.Test;

/// Tests that iterators pin their snapshot (rule C-08).
final class IteratorSnapshotTest {
  private final FakeCluster cluster = new FakeCluster(FakeCluster.collection(/* shards= */ 1));

  /// Reads a page through a new proxy and returns its read timestamp. `snapshot` is 0 for the first
  /// page.
  private HybridTs page(long snapshot) {
    QueryRequest request =
        new QueryRequest(
            new ReadTarget("default", "c", List.of(), "id > 0", Map.of(), List.of("id")),
            Map.of("iterator", "true", "limit", "10"),
            new Consistency(/* useDefault= */ true, ConsistencyLevel.STRONG, snapshot));
    cluster.threads.await(cluster.proxy().query(CallContext.background("test"), request));
    return Objects.requireNonNull(cluster.reads.getLast().guarantee().readTs());
  }

  @Test
  void everyPagePinsTheSnapshotThroughAnyProxy() {
    HybridTs snapshot = page(0);
    assertThat(page(snapshot.value())).isEqualTo(snapshot);

    assertThat(cluster.reads).allMatch(read -> read.guarantee().iterating());
    assertThat(cluster.pinned).hasSize(2).endsWith(snapshot);
    // The first page pins one timestamp and then reads at a later one.
    assertThat(cluster.pinned.getFirst()).isLessThan(snapshot);
  }

  @Test
  void lostSnapshotIsNotRetriable() {
    cluster.readFailures.addAll(
        Collections.nCopies(
            100,
            DbException.of(ErrorCode.INCONSISTENT_REQUERY)
                .withReason(ErrorReason.SNAPSHOT_EXPIRED)));

    assertThatThrownBy(() -> page(FakeCluster.FIRST_TS))
        .hasMessageContaining("inconsistent requery")
        .isInstanceOfSatisfying(DbException.class, e -> assertThat(e.isRetriable()).isFalse());
  }
}
