package io.elanus.server.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.NodeId;
import io.elanus.base.loop.Loop;
import io.elanus.base.time.Deadline;
import io.elanus.engine.storage.meta.FaultyMetaStore;
import io.elanus.engine.storage.meta.LeaseId;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.engine.storage.meta.embedded.MemoryMetaStore;
import io.elanus.server.cluster.Session.Member;
import io.elanus.testkit.TestThreads;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.service.Done;
import io.elanus.wire.service.ProxyCacheService;
import io.elanus.wire.service.ProxyCacheService.InvalidateCache;
import io.elanus.wire.service.ServiceRegistry;
import java.net.ConnectException;
import java.net.SocketException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/// Tests sessions, membership and leader election against an in-memory metadata store.
final class MembershipAndElectionTest {
  private static final Duration TTL = Duration.ofSeconds(2);

  private final TestThreads threads = new TestThreads();
  private final FaultyMetaStore meta =
      new FaultyMetaStore(new MemoryMetaStore(threads.clock(), threads.timers()));
  private final Loop loop = threads.loop("cluster", 1_000);

  /// An arbitrary request. [ProxyCacheService] stands in for any service, even the coordinator's,
  /// because it has a single method.
  private static final InvalidateCache REQUEST =
      new InvalidateCache("default", List.of(), new CollectionId(1));

  private final List<Member> disconnected = new ArrayList<>();
  private final List<Member> dropsConnections = new ArrayList<>();
  private final List<Member> unreachable = new ArrayList<>();
  private final Connector connector = new RecordingConnector();

  /// Records disconnects. Calls to a reachable member fail with its address, which shows where they
  /// were routed.
  private final class RecordingConnector implements Connector {
    @Override
    public <S> S connect(Member member, Class<S> service) {
      return SessionGuard.intercept(
          service, this, (_, _) -> CompletableFuture.failedFuture(failure(member)));
    }

    private RuntimeException failure(Member member) {
      DbException transport = DbException.of(ErrorCode.NODE_NOT_AVAILABLE);
      if (dropsConnections.contains(member)) {
        return transport.causedBy(new SocketException("reset"));
      }
      return unreachable.contains(member)
          ? transport.causedBy(new ConnectException("refused"))
          : new IllegalStateException(member.address());
    }

    @Override
    public void disconnect(Member member) {
      disconnected.add(member);
    }
  }

  private LeaderElection candidate(long node) {
    return new LeaderElection(
        meta, threads, threads.loop("election", 1_000), new NodeId(node), TTL);
  }

  /// Opens a session for a member with the address `host:<node>`.
  private Session register(long node, Role... roles) {
    Member member = new Member(new NodeId(node), List.of(roles), "host:" + node);
    return threads.await(Session.open(meta, threads, loop, member, TTL));
  }

  @Test
  void allocatesDistinctNodeIdsConcurrently() {
    CompletableFuture<NodeId> first = Session.newNodeId(meta);
    CompletableFuture<NodeId> second = Session.newNodeId(meta);

    assertThat(threads.await(first)).isNotEqualTo(threads.await(second));
    assertThat(meta.txnCount()).as("no contention").isEqualTo(2);
  }

  @Test
  void electsStandbyOnlyAfterLeaderResigns() {
    LeaderElection first = candidate(1);
    LeaderElection second = candidate(2);
    threads.await(first.campaign());
    CompletableFuture<Void> waiting = second.campaign();
    threads.advance(TTL.multipliedBy(5));

    assertThat(first.isHeld()).isTrue();
    assertThat(waiting).isNotDone();
    assertThat(second.isHeld()).isFalse();

    first.close();
    threads.advance(Duration.ofSeconds(1));
    assertThat(waiting).isCompleted();
    assertThat(second.isHeld()).isTrue();
  }

  @Test
  void losesLeadershipWhenLeaseCannotBeRenewed() {
    LeaderElection first = candidate(1);
    threads.await(first.campaign());
    // Simulates lease expiry: no keepalive succeeds from now on.
    threads.await(meta.revokeLease(leaseOfLeader()));
    LeaderElection second = candidate(2);
    CompletableFuture<Void> elected = second.campaign();
    threads.advance(TTL);

    assertThat(first.isHeld()).isFalse();
    assertThat(first.lost()).isCompletedExceptionally();
    assertThat(elected).isCompleted();
  }

  private LeaseId leaseOfLeader() {
    return threads.await(meta.get(LeaderElection.LEADER_KEY)).orElseThrow().lease();
  }

  @Test
  void retriesElectionAfterUnknownOutcome() {
    meta.failNextAfterApply(1, DbException.withMessageSuffix(ErrorCode.IO_FAILED, "response lost"));
    LeaderElection candidate = candidate(1);
    CompletableFuture<Void> elected = candidate.campaign();
    threads.advance(TTL.multipliedBy(2));

    assertThat(elected).isCompleted();
    assertThat(candidate.isHeld()).isTrue();
  }

