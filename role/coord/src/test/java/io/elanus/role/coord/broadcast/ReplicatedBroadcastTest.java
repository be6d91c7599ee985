package io.elanus.role.coord.broadcast;

import static io.elanus.role.coord.broadcast.BroadcastFixture.CONTEXT;
import static io.elanus.role.coord.broadcast.BroadcastFixture.message;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.role.coord.context.CoordConfig;
import io.elanus.wire.message.LockPattern;
import io.elanus.wire.message.MessageHeader;
import io.elanus.wire.message.WalMessage;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests replicated broadcasts on a secondary cluster and their repair by force promotion.
///
/// `primary.broadcast(5, "a", message("7"))` returns the three copies of broadcast 5, which locks
/// collection `a`: copy 0 for the control channel and two for shards. `deliver` appends and
/// acknowledges copies. Once the callback has run, `applied` contains "7", or "replication" for a
/// topology change. See [FakePrimaryCluster].
class ReplicatedBroadcastTest {
  private final BroadcastFixture fixture = new BroadcastFixture();
  private final FakePrimaryCluster primary = new FakePrimaryCluster(fixture);

  /// Starts a coordinator and makes its cluster a secondary.
  private BroadcastFixture.Instance secondary() {
    BroadcastFixture.Instance instance = fixture.new Instance().recover();
    CompletableFuture<BroadcastResult> demoted =
        instance
            .broadcaster
            .withResourceKeys(CONTEXT, LockPattern.CLUSTER.of("", ""))
            .thenCompose(handle ->
                handle.broadcast(
                    FakePrimaryCluster.alter(
                        FakePrimaryCluster.SECONDARY, /* forcePromote= */ false)));
    instance.threads.pump();
    primary.acknowledgeAll(instance);
    instance.threads.await(demoted);
    instance.applied.clear();
    return instance;
  }

  private CompletableFuture<BroadcastResult> promote(BroadcastFixture.Instance instance) {
    return instance
        .broadcaster
        .withSecondaryClusterResourceKey(CONTEXT)
        .thenCompose(handle ->
            handle.broadcast(
                FakePrimaryCluster.alter(FakePrimaryCluster.PROMOTED, /* forcePromote= */ true)));
  }

  private static BroadcastMessage keyed(String name, String key) {
    return message(name)
        .withProperties(
            Map.of(MessageHeader.IDEMPOTENCY_KEY, IdempotencyKey.inCluster(key).encoded()));
  }

  @Test
  void callbackWaitsForAllCopiesInAnyOrder() {
    BroadcastFixture.Instance instance = secondary();
    List<WalMessage> copies = primary.broadcast(5, "a", message("7"));

    primary.deliver(instance, copies.get(2), copies.get(2), copies.get(0));
    instance.threads.pump();
    assertThat(instance.applied).isEmpty();

    primary.deliver(instance, copies.get(1));
    instance.threads.pump();
    assertThat(instance.applied).containsExactly("7");

    primary.deliver(instance, copies.toArray(WalMessage[]::new));
    instance.threads.pump();
    assertThat(instance.applied).containsExactly("7");
  }

  @Test
  void ordersConflictingReplicatedCallbacks() {
    BroadcastFixture.Instance instance = secondary();
    List<WalMessage> first = primary.broadcast(5, "a", message("1"));
    List<WalMessage> second = primary.broadcast(6, "a", message("2"));
    List<WalMessage> other = primary.broadcast(7, "b", message("3"));

    primary.deliver(instance, first.get(0), first.get(1));
    primary.deliver(instance, second.toArray(WalMessage[]::new));
    primary.deliver(instance, other.toArray(WalMessage[]::new));
    instance.threads.pump();
    assertThat(instance.applied).containsExactly("3");

    primary.deliver(instance, first.get(2));
    instance.threads.pump();
    assertThat(instance.applied).containsExactly("3", "1", "2");
  }

  /// Replicated tasks hold no locks, so only the callback scheduler orders them. Both their ids and
  /// the order in which they become complete contradict the control channel.
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void callbacksFollowControlChannelTicksNotIdsOrCompletion(boolean restart) {
    BroadcastFixture.Instance before = secondary();
    List<WalMessage> first = primary.broadcast(9, "a", message("1"));
    List<WalMessage> second = primary.broadcast(5, "a", message("2"));
    primary.deliver(before, second.get(1), second.get(2), first.get(0), second.get(0));
    BroadcastFixture.Instance instance = restart ? fixture.new Instance().recover() : before;
    instance.threads.pump();
    assertThat(instance.applied).isEmpty();

    primary.deliver(instance, first.get(1), first.get(2));
    instance.threads.pump();

    assertThat(instance.applied).containsExactly("1", "2");
  }

