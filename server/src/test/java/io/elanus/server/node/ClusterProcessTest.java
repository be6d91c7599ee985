package io.elanus.server.node;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.config.Settings;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.NodeId;
import io.elanus.base.random.Rng;
import io.elanus.engine.log.memory.MemoryWal;
import io.elanus.engine.storage.meta.FaultyMetaStore;
import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.engine.storage.meta.Watch;
import io.elanus.engine.storage.meta.embedded.MemoryMetaStore;
import io.elanus.engine.storage.object.MemoryObjectStore;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.server.cluster.Connector;
import io.elanus.server.cluster.Role;
import io.elanus.server.cluster.Session;
import io.elanus.server.cluster.Session.Member;
import io.elanus.server.config.NodeSettings;
import io.elanus.server.storage.OpenStorageBackends;
import io.elanus.testkit.TestThreads;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.QueryNodeService;
import io.elanus.wire.service.TsoService;
import io.elanus.wire.service.TsoService.AllocId;
import io.elanus.wire.service.TsoService.AllocTimestamp;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.lang.reflect.Proxy;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/// Tests how a [ClusterProcess] rejoins after losing its session or leadership, and how it stops.
final class ClusterProcessTest {
  private static final Duration TTL = Duration.ofSeconds(2);

  private static final CallContext CONTEXT = CallContext.background("test");

  private final TestThreads threads = new TestThreads();
  private final MemoryMetaStore meta = new MemoryMetaStore(threads.clock(), threads.timers());
  private final SimpleMeterRegistry metrics = new SimpleMeterRegistry();
  private final List<Throwable> faults = new ArrayList<>();

  private static final class NoNetwork implements Connector {
    @Override
    public <S> S connect(Member member, Class<S> service) {
      throw new IllegalStateException("unexpected remote call");
    }

    @Override
    public void disconnect(Member member) {}
  }

  private ClusterProcess process(MetaStore store, Role... roles) {
    return new ClusterProcess(
        new Host(threads, new Rng(1), (_, fault) -> faults.add(fault), metrics),
        new OpenStorageBackends(store, new MemoryWal(), new MemoryObjectStore()),
        NodeSettings.bind(Settings.EMPTY),
        threads.await(Session.newNodeId(meta)),
        List.of(roles),
        new NoNetwork(),
        TTL);
  }

  /// After a pause, the lease can still appear valid although a newer term has been stored.
  /// Allocating a million ids forces a metadata write, which discovers that term.
  @Test
  void fencedCoordinatorRejoinsWithoutReportingFault() {
    ClusterProcess process = process(meta, Role.COORDINATOR);
    threads.await(process.start("here"));
    threads.pump();
    assertThat(process.isLeader()).isTrue();

    threads.await(meta.txn(Txn.put("coord/term", "2".getBytes(StandardCharsets.UTF_8))));
    requireNonNull(process.coordinatorOrNull())
        .tso()
        .allocId(CallContext.background("test"), new AllocId(1_000_000));
    threads.advance(Duration.ofSeconds(1));

    assertThat(process.isLeader()).isTrue();
    assertThat(requireNonNull(process.coordinatorOrNull()).term()).isEqualTo(3);
    assertThat(faults).isEmpty();
    TsoService tso = (TsoService) requireNonNull(process.services().get(TsoService.class));
    double before = grantedTimestamps();
    threads.await(tso.allocTimestamp(CONTEXT, new AllocTimestamp(5, /* tickFor= */ null)));
    assertThat(grantedTimestamps()).as("the new coordinator's meter").isEqualTo(before + 5);
  }

  private double grantedTimestamps() {
    return metrics.get("elanus_rootcoord_timestamp_granted").functionCounter().count();
  }

  /// Wraps `meta` so that the responses to keepalives are lost while `losesResponses` is set.
  private MetaStore withLostKeepAlives(AtomicBoolean losesResponses) {
    return (MetaStore)
        Proxy.newProxyInstance(
            MetaStore.class.getClassLoader(),
            new Class<?>[] {MetaStore.class},
            (_, method, arguments) -> {
              Object response = method.invoke(meta, arguments);
              return method.getName().equals("keepAlive") && losesResponses.get()
                  ? new CompletableFuture<>()
                  : response;
            });
  }