  @Test
  void routesPendingCallToNextLeader() {
    Membership members = new Membership(meta, threads, loop, connector);
    LeaderRouter leader = new LeaderRouter(meta, threads, loop, members);
    threads.await(members.start());
    threads.await(leader.start());
    LeaderElection departed = candidate(7); // Holds the leader key but has no session.
    threads.await(departed.campaign());
    ProxyCacheService client = leader.client(ProxyCacheService.class);

    CompletableFuture<?> call =
        client.invalidate(
            CallContext.background("test"),
            new InvalidateCache("default", List.of(), new CollectionId(1)));
    threads.advance(Duration.ofSeconds(1));
    assertThat(call).isNotDone();

    departed.close();
    register(8, Role.COORDINATOR);
    threads.await(candidate(8).campaign());
    threads.advance(Duration.ofSeconds(1));
    assertThat(call).isCompletedExceptionally();
    assertThat(call.exceptionNow()).hasMessageContaining("host:8");
  }

  @Test
  void evictedNodeClosesItsSession() {
    Membership observer = new Membership(meta, threads, loop, connector);
    Membership victim = new Membership(meta, threads, loop, connector);
    threads.await(observer.start());
    threads.await(victim.start());
    Session proxy = register(7, Role.PROXY);
    victim.setLocalSession(proxy);
    threads.pump();
    ServiceRegistry<ProxyCacheService> proxies =
        observer.registry(Role.PROXY, ProxyCacheService.class);

    Session.requestEviction(meta, new NodeId(7));
    threads.pump();

    assertThat(proxy.isAlive()).isFalse();
    assertThat(proxy.lost()).isCompletedExceptionally();
    assertThat(proxies.nodes()).isEmpty();
  }

  @Test
  void retriesUnreachableLeaderBeyondSessionTtl() {
    Membership members = new Membership(meta, threads, loop, connector);
    LeaderRouter leader = new LeaderRouter(meta, threads, loop, members);
    threads.await(members.start());
    threads.await(leader.start());
    Session killed = register(7, Role.COORDINATOR);
    LeaderElection leadership = candidate(7);
    threads.await(leadership.campaign());
    threads.pump();
    unreachable.add(killed.member());
    ProxyCacheService client = leader.client(ProxyCacheService.class);

    CompletableFuture<?> call = client.invalidate(CallContext.background("test"), REQUEST);
    threads.advance(Duration.ofSeconds(15));
    assertThat(call).isNotDone();

    leadership.close();
    killed.close();
    register(8, Role.COORDINATOR);
    threads.await(candidate(8).campaign());
    threads.advance(Duration.ofSeconds(1));
    assertThat(call).isCompletedExceptionally();
    assertThat(call.exceptionNow()).hasMessageContaining("host:8");
  }

  @Test
  void resendsOnlyIdempotentCallsAfterBrokenConnection() {
    Membership members = new Membership(meta, threads, loop, connector);
    LeaderRouter leader = new LeaderRouter(meta, threads, loop, members);
    threads.await(members.start());
    threads.await(leader.start());
    dropsConnections.add(register(7, Role.COORDINATOR).member());
    threads.await(candidate(7).campaign());
    threads.pump();
    CatalogService catalog = leader.client(CatalogService.class);
    DdlRequest drop = new DdlRequest.DropCollection("default", "c");

    CompletableFuture<?> plain = catalog.ddl(CallContext.background("test"), drop);
    CompletableFuture<?> keyed = catalog.ddl(new CallContext(Deadline.NONE, "test", "key"), drop);
    CompletableFuture<?> lookup =
        catalog.access(CallContext.background("test"), new CatalogService.FindAccess());
    threads.advance(Duration.ofSeconds(1));
    dropsConnections.clear();
    threads.advance(Duration.ofSeconds(1));

    assertThat(plain.exceptionNow()).extracting("code").isEqualTo(ErrorCode.NODE_NOT_AVAILABLE);
    assertThat(keyed.exceptionNow()).hasMessageContaining("host:7");
    assertThat(lookup.exceptionNow()).hasMessageContaining("host:7");
  }

  @Test
  void membershipFollowsSessions() {
    Membership members = new Membership(meta, threads, loop, connector);
    threads.await(members.start());
    Session proxy = register(7, Role.PROXY);
    register(8, Role.QUERY_NODE, Role.DATA_NODE);
    threads.pump();
    ServiceRegistry<ProxyCacheService> proxies =
        members.registry(Role.PROXY, ProxyCacheService.class);

    assertThat(proxies.nodes()).containsExactly(new NodeId(7));
    assertThat(members.withRole(Role.DATA_NODE))
        .extracting(Member::node)
        .containsExactly(new NodeId(8));
    assertThat(proxies.node(new NodeId(7))).isSameAs(proxies.node(new NodeId(7)));
    assertThatThrownBy(() -> proxies.node(new NodeId(8)))
        .extracting("code")
        .isEqualTo(ErrorCode.NODE_NOT_FOUND);

    proxy.close();
    threads.pump();
    assertThat(proxies.nodes()).isEmpty();
    assertThat(disconnected).containsExactly(proxy.member());
    assertThat(proxy.isAlive()).isFalse();
  }

