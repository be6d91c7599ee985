package io.elanus.server.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.testkit.TestThreads;
import io.elanus.wire.service.QueryCoordService;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class ReplicaReadinessTest {
  private final TestThreads threads = new TestThreads();
  private CompletableFuture<?> response = underReplicated(2);
  private final ReplicaReadiness readiness =
      new ReplicaReadiness(
          SessionGuard.intercept(QueryCoordService.class, this, (_, _) -> response), threads);

  private static CompletableFuture<?> underReplicated(int shards) {
    return CompletableFuture.completedFuture(
        new QueryCoordService.UnservedShards(List.of(), /* total= */ 0, shards));
  }

  private boolean isReadyAfter(Duration time) {
    threads.advance(time);
    return readiness.problems().isEmpty();
  }

  @BeforeEach
  void start() {
    readiness.start();
    assertThat(isReadyAfter(Duration.ofSeconds(20))).isFalse();
  }

  @Test
  void waitsOnceUntilAllReplicasServe() {
    response = underReplicated(0);
    assertThat(isReadyAfter(Duration.ofSeconds(1))).isTrue();

    response = underReplicated(1);
    assertThat(isReadyAfter(Duration.ofSeconds(1))).isTrue();
  }

  @Test
  void givesUpOnAReplicaThatNeverCatchesUp() {
    assertThat(isReadyAfter(ReplicaReadiness.MAX_WAIT)).isTrue();
  }

  @Test
  void doesNotWaitForAnAbsentCoordinator() {
    response = CompletableFuture.failedFuture(DbException.of(ErrorCode.DEADLINE_EXCEEDED));

    assertThat(isReadyAfter(Duration.ofSeconds(1))).isFalse();
    assertThat(isReadyAfter(Duration.ofSeconds(2))).isTrue();
  }
}
