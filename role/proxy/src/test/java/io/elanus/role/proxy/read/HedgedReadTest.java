package io.elanus.role.proxy.read;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.HybridTs;
import io.elanus.base.work.WorkCounts;
import io.elanus.role.proxy.cache.ReplicaSelector;
import io.elanus.role.proxy.context.RequestRetrier;
import io.elanus.testkit.TestThreads;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.ReadRequest;
import io.elanus.wire.service.ReadResponse;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/// Tests the choice among two replicas (rule R-15), whose responses the test controls.
class HedgedReadTest {
  private static final VChannel SHARD = new VChannel("by-dev-rootcoord-dml_0_7v0");
  private static final ReadRequest REQUEST =
      new ReadRequest.Count(
          new ReadRequest.Scope(SHARD, new CollectionId(7), List.of(), /* ignoreGrowing= */ false),
          new ReadRequest.Guarantee(HybridTs.ZERO, /* readTs= */ null),
          "");

  private final TestThreads threads = new TestThreads();
  private final ReplicaSelector selector =
      new ReplicaSelector(/* count= */ 2, threads.clock().nanoTime());
  private final List<Supplier<CompletableFuture<ReadResponse>>> replicas =
      new ArrayList<>(List.of(responding(1000, 0), responding(1000, 0)));
  private final List<Integer> sentTo = new ArrayList<>();
  private final List<CallContext> contexts = new ArrayList<>();

  private static Supplier<CompletableFuture<ReadResponse>> responding(long serviceUs, int queued) {
    ReadResponse.Wait wait = new ReadResponse.Wait(SHARD, HybridTs.ZERO, /* us= */ 0);
    return () ->
        CompletableFuture.completedFuture(
            new ReadResponse.Counted(
                /* rows= */ 1,
                new ReadResponse.Cost(HybridTs.ZERO, serviceUs, wait, queued, WorkCounts.NONE)));
  }

  private static Supplier<CompletableFuture<ReadResponse>> failing(ErrorCode code) {
    return () -> CompletableFuture.failedFuture(DbException.of(code));
  }

  private CompletableFuture<ReadResponse> read() {
    HedgedRead.Sender sender =
        (context, request) -> {
          sentTo.add(request.scope().replica());
          contexts.add(context);
          return replicas.get(request.scope().replica()).get();
        };
    return new HedgedRead(
            CallContext.background("test"),
            REQUEST,
            selector,
            sender,
            new RequestRetrier(threads, Runnable::run))
        .start();
  }

  /// Completes ten reads without any time passing, and returns how many calls the second replica
  /// received.
  private int callsToSecondReplica() {
    sentTo.clear();
    for (int i = 0; i < 10; i++) {
      assertThat(read()).isCompleted();
    }
    return Collections.frequency(sentTo, 1);
  }

  @Test
  void similarReplicasTakeTurns() {
    replicas.set(1, responding(1200, 0));

    assertThat(callsToSecondReplica()).isEqualTo(5);
  }

  @Test
  void slowReplicaIsOnlyProbed() {
    replicas.set(1, responding(5000, 0));

    assertThat(callsToSecondReplica()).isEqualTo(1);
    assertThat(callsToSecondReplica()).isZero();
    threads.advance(Duration.ofSeconds(1));
    assertThat(callsToSecondReplica()).isEqualTo(1);
  }

  @Test
  void replicaWithALongQueueIsOnlyProbed() {
    replicas.set(1, responding(1000, 8));

    assertThat(callsToSecondReplica()).isEqualTo(1);
  }

  @Test
  void failedReplicaIsAvoidedUntilAProbeSucceeds() {
    replicas.set(1, failing(ErrorCode.NODE_NOT_AVAILABLE));
    assertThat(callsToSecondReplica()).isEqualTo(1);

    replicas.set(1, responding(1000, 0));
    assertThat(callsToSecondReplica()).isZero();
    threads.advance(Duration.ofSeconds(1));
    assertThat(callsToSecondReplica()).isEqualTo(5);
  }

  @Test
  void replicaWithCorruptDataIsBypassed() {
    replicas.set(1, failing(ErrorCode.DATA_INTEGRITY));

    assertThat(read().state()).isEqualTo(Future.State.SUCCESS);
    assertThat(sentTo).containsExactly(1, 0);
  }

