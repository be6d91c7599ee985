package io.elanus.wire.meta;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.base.time.HybridTs;
import io.elanus.wire.meta.ReplicateConfig.Cluster;
import io.elanus.wire.meta.ReplicateConfig.Connection;
import io.elanus.wire.meta.ReplicateConfig.Link;
import io.elanus.wire.meta.ReplicationState.Change;
import io.elanus.wire.meta.ReplicationState.Restore;
import io.elanus.wire.meta.ReplicationState.Target;
import java.util.List;
import org.junit.jupiter.api.Test;

/// Tests how topology changes determine a cluster's role, epoch and links. Clusters are single
/// letters, and `star("abc")` is the topology in which `a` replicates to `b` and `c`.
class ReplicationStateTest {
  /// The position that follows each change in the log.
  private static final List<MessageId> NEXT = List.of(new MessageId(9));

  private static Cluster cluster(String id) {
    return new Cluster(
        id, new Connection("http://" + id, "token-" + id), List.of(PChannel.of(id, 0)));
  }

  private static ReplicateConfig star(String letters) {
    List<String> ids = letters.chars().mapToObj(Character::toString).toList();
    return new ReplicateConfig(
        ids.stream().map(ReplicationStateTest::cluster).toList(),
        ids.stream().skip(1).map(id -> new Link(ids.getFirst(), id)).toList());
  }

  private static ReplicationState change(
      ReplicationState state, String self, String letters, long epoch) {
    return state.after(
        self,
        star(letters),
        new Change(/* forcePromote= */ false, epoch, /* copyId= */ 0, /* restore= */ null),
        NEXT);
  }

  /// Returns the state of `b` once it has finished the initial copy 5 from `a`.
  private static ReplicationState secondary(String letters) {
    return ReplicationState.NONE.after(
        "b",
        star(letters),
        new Change(/* forcePromote= */ false, /* epoch= */ 5, /* copyId= */ 5, /* restore= */ null),
        NEXT);
  }

  private static Target target(String id, long linkId, List<MessageId> starts) {
    return new Target(cluster(id), linkId, starts, /* draining= */ false);
  }

  private static Target draining(String id, long linkId) {
    return new Target(cluster(id), linkId, List.of(), /* draining= */ true);
  }

  @Test
  void newLinkNeedsACopyAndExistingLinksKeepTheirIds() {
    ReplicationState state = change(change(ReplicationState.NONE, "a", "ab", 1), "a", "abc", 2);

    assertThat(state.isPrimary()).isTrue();
    assertThat(state.targets())
        .containsExactly(target("b", 1, List.of()), target("c", 2, List.of()));
  }

  @Test
  void secondaryHasAnEpochOnlyOnceItsCopyHasFinished() {
    ReplicationState copying =
        secondary("ab")
            .after(
                "b",
                star("ab"),
                new Change(
                    /* forcePromote= */ false,
                    /* epoch= */ 0,
                    /* copyId= */ 6,
                    /* restore= */ null),
                NEXT);

    assertThat(copying)
        .isEqualTo(
            new ReplicationState(
                star("ab"), "a", /* epoch= */ 0, /* copyId= */ 6, null, List.of()));
    assertThat(secondary("ab"))
        .isEqualTo(
            new ReplicationState(
                star("ab"), "a", /* epoch= */ 5, /* copyId= */ 0, null, List.of()));
  }

  @Test
  void secondaryKeepsItsEpochUntilItsSourceChanges() {
    assertThat(change(secondary("ab"), "b", "abc", 7).epoch()).isEqualTo(5);
    assertThat(change(secondary("abc"), "b", "cab", 7))
        .extracting(ReplicationState::source, ReplicationState::epoch)
        .containsExactly("c", 7L);
  }

  @Test
  void switchoverDrainsTheOldLinksAndStartsTheNewOnesAfterItsMessage() {
    ReplicationState former = change(change(ReplicationState.NONE, "a", "abc", 1), "a", "bac", 7);
    ReplicationState next = change(secondary("abc"), "b", "bac", 7);

    assertThat(former)
        .extracting(ReplicationState::source, ReplicationState::epoch)
        .containsExactly("b", 7L);
    assertThat(former.targets()).containsExactly(draining("b", 1), draining("c", 1));
    assertThat(former.hasSecondaries()).isFalse();
    assertThat(next.isPrimary()).isTrue();
    assertThat(next.targets()).containsExactly(target("a", 7, NEXT), target("c", 7, NEXT));
  }

  @Test
  void removedLinkDrainsUntilTheNextChangeAndIsNewWhenAddedAgain() {
    ReplicationState removed = change(change(ReplicationState.NONE, "a", "ab", 1), "a", "a", 2);

    assertThat(removed.targets()).containsExactly(draining("b", 1));
    assertThat(change(removed, "a", "ac", 3).targets()).containsExactly(target("c", 3, List.of()));
    assertThat(change(removed, "a", "ab", 3).targets()).containsExactly(target("b", 3, List.of()));
  }

  @Test
  void promotedClusterRemembersItsSourceUntilThatRejoins() {
    ReplicationState promoted =
        secondary("ab")
            .after(
                "b",
                star("b"),
                new Change(
                    /* forcePromote= */ true, /* epoch= */ 0, /* copyId= */ 0, /* restore= */ null),
                NEXT);
    ReplicationState relinked = change(promoted, "b", "ba", 8);

    assertThat(promoted)
        .isEqualTo(
            new ReplicationState(star("b"), null, /* epoch= */ 0, /* copyId= */ 0, "a", List.of()));
    assertThat(change(promoted, "b", "bc", 8).promotedFrom()).isEqualTo("a");
    assertThat(relinked.promotedFrom()).isNull();
    assertThat(relinked.targets()).containsExactly(target("a", 8, List.of()));
    assertThat(change(promoted, "b", "ab", 9).promotedFrom()).isNull();
  }

  @Test
  void restoreHasNoTopologyAndEndsAsAPrimary() {
    Restore restore = new Restore(new HybridTs(7), Restore.Phase.RECEIVING);
    ReplicateConfig readOnly =
        new ReplicateConfig(
            List.of(cluster("a")), List.of(new Link(ReplicationState.RESTORE_SOURCE, "a")));

    ReplicationState restoring =
        ReplicationState.NONE.after("a", readOnly, new Change(false, 0, 5, restore), NEXT);

    assertThat(restoring)
        .isEqualTo(
            new ReplicationState(ReplicateConfig.NONE, null, 0, 5, null, List.of(), restore));
    assertThat(restoring.isPrimary()).isFalse();
    assertThat(restoring.after("a", ReplicateConfig.NONE, new Change(false, 5, 5, null), NEXT))
        .isEqualTo(ReplicationState.NONE);
  }

  @Test
  void blankTokenIsKeptOnlyForTheSameUri() {
    Cluster moved =
        new Cluster("b", new Connection("http://elsewhere", ""), cluster("b").pchannels());
    Cluster renewed = new Cluster("b", new Connection("http://b", "new"), cluster("b").pchannels());

    assertThat(star("ab").withoutTokens().withTokensOf(star("ab"))).isEqualTo(star("ab"));
    for (Cluster changed : List.of(moved, renewed)) {
      assertThat(
              new ReplicateConfig(List.of(changed), List.of()).withTokensOf(star("ab")).clusters())
          .containsExactly(changed);
    }
  }
}