  @Test
  void failingCallbackBlocksOnlyConflictingTasksWithoutLocks() {
    BroadcastFixture.Instance instance = secondary();
    instance.failingCallback = "1";
    primary.deliver(instance, primary.broadcast(5, "a", message("1")).toArray(WalMessage[]::new));
    primary.deliver(instance, primary.broadcast(6, "a", message("2")).toArray(WalMessage[]::new));
    primary.deliver(instance, primary.broadcast(7, "b", message("3")).toArray(WalMessage[]::new));
    instance.threads.advance(Duration.ofSeconds(1));
    assertThat(instance.applied).containsExactly("3");

    instance.failingCallback = "";
    instance.threads.advance(Duration.ofSeconds(20));

    assertThat(instance.applied).containsExactly("3", "1", "2");
  }

  @Test
  void recoversAcksReceivedBeforeRestart() {
    BroadcastFixture.Instance first = secondary();
    List<WalMessage> early = primary.broadcast(5, "a", message("1"));
    List<WalMessage> late = primary.broadcast(6, "a", message("2"));
    primary.deliver(first, early.get(0), early.get(2));
    primary.deliver(first, late.toArray(WalMessage[]::new));

    BroadcastFixture.Instance second = fixture.new Instance().recover();
    second.threads.pump();
    assertThat(second.applied).isEmpty();
    primary.deliver(second, early.get(1));
    second.threads.pump();

    assertThat(second.applied).containsExactly("1", "2");
  }

  @Test
  void ignoresReplayedCopyOfFinishedBroadcast() {
    fixture.config =
        new CoordConfig.Broadcasts(
            /* concurrencyRatio= */ 4,
            Duration.ofMinutes(5),
            /* tombstoneMaxCount= */ 2,
            Duration.ofHours(1));
    BroadcastFixture.Instance first = secondary();
    List<WalMessage> old = primary.broadcast(5, "a", message("1"));
    primary.deliver(first, old.toArray(WalMessage[]::new));
    for (int i = 0; i < 20; i++) {
      primary.deliver(
          first, primary.broadcast(6 + i, "a", message("2")).toArray(WalMessage[]::new));
    }
    primary.acknowledge(first, old.get(0));
    first.threads.pump();

    BroadcastFixture.Instance second = fixture.new Instance().recover();
    old.forEach(copy -> primary.acknowledge(second, copy));
    second.threads.pump();

    assertThat(first.applied).hasSize(21).startsWith("1");
    assertThat(second.applied).isEmpty();
    second.threads.advance(Duration.ofMinutes(70));
    assertThat(fixture.tasks()).isEmpty();
  }

  @Test
  void ignoresReplayedCopyAfterItsTombstoneIsEvictedForMemory() {
    fixture.maxMetadataBytes = 10_000;
    BroadcastFixture.Instance first = secondary();
    for (int i = 0; i < 20; i++) {
      primary.deliver(
          first, primary.broadcast(5 + i, "a", message("1")).toArray(WalMessage[]::new));
    }
    primary.acknowledgeAll(first);
    first.threads.pump();
    assertThat(first.applied).hasSize(20);
    assertThat(fixture.tasks()).hasSizeLessThan(10);

    BroadcastFixture.Instance second = fixture.new Instance().recover();
    primary.acknowledgeAll(second);
    primary.deliver(second, primary.broadcast(99, "a", message("2")).toArray(WalMessage[]::new));
    second.threads.pump();

    assertThat(second.applied).containsExactly("2");
  }

  @Test
  void deposedCoordinatorRejectsAck() {
    BroadcastFixture.Instance old = secondary();
    List<WalMessage> copies = primary.broadcast(5, "a", message("1"));
    primary.deliver(old, copies.toArray(WalMessage[]::new));
    old.threads.pump();
    fixture.new Instance().recover();

    CompletableFuture<?> response = primary.acknowledgeAsync(old, copies.get(0));
    old.threads.pump();

    assertThatThrownBy(response::join)
        .cause()
        .isInstanceOfSatisfying(
            DbException.class, e -> assertThat(e.code()).isEqualTo(ErrorCode.SERVICE_UNAVAILABLE));
  }

  @Test
  void promotionCompletesPartialBroadcasts() {
    BroadcastFixture.Instance instance = secondary();
    List<WalMessage> complete = primary.broadcast(5, "a", message("1"));
    List<WalMessage> partial = primary.broadcast(6, "a", message("2"));
    List<WalMessage> withoutControl = primary.broadcast(7, "b", message("3"));
    List<WalMessage> absent = primary.broadcast(8, "c", message("4"));
    primary.deliver(instance, complete.toArray(WalMessage[]::new));
    primary.deliver(instance, partial.get(0), withoutControl.get(2));

    CompletableFuture<BroadcastResult> promoted = promote(instance);
    instance.threads.pump();
    assertThat(promoted).isNotDone();
    assertThat(instance.applied).containsExactly("1");
    primary.acknowledgeAll(instance);
    instance.threads.await(promoted);

    assertThat(instance.applied).containsExactlyInAnyOrder("1", "2", "3", "replication");
    assertThat(instance.applied.getLast()).isEqualTo("replication");
    for (WalMessage copy : List.of(partial.get(1), partial.get(2), withoutControl.get(0))) {
      assertThat(fixture.wal.messagesOn(copy.vchannel()))
          .filteredOn(read -> read.body().equals(copy.body()))
          .singleElement()
          .matches(read -> read.header().replicate() == null);
    }
    assertThatThrownBy(() -> primary.append(absent.get(0))).hasMessageContaining("wrong cluster");
    instance.threads.await(instance.send("a", "9"));
  }