  private CompletableFuture<QueryNodeService.HeldSegments> listSegments(ClusterProcess process) {
    Object service = requireNonNull(process.services().get(QueryNodeService.class));
    return ((QueryNodeService) service)
        .segments(
            CONTEXT, new QueryNodeService.ListHeldSegments(/* epoch= */ 0, /* withState= */ false));
  }

  @Test
  void resumesUnderItsIdIfTheLeaseSurvived() {
    AtomicBoolean losesResponses = new AtomicBoolean();
    ClusterProcess process = process(withLostKeepAlives(losesResponses), Role.QUERY_NODE);
    threads.await(process.start("here"));
    NodeId id = process.id();

    losesResponses.set(true);
    threads.advance(TTL.multipliedBy(5));
    assertThat(listSegments(process)).isCompletedExceptionally();

    losesResponses.set(false);
    threads.advance(TTL);
    threads.await(listSegments(process));
    assertThat(process.id()).isEqualTo(id);
  }

  private void expireSession(ClusterProcess process) {
    KeyValue session = threads.await(meta.get("session/node/" + process.id())).orElseThrow();
    threads.await(meta.revokeLease(session.lease()));
    threads.advance(TTL);
  }

  @Test
  void rejoinsUnderNewIdAfterTheLeaseExpired() {
    ClusterProcess process = process(meta, Role.QUERY_NODE);
    threads.await(process.start("here"));
    NodeId first = process.id();

    expireSession(process);

    threads.await(listSegments(process));
    assertThat(process.members().all())
        .extracting(Member::node)
        .containsExactly(process.id())
        .doesNotContain(first);
  }

  @Test
  void stoppingProcessDoesNotRejoin() {
    ClusterProcess process = process(meta, Role.QUERY_NODE);
    threads.await(process.start("here"));
    threads.await(process.markStopping());

    expireSession(process);

    assertThat(process.members().all()).isEmpty();
    assertThat(process.isAlive()).isFalse();
  }

  @Test
  void clientRequestWaitsForTheSessionBeforeItIsAuthenticated() {
    AtomicBoolean losesResponses = new AtomicBoolean();
    ClusterProcess process = process(withLostKeepAlives(losesResponses), Role.PROXY);
    threads.await(process.start("here"));
    ProxyApi api = process.clientApi();
    losesResponses.set(true);
    threads.advance(TTL);

    CompletableFuture<?> rejected = api.authenticator().managementAccess(CONTEXT, "root");
    threads.advance(TTL);
    assertThat(rejected.exceptionNow()).hasMessageContaining("not part of the cluster");

    CompletableFuture<?> served = api.precheck(CONTEXT, "default");
    assertThat(served).isNotDone();
    losesResponses.set(false);
    threads.advance(TTL.dividedBy(2));
    assertThat(served).isCompleted();
  }

  @Test
  void lastNodeOfItsRoleDoesNotWaitToHandOver() {
    ClusterProcess process = process(meta, Role.COORDINATOR);
    threads.await(process.start("here"));
    threads.pump();

    CompletableFuture<Void> drained = process.drain(Duration.ofMinutes(1));
    threads.advance(Duration.ofSeconds(1));

    assertThat(drained).isCompleted();
    assertThat(threads.await(meta.get("coord/leader"))).isEmpty();
  }

  @Test
  void leavesHalfOfItsDrainToTheWarmupOfOtherNodes() {
    ClusterProcess process = process(meta, Role.QUERY_NODE);
    threads.await(process.start("here"));
    assertThat(threads.await(listSegments(process)).urgent()).isFalse();

    process.drain(Duration.ofMinutes(1));
    threads.advance(Duration.ofSeconds(29));
    assertThat(threads.await(listSegments(process)).urgent()).isFalse();

    threads.advance(Duration.ofSeconds(2));
    assertThat(threads.await(listSegments(process)).urgent()).isTrue();
  }

