package io.elanus.server.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.id.NodeId;
import io.elanus.engine.storage.meta.Compare;
import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.engine.storage.meta.embedded.MemoryMetaStore;
import io.elanus.server.cluster.Session.Member;
import io.elanus.testkit.TestThreads;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.meta.ClusterVersion;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests which processes may store a session, depending on their secrets.
final class SecretCheckTest {
  private static final Duration TTL = Duration.ofSeconds(3);
  private static final Duration LONG_ENOUGH = Duration.ofSeconds(20);

  private final TestThreads threads = new TestThreads();
  private final MetaStore meta = new MemoryMetaStore(threads.clock(), threads.timers());

  /// Applies to the processes that start next.
  private boolean mayReplace = true;

  /// A process whose address is its secret.
  private final class Peer implements SessionKeeper.Listener {
    final SecretCheck check;
    final SessionKeeper keeper;
    final CompletableFuture<Void> mayRejoin = new CompletableFuture<>();
    int sessions;

    Peer(String secret, NodeId id) {
      check = new SecretCheck(meta, threads, TTL, secret, mayReplace);
      keeper =
          new SessionKeeper(
              meta, threads, TTL, id, List.of(Role.COORDINATOR), ClusterVersion.LATEST, this);
    }

    @Override
    public void onJoined(Session session, boolean isResumed) {
      sessions++;
    }

    @Override
    public CompletableFuture<?> fence() {
      return mayRejoin;
    }

    @Override
    public @Nullable Compare resumeCondition() {
      return null;
    }

    void loseSession() {
      String key = Session.PREFIX + keeper.id();
      threads.await(meta.revokeLease(threads.await(meta.get(key)).orElseThrow().lease()));
      threads.advance(TTL);
    }

    void assertRefused() {
      assertThat(check.refusal()).isDone();
      assertThat(check.refusal().join()).hasMessageContaining("another elanus.cluster.secret");
    }
  }

  private List<Peer> start(String... secrets) {
    List<Peer> peers =
        List.of(secrets).stream()
            .map(secret -> new Peer(secret, threads.await(Session.newNodeId(meta))))
            .toList();
    for (int i = 0; i < secrets.length; i++) {
      peers.get(i).keeper.start(secrets[i], peers.get(i).check);
    }
    threads.advance(Duration.ofSeconds(1));
    return peers;
  }

  private List<String> secretsOfMembers() {
    threads.advance(LONG_ENOUGH);
    return threads.await(Session.list(meta)).stream().map(Member::address).toList();
  }

  @ParameterizedTest
  @CsvSource({"first,second", "first,''", "'',second"})
  void processWithAnotherSecretNeverHasASession(String own, String other) {
    start(own);

    Peer stranger = start(other, own).getFirst();

    assertThat(secretsOfMembers()).containsExactly(own, own);
    assertThat(stranger.sessions).isZero();
    stranger.assertRefused();
  }

  @Test
  void comparesAllOfALongSecretAndDoesNotStoreIt() {
    String common = "x".repeat(100);
    start(common + "a");

    Peer stranger = start(common + "b").getFirst();

    assertThat(secretsOfMembers()).hasSize(1);
    stranger.assertRefused();
    assertThat(threads.await(meta.range(KeyRange.prefix("session/secret"))).entries())
        .singleElement()
        .satisfies(entry -> assertThat(new String(entry.value(), UTF_8)).startsWith("$2a$"));
  }

  @Test
  void oneSecretWinsASimultaneousFirstStart() {
    List<Peer> peers = start("a", "b", "a", "b");

    assertThat(secretsOfMembers()).isIn(List.of("a", "a"), List.of("b", "b"));
    assertThat(peers)
        .filteredOn(peer -> peer.sessions == 0)
        .hasSize(2)
        .allSatisfy(Peer::assertRefused);
  }

  @Test
  void secretCanBeChangedWhileTheSessionOfAKilledProcessExpires() {
    threads.await(start("old").getFirst().keeper.leave());
    Member killed = new Member(new NodeId(99), List.of(Role.PROXY), "old");
    threads.await(
        meta.grantLease(TTL)
            .thenCompose(lease ->
                meta.txn(
                    Txn.builder()
                        .put(Session.PREFIX + killed.node(), WireJson.write(killed), lease)
                        .build())));

    start("new", "new");

    assertThat(secretsOfMembers()).containsExactly("new", "new");
  }

  @Test
  void strangerCannotUseTheMomentInWhichTheMembersRejoin() {
    Peer member = start("own").getFirst();
    member.loseSession();

    Peer stranger = start("other").getFirst();
    member.mayRejoin.complete(null);

    assertThat(secretsOfMembers()).containsExactly("own");
    assertThat(stranger.sessions).isZero();
    stranger.assertRefused();
  }

  @Test
  void strangerCannotTakeOverWhileTheMembersAreAway() {
    mayReplace = false;
    Peer member = start("own").getFirst();
    member.loseSession();

    Peer stranger = start("other").getFirst();
    assertThat(secretsOfMembers()).isEmpty();
    member.mayRejoin.complete(null);

    assertThat(secretsOfMembers()).containsExactly("own");
    stranger.assertRefused();
  }

  @Test
  void formerMemberDoesNotChangeTheSecretBack() {
    Peer paused = start("old").getFirst();
    paused.loseSession();
    Peer successor = start("new").getFirst();
    assertThat(secretsOfMembers()).containsExactly("new");
    threads.await(successor.keeper.leave());

    paused.mayRejoin.complete(null);

    assertThat(secretsOfMembers()).isEmpty();
    paused.assertRefused();
  }
}
