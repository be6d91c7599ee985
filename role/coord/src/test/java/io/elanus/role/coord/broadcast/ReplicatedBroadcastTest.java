package io.elanus.role.coord.broadcast;

import static io.elanus.role.coord.broadcast.BroadcastWorld.CONTEXT;
import static io.elanus.role.coord.broadcast.BroadcastWorld.message;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.role.coord.context.CoordConfig;
import io.elanus.wire.message.KeyShape;
import io.elanus.wire.message.WalMessage;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Broadcasts of a primary cluster on a secondary one, and what becomes of them when that is
/// promoted by force.
class ReplicatedBroadcastTest {
  private final BroadcastWorld world = new BroadcastWorld();
  private final Source source = new Source(world);

  /// A coordinator of a secondary cluster.
  private BroadcastWorld.Life secondary() {
    BroadcastWorld.Life life = world.new Life().recovered();
    CompletableFuture<BroadcastResult> copies =
        life.broadcaster
            .withResourceKeys(CONTEXT, KeyShape.CLUSTER.of("", ""))
            .thenCompose(handle -> handle.broadcast(Source.alter(Source.COPIES, false)));
    life.threads.pump();
    source.acknowledgeAll(life);
    life.threads.await(copies);
    life.applied.clear();
    return life;
  }

  private CompletableFuture<BroadcastResult> promote(BroadcastWorld.Life life) {
    return life.broadcaster
        .withSecondaryClusterResourceKey(CONTEXT)
        .thenCompose(handle -> handle.broadcast(Source.alter(Source.ALONE, true)));
  }

  private static BroadcastMessage keyed(String name, String key) {
    return message(name, false).under(IdempotencyKey.inCluster(key));
  }

  @Test
  void callbackWaitsForEveryCopyInWhateverOrderTheyCome() {
    BroadcastWorld.Life life = secondary();
    List<WalMessage> copies = source.broadcast(5, "a", message("7", false));

    source.deliver(life, copies.get(2), copies.get(2), copies.get(0));
    life.threads.pump();
    assertThat(life.applied).isEmpty();

    source.deliver(life, copies.get(1));
    life.threads.pump();
    assertThat(life.applied).containsExactly("7");

    source.deliver(life, copies.toArray(WalMessage[]::new));
    life.threads.pump();
    assertThat(life.applied).containsExactly("7");
  }

  @Test
  void conflictingCallbacksKeepTheOrderOfTheControlChannel() {
    BroadcastWorld.Life life = secondary();
    List<WalMessage> first = source.broadcast(5, "a", message("1", false));
    List<WalMessage> second = source.broadcast(6, "a", message("2", false));
    List<WalMessage> other = source.broadcast(7, "b", message("3", false));

    source.deliver(life, first.get(0), first.get(1));
    source.deliver(life, second.toArray(WalMessage[]::new));
    source.deliver(life, other.toArray(WalMessage[]::new));
    life.threads.pump();
    assertThat(life.applied).containsExactly("3");

    source.deliver(life, first.get(2));
    life.threads.pump();
    assertThat(life.applied).containsExactly("3", "1", "2");
  }

  /// Replicated tasks hold no locks, so only the callback scheduler orders them. Both their ids and
  /// the order in which they become complete contradict the control channel.
  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void callbacksFollowControlChannelTicksNotIdsOrCompletion(boolean restart) {
    BroadcastWorld.Life before = secondary();
    List<WalMessage> first = source.broadcast(9, "a", message("1", false));
    List<WalMessage> second = source.broadcast(5, "a", message("2", false));
    source.deliver(before, second.get(1), second.get(2), first.get(0), second.get(0));
    BroadcastWorld.Life life = restart ? world.new Life().recovered() : before;
    life.threads.pump();
    assertThat(life.applied).isEmpty();

    source.deliver(life, first.get(1), first.get(2));
    life.threads.pump();

    assertThat(life.applied).containsExactly("1", "2");
  }