  @Test
  void promotionIgnoresPartialReplicateConfigChange() {
    BroadcastFixture.Instance instance = secondary();
    List<WalMessage> change =
        primary.broadcast(
            5,
            "",
            FakePrimaryCluster.alter(FakePrimaryCluster.SECONDARY, /* forcePromote= */ false));
    List<WalMessage> behind = primary.broadcast(6, "a", message("1"));
    primary.deliver(instance, change.get(0));
    primary.deliver(instance, behind.get(0), behind.get(1));

    CompletableFuture<BroadcastResult> promoted = promote(instance);
    instance.threads.pump();
    primary.acknowledgeAll(instance);
    instance.threads.await(promoted);

    assertThat(instance.applied).containsExactly("1", "replication");
    assertThat(fixture.wal.messagesOn(change.get(1).vchannel()))
        .filteredOn(read -> requireNonNull(read.header().broadcast()).id().value() == 5)
        .isEmpty();
    instance.threads.await(instance.send("a", "9"));
  }

  @Test
  void promotedClusterHonorsPrimaryIdempotencyKeys() {
    BroadcastFixture.Instance first = secondary();
    List<WalMessage> complete = primary.broadcast(5, "a", keyed("1", "whole"));
    primary.deliver(first, complete.toArray(WalMessage[]::new));
    primary.deliver(first, primary.broadcast(6, "b", keyed("2", "part")).get(0));
    first.threads.pump();

    BroadcastFixture.Instance second = fixture.new Instance().recover();
    CompletableFuture<BroadcastResult> promoted = promote(second);
    second.threads.pump();
    primary.acknowledgeAll(second);
    second.threads.await(promoted);
    BroadcastFixture.Instance third = fixture.new Instance().recover();
    BroadcastResult retried = third.threads.await(third.send("a", keyed("8", "whole")));
    BroadcastResult completed = third.threads.await(third.send("a", keyed("9", "part")));

    assertThat(retried.id().value()).isEqualTo(5);
    assertThat(retried.copies()).hasSize(3).allMatch(copy -> copy.position().value() > 0);
    assertThat(retried.duplicated()).isEqualTo(message("1").body());
    assertThat(completed.id().value()).isEqualTo(6);
    assertThat(third.applied).isEmpty();
  }

  @Test
  void promotionCompletesAfterCrashAtAnyStep() {
    int steps = 0;
    while (!new ReplicatedBroadcastTest().crashDuringPromotion(steps)) {
      steps++;
    }
    assertThat(steps).isGreaterThan(20);
  }

  /// Crashes a promotion after `steps` steps and checks that the next coordinator completes it.
  /// Returns whether it had finished before the crash.
  private boolean crashDuringPromotion(int steps) {
    BroadcastFixture.Instance first = secondary();
    primary.deliver(
        first,
        primary
            .broadcast(
                5,
                "",
                FakePrimaryCluster.alter(FakePrimaryCluster.SECONDARY, /* forcePromote= */ false))
            .get(1));
    primary.deliver(first, primary.broadcast(6, "a", message("1")).get(0));
    primary.deliver(first, primary.broadcast(7, "b", message("2")).get(2));
    promote(first);
    boolean acknowledged = false;
    boolean finished = false;
    for (int i = 0; i < steps; i++) {
      boolean idle = !first.threads.step();
      finished = idle && acknowledged;
      if (idle && !acknowledged) {
        acknowledged = true;
        fixture.wal.log().forEach(copy -> primary.acknowledgeAsync(first, copy));
      }
    }

    BroadcastFixture.Instance second = fixture.new Instance().recover();
    CompletableFuture<BroadcastResult> retried = promote(second);
    second.threads.pump();
    primary.acknowledgeAll(second);
    second.threads.advance(Duration.ofSeconds(1));

    assertThat(retried).as("retry after a crash at step %d", steps).isDone();
    assertThat(second.role).isEqualTo(BroadcasterDeps.ClusterRole.PRIMARY);
    assertThat(fixture.keys("effect/")).containsExactly("effect/1", "effect/2");
    assertThat(fixture.tasks()).hasOnlyElementsOfType(BroadcastTaskCodec.Tombstone.class);
    second.threads.await(second.send("a", "9"));
    return finished;
  }
}
