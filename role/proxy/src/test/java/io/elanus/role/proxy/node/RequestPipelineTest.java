package io.elanus.role.proxy.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.ErrorReason;
import io.elanus.base.schema.ConsistencyLevel;
import io.elanus.role.proxy.api.Consistency;
import io.elanus.role.proxy.api.QueryRequest;
import io.elanus.role.proxy.api.ReadTarget;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DdlRequest;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/// Tests the order of the pipeline's stages and the labels that it reports.
class RequestPipelineTest {
  private static final CallContext CONTEXT = CallContext.background("test");

  private final FakeCluster cluster = new FakeCluster(FakeCluster.collection(/* shards= */ 1));

  private double count(String operation, String status) {
    return cluster
        .metrics
        .counter("milvus_proxy_req_count", "function_name", operation, "status", status)
        .count();
  }

  @Test
  void countsRetriedReadOnce() {
    // Reports a stale snapshot once, which makes the proxy repeat the read.
    cluster.readFailures.add(
        DbException.of(ErrorCode.INCONSISTENT_REQUERY).withReason(ErrorReason.SNAPSHOT_EXPIRED));
    QueryRequest request =
        new QueryRequest(
            new ReadTarget("default", "c", List.of(), "id > 0", Map.of(), List.of()),
            Map.of(),
            new Consistency(
                /* useDefault= */ false, ConsistencyLevel.STRONG, /* guaranteeTimestamp= */ 0));

    cluster.threads.await(cluster.proxy().query(CONTEXT, request));

    assertThat(count("Query", "total")).isEqualTo(1);
    assertThat(count("Query", "success")).isEqualTo(1);
  }

  @Test
  void reportsValidationErrorThroughFutureAndCountsItAsRejected() {
    // The empty collection name is invalid.
    var response = cluster.proxy().ddl(CONTEXT, new DdlRequest.Release("default", "", List.of()));

    assertThatThrownBy(response::join).hasCauseInstanceOf(DbException.class);
    assertThat(count("ReleaseCollection", "rejected")).isEqualTo(1);
  }

  @Test
  void rejectsWritesWhileTheCoordinatorHasNoRoomForSegments() {
    var proxy = cluster.proxy();
    DdlRequest write =
        new DdlRequest.Import("default", "c", "", List.of(List.of("a.json")), Map.of());
    cluster.writeDenial = "too many segments";

    assertThatThrownBy(proxy.ddl(CONTEXT, write)::join).hasMessageContaining("too many segments");

    cluster.writeDenial = null; // No invalidation announces the end of a denial.
    cluster.threads.await(proxy.ddl(CONTEXT, write));
    assertThat(cluster.ddls).containsExactly(write);
  }
}