  /// Identical objects show that nothing was parsed or collected again.
  @Test
  void membershipReusesWhatHasNotChanged() {
    Membership members = new Membership(meta, threads, loop, connector);
    threads.await(members.start());
    register(7, Role.PROXY);
    threads.pump();
    ServiceRegistry<ProxyCacheService> proxies =
        members.registry(Role.PROXY, ProxyCacheService.class);
    Member proxy = members.withRole(Role.PROXY).getFirst();
    List<NodeId> nodes = proxies.nodes();

    threads.await(Session.newNodeId(meta)); // Advances the store's revision.
    threads.await(proxies.refresh());
    assertThat(proxies.nodes()).isSameAs(nodes);
    assertThat(members.hasActive(Role.QUERY_NODE)).isFalse();

    register(8, Role.QUERY_NODE);
    threads.pump();
    assertThat(members.withRole(Role.PROXY).getFirst()).isSameAs(proxy);
    assertThat(members.hasActive(Role.QUERY_NODE)).isTrue();
    assertThat(proxies.contains(new NodeId(7))).isTrue();
    assertThat(proxies.contains(new NodeId(8))).isFalse();
  }

  @Test
  void refreshFindsMembersAheadOfTheWatch() {
    TestThreads observerThreads = new TestThreads();
    Membership members =
        new Membership(meta, observerThreads, observerThreads.loop("members", 1_000), connector);
    observerThreads.await(members.start());
    register(7, Role.PROXY);
    ServiceRegistry<ProxyCacheService> proxies =
        members.registry(Role.PROXY, ProxyCacheService.class);
    assertThat(proxies.nodes()).isEmpty();

    observerThreads.await(proxies.refresh());

    assertThat(proxies.nodes()).containsExactly(new NodeId(7));
  }

  @Test
  void coalescesPendingRefreshes() {
    Membership members = new Membership(meta, threads, loop, connector);
    threads.await(members.start());
    ServiceRegistry<ProxyCacheService> proxies =
        members.registry(Role.PROXY, ProxyCacheService.class);
    int before = meta.rangeCount();

    CompletableFuture<Void> first = proxies.refresh();
    CompletableFuture<Void> second = proxies.refresh();
    threads.await(CompletableFuture.allOf(first, second));
    assertThat(meta.rangeCount()).isEqualTo(before + 1);

    threads.await(proxies.refresh());
    assertThat(meta.rangeCount()).isEqualTo(before + 2);
  }

  @Test
  void rejectedRefreshDoesNotBlockLaterRefreshes() {
    Loop small = threads.loop("members", 2);
    Membership members = new Membership(meta, threads, small, connector);
    threads.await(members.start());
    ServiceRegistry<ProxyCacheService> proxies =
        members.registry(Role.PROXY, ProxyCacheService.class);
    small.execute(() -> {});
    small.execute(() -> {});
    assertThat(proxies.refresh()).isCompletedExceptionally();
    threads.pump();

    threads.await(proxies.refresh());
  }

  @Test
  void losesSessionWhenLeaseIsRevoked() {
    Session session = register(7, Role.PROXY);
    threads.advance(TTL.multipliedBy(10));
    assertThat(session.isAlive()).isTrue();

    threads.await(
        meta.revokeLease(threads.await(meta.get(Session.PREFIX + 7)).orElseThrow().lease()));
    threads.advance(TTL);

    assertThat(session.isAlive()).isFalse();
    assertThat(session.lost()).isCompletedExceptionally();
  }

  @Test
  void guardRejectsCallsWithoutLiveSession() {
    boolean[] alive = {true};
    ProxyCacheService target = (_, _) -> CompletableFuture.completedFuture(Done.INSTANCE);
    ProxyCacheService guarded = SessionGuard.guard(ProxyCacheService.class, target, () -> alive[0]);
    CallContext context = CallContext.background("test");
    InvalidateCache request = new InvalidateCache("default", List.of(), new CollectionId(1));

    assertThat(guarded.invalidate(context, request)).isCompletedWithValue(Done.INSTANCE);
    alive[0] = false;
    assertThat(guarded.invalidate(context, request)).isCompletedExceptionally();
  }

  @Test
  void watcherConvergesUnderConcurrentWrites() {
    TreeMap<String, String> seen = new TreeMap<>();
    threads.await(meta.txn(Txn.put("p/old", new byte[] {1})));
    PrefixWatcher watcher =
        new PrefixWatcher(
            meta,
            threads,
            loop,
            "p/",
            entries -> {
              seen.clear();
              entries.forEach((key, entry) -> seen.put(key, entry.value()[0] + ""));
            });
    CompletableFuture<Void> ready = watcher.start();
    meta.txn(Txn.put("p/new", new byte[] {2}));
    threads.await(ready);
    threads.await(meta.txn(Txn.put("p/old", new byte[] {3})));
    threads.await(meta.txn(Txn.put("q/other", new byte[] {9})));
    threads.await(meta.txn(Txn.delete("p/new")));
    threads.pump();

    assertThat(seen).containsExactly(Map.entry("p/old", "3"));
    watcher.close();
    threads.await(meta.txn(Txn.put("p/late", new byte[] {4})));
    threads.pump();
    assertThat(seen).doesNotContainKey("p/late");
  }
}