  /// The failure detector marks the session of a sick QueryNode in this way.
  @Test
  void nodeThatStopsWithoutADrainDoesNotWaitForWarmups() {
    ClusterProcess process = process(meta, Role.QUERY_NODE);
    threads.await(process.start("here"));

    threads.await(process.markStopping());
    threads.pump();

    assertThat(threads.await(listSegments(process)).urgent()).isTrue();
  }

  @Test
  void repeatsTheAnnouncementThatItIsStopping() {
    FaultyMetaStore store = new FaultyMetaStore(meta);
    ClusterProcess process = process(store, Role.QUERY_NODE);
    threads.await(process.start("here"));
    store.failNext(3, DbException.of(ErrorCode.IO_FAILED));

    process.markStopping();
    threads.advance(TTL);

    assertThat(process.isAlive()).isTrue();
    assertThat(process.members().hasActive(Role.QUERY_NODE)).isFalse();
  }

  @Test
  void processThatStopsWhileItJoinsGetsNoWork() {
    FaultyMetaStore store = new FaultyMetaStore(meta);
    ClusterProcess process = process(store, Role.QUERY_NODE);
    store.hold();
    process.start("here");
    threads.pump();

    store.release();
    process.markStopping();
    threads.advance(TTL);

    assertThat(process.members().hasActive(Role.QUERY_NODE)).isFalse();
  }

  /// Every attempt moves the TSO three seconds ahead, and rows expire by its timestamps.
  @Test
  void coordinatorThatCannotRecoverDoesNotRunAheadOfTheClock() {
    AtomicBoolean isBroken = new AtomicBoolean(true);
    AtomicInteger attempts = new AtomicInteger();
    MetaStore store =
        (MetaStore)
            Proxy.newProxyInstance(
                MetaStore.class.getClassLoader(),
                new Class<?>[] {MetaStore.class},
                (_, method, arguments) -> {
                  boolean fails =
                      method.getName().equals("get")
                          && arguments[0].equals("tso/id")
                          && isBroken.get()
                          && attempts.incrementAndGet() < 100;
                  return fails
                      ? CompletableFuture.failedFuture(DbException.of(ErrorCode.DATA_INTEGRITY))
                      : method.invoke(meta, arguments);
                });
    ClusterProcess process = process(store, Role.COORDINATOR);
    threads.await(process.start("here"));

    threads.advance(Duration.ofMinutes(1));
    assertThat(attempts.get()).isBetween(2, 20);
    isBroken.set(false);
    threads.advance(Duration.ofSeconds(11));

    TsoService tso = (TsoService) requireNonNull(process.services().get(TsoService.class));
    var range = threads.await(tso.allocTimestamp(CONTEXT, new AllocTimestamp(1, null)));
    assertThat(range.first().physicalMs()).isLessThan(threads.clock().wallMs() + 4_000);
  }

  private record NotifyingWatch(Watch watch, Runnable onClose) implements Watch {
    @Override
    public void close() {
      watch.close();
      onClose.run();
    }
  }

  /// Wraps `store` to run a callback whenever a watch is closed.
  private static MetaStore withWatchCloseHook(MetaStore store, Runnable onClose) {
    return (MetaStore)
        Proxy.newProxyInstance(
            MetaStore.class.getClassLoader(),
            new Class<?>[] {MetaStore.class},
            (_, method, arguments) -> {
              Object response = method.invoke(store, arguments);
              return method.getName().equals("watch")
                  ? ((CompletableFuture<?>) response)
                      .thenApply(it -> new NotifyingWatch((Watch) it, onClose))
                  : response;
            });
  }

  /// The session's write is held back and then released from within `close()`, when it closes a
  /// watch.
  @Test
  void removesSessionRegisteredDuringClose() {
    FaultyMetaStore slow = new FaultyMetaStore(meta);
    MetaStore store =
        withWatchCloseHook(
            slow,
            () -> {
              slow.release();
              threads.pump();
            });
    ClusterProcess process = process(store);
    slow.hold();
    process.start("here");
    threads.pump();

    process.close();

    threads.pump();
    assertThat(threads.await(meta.range(KeyRange.prefix("session/node/"), 10)).entries()).isEmpty();
    assertThat(faults).isEmpty();
  }
}