  @Test
  void frozenReplicaIsOvertakenCancelledAndAvoided() {
    replicas.set(1, CompletableFuture::new);

    CompletableFuture<ReadResponse> read = read();
    assertThat(read).isNotDone();
    threads.advance(Duration.ofMillis(200));

    assertThat(read).isCompleted();
    assertThat(sentTo).containsExactly(1, 0);
    assertThat(contexts.getFirst().cancellation().isCancelled()).isTrue();
    assertThat(callsToSecondReplica()).isZero();
  }

  @Test
  void slowReadSurvivesAFailedHedge() {
    CompletableFuture<ReadResponse> slow = new CompletableFuture<>();
    replicas.set(0, failing(ErrorCode.CHANNEL_NOT_AVAILABLE));
    replicas.set(1, () -> slow);

    CompletableFuture<ReadResponse> read = read();
    threads.advance(Duration.ofSeconds(5));
    slow.complete(responding(1000, 0).get().join());

    assertThat(read).isCompleted();
    assertThat(sentTo).startsWith(1, 0).containsOnlyOnce(1);
  }

  @Test
  void replicaThatWasMissingIsTriedAgainWhileTheOtherIsFrozen() {
    replicas.set(1, failing(ErrorCode.NODE_NOT_FOUND));
    replicas.set(0, CompletableFuture::new);

    CompletableFuture<ReadResponse> read = read();
    replicas.set(1, responding(1000, 0));
    threads.advance(Duration.ofSeconds(1));

    assertThat(read).isCompleted();
    assertThat(sentTo).containsExactly(1, 0, 1);
  }

  @Test
  void slowReadSurvivesAHedgeThatIsRejectedAsOverload() {
    CompletableFuture<ReadResponse> slow = new CompletableFuture<>();
    replicas.set(0, failing(ErrorCode.TOO_MANY_REQUESTS));
    replicas.set(1, () -> slow);

    CompletableFuture<ReadResponse> read = read();
    threads.advance(Duration.ofSeconds(5));

    assertThat(sentTo).containsExactly(1, 0);
    assertThat(contexts.getFirst().cancellation().isCancelled()).isFalse();
    slow.complete(responding(1000, 0).get().join());
    assertThat(read).isCompleted();
  }

  @Test
  void overloadIsNotRepeated() {
    replicas.replaceAll(_ -> failing(ErrorCode.TOO_MANY_REQUESTS));

    assertThat(read()).isCompletedExceptionally();
    assertThat(sentTo).hasSize(1);
  }

  @Test
  void invalidRequestDoesNotWaitForAFrozenReplica() {
    replicas.set(0, failing(ErrorCode.PARAMETER_INVALID));
    replicas.set(1, CompletableFuture::new);

    CompletableFuture<ReadResponse> read = read();
    threads.advance(Duration.ofMillis(200));

    assertThat(read).isCompletedExceptionally();
  }

  @Test
  void failsOnceEachReplicaHasFailed() {
    replicas.replaceAll(_ -> failing(ErrorCode.CHANNEL_NOT_AVAILABLE));

    assertThat(read().exceptionNow()).hasMessage("channel not available");
    assertThat(sentTo).containsExactlyInAnyOrder(0, 1);
  }

  @Test
  void invalidRequestIsNotRepeated() {
    replicas.replaceAll(_ -> failing(ErrorCode.PARAMETER_INVALID));

    assertThat(read()).isCompletedExceptionally();
    assertThat(sentTo).hasSize(1);
  }

  @ParameterizedTest
  @EnumSource(
      names = {
        "IO_FAILED",
        "IO_KEY_NOT_FOUND",
        "DISK_LIMIT_EXCEEDED",
        "MEMORY_LIMIT_EXCEEDED",
        "RATE_LIMIT",
        "SERVICE_UNAVAILABLE",
        "UNEXPECTED"
      })
  void replicaWithAFaultyNodeIsBypassedAndAvoided(ErrorCode error) {
    replicas.set(1, failing(error));

    assertThat(callsToSecondReplica()).isOne();
  }

  @Test
  void replicaWithoutNodesDoesNotHideTheErrorOfAnother() {
    replicas.set(0, failing(ErrorCode.CHANNEL_NOT_AVAILABLE));
    replicas.set(1, failing(ErrorCode.IO_FAILED));

    assertThat(read().exceptionNow()).hasMessage("IO failed");
    assertThat(sentTo).containsExactly(1, 0);
  }
}
