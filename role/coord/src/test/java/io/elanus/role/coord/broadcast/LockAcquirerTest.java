package io.elanus.role.coord.broadcast;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.BroadcastId;
import io.elanus.base.time.Deadline;
import io.elanus.role.coord.broadcast.BroadcasterDeps.ClusterRole;
import io.elanus.role.coord.context.Invariants;
import io.elanus.testkit.TestThreads;
import io.elanus.wire.message.ResourceKey;
import io.elanus.wire.service.CallContext;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/// Tests deadlines, the role check and shutdown of the Lock phase.
class LockAcquirerTest {
  private static final List<ResourceKey> KEYS = List.of(ResourceKey.exclusiveCluster());

  private final TestThreads threads = new TestThreads();
  private ClusterRole role = ClusterRole.PRIMARY;
  private final LockAcquirer locks =
      new LockAcquirer(
          threads,
          threads.loop("test", 16),
          () -> role,
          new BroadcasterMetrics(new SimpleMeterRegistry()),
          new Invariants());

  private CompletableFuture<ResourceLockTable.Request> acquire(String owner, int timeoutSeconds) {
    Deadline deadline = Deadline.after(threads.clock(), Duration.ofSeconds(timeoutSeconds));
    return locks.acquire(new CallContext(deadline, owner), KEYS, ClusterRole.PRIMARY);
  }

  @Test
  void deadlineAppliesOnlyWhileWaiting() {
    ResourceLockTable.Request holder = acquire("holder", /* timeoutSeconds= */ 1).resultNow();
    var expired = acquire("expired", /* timeoutSeconds= */ 1);
    var next = acquire("next", /* timeoutSeconds= */ 5);

    threads.advance(Duration.ofSeconds(2));
    assertThat(expired.exceptionNow()).extracting("code").isEqualTo(ErrorCode.DEADLINE_EXCEEDED);
    assertThat(locks.waits()).extracting(LockWaitView::request).containsExactly("next");

    holder.release();
    threads.advance(Duration.ofSeconds(10));
    assertThat(next.resultNow().holdsAll()).isTrue();
  }

  @Test
  void checksRoleWhenLocksAreGranted() {
    ResourceLockTable.Request holder = acquire("holder", /* timeoutSeconds= */ 1).resultNow();
    var waiter = acquire("waiter", /* timeoutSeconds= */ 1);

    role = ClusterRole.SECONDARY;
    holder.release();

    assertThat(waiter.exceptionNow()).hasMessageContaining("not primary");
    assertThat(locks.heldLocks()).isEmpty();
  }

  @Test
  void stopFailsWaitingAndLaterRequests() {
    locks.reacquire(new BroadcastId(1), KEYS);
    var waiter = acquire("waiter", /* timeoutSeconds= */ 1);

    locks.stop();

    assertThat(
            List.of(waiter.exceptionNow(), acquire("late", /* timeoutSeconds= */ 1).exceptionNow()))
        .extracting("code")
        .containsOnly(ErrorCode.SERVICE_UNAVAILABLE);
  }
}