  @Test
  void failingCallbackBlocksOnlyConflictingTasksWithoutLocks() {
    BroadcastWorld.Life life = secondary();
    life.failing = "1";
    source.deliver(life, source.broadcast(5, "a", message("1", false)).toArray(WalMessage[]::new));
    source.deliver(life, source.broadcast(6, "a", message("2", false)).toArray(WalMessage[]::new));
    source.deliver(life, source.broadcast(7, "b", message("3", false)).toArray(WalMessage[]::new));
    life.threads.advance(Duration.ofSeconds(1));
    assertThat(life.applied).containsExactly("3");

    life.failing = "";
    life.threads.advance(Duration.ofSeconds(20));

    assertThat(life.applied).containsExactly("3", "1", "2");
  }

  @Test
  void copiesThatCameBeforeARestartCount() {
    BroadcastWorld.Life first = secondary();
    List<WalMessage> early = source.broadcast(5, "a", message("1", false));
    List<WalMessage> late = source.broadcast(6, "a", message("2", false));
    source.deliver(first, early.get(0), early.get(2));
    source.deliver(first, late.toArray(WalMessage[]::new));

    BroadcastWorld.Life second = world.new Life().recovered();
    second.threads.pump();
    assertThat(second.applied).isEmpty();
    source.deliver(second, early.get(1));
    second.threads.pump();

    assertThat(second.applied).containsExactly("1", "2");
  }

  @Test
  void copyThatIsReadAgainLongAfterIsNoNewBroadcast() {
    world.config = new CoordConfig.Broadcasts(4, Duration.ofMinutes(5), 2, Duration.ofHours(1));
    BroadcastWorld.Life first = secondary();
    List<WalMessage> old = source.broadcast(5, "a", message("1", false));
    source.deliver(first, old.toArray(WalMessage[]::new));
    for (int i = 0; i < 20; i++) {
      source.deliver(
          first, source.broadcast(6 + i, "a", message("2", false)).toArray(WalMessage[]::new));
    }
    source.acknowledge(first, old.get(0));
    first.threads.pump();

    BroadcastWorld.Life second = world.new Life().recovered();
    old.forEach(copy -> source.acknowledge(second, copy));
    second.threads.pump();

    assertThat(first.applied).hasSize(21).startsWith("1");
    assertThat(second.applied).isEmpty();
    second.threads.advance(Duration.ofMinutes(70));
    assertThat(world.tasks()).isEmpty();
  }

  @Test
  void deposedCoordinatorTakesNoAcknowledgement() {
    BroadcastWorld.Life old = secondary();
    List<WalMessage> copies = source.broadcast(5, "a", message("1", false));
    source.deliver(old, copies.toArray(WalMessage[]::new));
    old.threads.pump();
    world.new Life().recovered();

    CompletableFuture<?> answer = source.acknowledged(old, copies.get(0));
    old.threads.pump();

    assertThatThrownBy(answer::join)
        .cause()
        .isInstanceOfSatisfying(
            DbException.class, e -> assertThat(e.code()).isEqualTo(ErrorCode.SERVICE_UNAVAILABLE));
  }

  @Test
  void promotionCompletesWhatCameInPart() {
    BroadcastWorld.Life life = secondary();
    List<WalMessage> whole = source.broadcast(5, "a", message("1", false));
    List<WalMessage> part = source.broadcast(6, "a", message("2", false));
    List<WalMessage> withoutControl = source.broadcast(7, "b", message("3", false));
    List<WalMessage> absent = source.broadcast(8, "c", message("4", false));
    source.deliver(life, whole.toArray(WalMessage[]::new));
    source.deliver(life, part.get(0), withoutControl.get(2));

    CompletableFuture<BroadcastResult> promoted = promote(life);
    life.threads.pump();
    assertThat(promoted).isNotDone();
    assertThat(life.applied).containsExactly("1");
    source.acknowledgeAll(life);
    life.threads.await(promoted);

    assertThat(life.applied).containsExactlyInAnyOrder("1", "2", "3", "replication");
    assertThat(life.applied.getLast()).isEqualTo("replication");
    for (WalMessage copy : List.of(part.get(1), part.get(2), withoutControl.get(0))) {
      assertThat(world.wal.on(copy.vchannel()))
          .filteredOn(read -> read.body().equals(copy.body()))
          .singleElement()
          .matches(read -> read.header().replicate() == null);
    }
    assertThatThrownBy(() -> source.append(absent.get(0))).hasMessageContaining("wrong cluster");
    life.threads.await(life.send("a", "9"));
  }

  @Test
  void promotionDropsAChangeOfTheReplicationThatCameInPart() {
    BroadcastWorld.Life life = secondary();
    List<WalMessage> change = source.broadcast(5, "", Source.alter(Source.COPIES, false));
    List<WalMessage> behind = source.broadcast(6, "a", message("1", false));
    source.deliver(life, change.get(0));
    source.deliver(life, behind.get(0), behind.get(1));

    CompletableFuture<BroadcastResult> promoted = promote(life);
    life.threads.pump();
    source.acknowledgeAll(life);
    life.threads.await(promoted);

    assertThat(life.applied).containsExactly("1", "replication");
    assertThat(world.wal.on(change.get(1).vchannel()))
        .filteredOn(read -> requireNonNull(read.header().broadcast()).id().value() == 5)
        .isEmpty();
    life.threads.await(life.send("a", "9"));
  }

  @Test
  void keysOfThePrimaryAreHonouredByThePromoted() {
    BroadcastWorld.Life first = secondary();
    List<WalMessage> whole = source.broadcast(5, "a", keyed("1", "whole"));
    source.deliver(first, whole.toArray(WalMessage[]::new));
    source.deliver(first, source.broadcast(6, "b", keyed("2", "part")).get(0));
    first.threads.pump();

    BroadcastWorld.Life second = world.new Life().recovered();
    CompletableFuture<BroadcastResult> promoted = promote(second);
    second.threads.pump();
    source.acknowledgeAll(second);
    second.threads.await(promoted);
    BroadcastWorld.Life third = world.new Life().recovered();
    BroadcastResult retried = third.threads.await(third.send("a", keyed("8", "whole")));
    BroadcastResult completed = third.threads.await(third.send("a", keyed("9", "part")));

    assertThat(retried.id().value()).isEqualTo(5);
    assertThat(retried.copies()).hasSize(3).allMatch(copy -> copy.position().value() > 0);
    assertThat(retried.duplicated()).isEqualTo(message("1", false).body());
    assertThat(completed.id().value()).isEqualTo(6);
    assertThat(third.applied).isEmpty();
  }

  @Test
  void crashAtAnyStepOfAPromotionLeavesWhatARetryFinishes() {
    int steps = 0;
    while (!new ReplicatedBroadcastTest().crashesAfter(steps)) {
      steps++;
    }
    assertThat(steps).isGreaterThan(20);
  }

  private boolean crashesAfter(int steps) {
    BroadcastWorld.Life first = secondary();
    source.deliver(first, source.broadcast(5, "", Source.alter(Source.COPIES, false)).get(1));
    source.deliver(first, source.broadcast(6, "a", message("1", false)).get(0));
    source.deliver(first, source.broadcast(7, "b", message("2", false)).get(2));
    promote(first);
    boolean acknowledged = false;
    boolean finished = false;
    for (int i = 0; i < steps; i++) {
      boolean idle = !first.threads.step();
      finished = idle && acknowledged;
      if (idle && !acknowledged) {
        acknowledged = true;
        world.wal.log().forEach(copy -> source.acknowledged(first, copy));
      }
    }

    BroadcastWorld.Life second = world.new Life().recovered();
    CompletableFuture<BroadcastResult> retried = promote(second);
    second.threads.pump();
    source.acknowledgeAll(second);
    second.threads.advance(Duration.ofSeconds(1));

    assertThat(retried).as("retry after a crash at step %d", steps).isDone();
    assertThat(second.role).isEqualTo(BroadcasterDeps.ClusterRole.PRIMARY);
    assertThat(world.keys("effect/")).containsExactly("effect/1", "effect/2");
    assertThat(world.tasks()).hasOnlyElementsOfType(TaskCodec.Tombstone.class);
    second.threads.await(second.send("a", "9"));
    return finished;
  }
}
