package io.elanus.server.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.NodeId;
import io.elanus.base.loop.Scheduler;
import io.elanus.base.loop.Threads;
import io.elanus.base.time.Clock;
import io.elanus.engine.storage.meta.Compare;
import io.elanus.engine.storage.meta.FaultyMetaStore;
import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.engine.storage.meta.embedded.MemoryMetaStore;
import io.elanus.engine.storage.object.MemoryObjectStore;
import io.elanus.engine.storage.object.ObjectStat;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.engine.storage.object.ObjectWriter;
import io.elanus.server.cluster.HealthReport.State;
import io.elanus.server.cluster.Session.Member;
import io.elanus.testkit.TestThreads;
import io.elanus.wire.meta.ClusterVersion;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.Done;
import io.elanus.wire.service.ProbeService;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.reflect.Proxy;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/// Tests the timing and the cost of failure detection (rules ). The simulator tests its
/// effect on requests.
final class FailureDetectorTest {
  /// Long, so that dead and paused processes remain members.
  private static final Duration TTL = Duration.ofSeconds(30);

  private static final Duration LONG = Duration.ofMinutes(1);

  private final TestThreads threads = new TestThreads();
  private final Scheduler scheduler = Scheduler.on(threads, Runnable::run);
  private final FaultyMetaStore meta =
      new FaultyMetaStore(new MemoryMetaStore(threads.clock(), threads.timers()));

  /// The pairs of a caller's and a callee's address whose packets are dropped.
  private final Set<List<String>> cuts = new HashSet<>();

  private final Set<String> unprobed = new HashSet<>();
  private final List<Node> nodes = new ArrayList<>();
  private final Node leader = new Node("leader", Role.COORDINATOR);
  private final Node streamA = new Node("stream-a", Role.STREAMING_NODE);
  private final Node streamB = new Node("stream-b", Role.STREAMING_NODE);
  private final Node queryA = new Node("query-a", Role.QUERY_NODE);
  private final Node queryB = new Node("query-b", Role.QUERY_NODE);

  /// When each key was last written, and the writes that followed within a second.
  private final Map<String, Long> writtenNanos = new HashMap<>();

  private final List<String> throttled = new ArrayList<>();

  /// An empty remote store that answers requests for sizes, but may reject all transfers.
  private final class Bucket implements ObjectStore {
    private final ObjectStore empty = new MemoryObjectStore();
    boolean rejectsReads;
    boolean rejectsWrites;
    int transfers;
    private long failures;

    private void transfer(boolean isRejected) {
      transfers++;
      if (isRejected) {
        failures++;
        throw DbException.withMessageSuffix(ErrorCode.IO_FAILED, "access denied");
      }
    }

    @Override
    public long failedRequests() {
      return failures;
    }

    @Override
    public void put(String key, ByteBuffer content) {
      transfer(rejectsWrites);
      long now = threads.clock().nanoTime();
      Long before = writtenNanos.put(key, now);
      if (before != null && now - before < Duration.ofSeconds(1).toNanos()) {
        throttled.add(key);
      }
    }

    @Override
    public void put(String key, ObjectWriter writer) {
      transfer(rejectsWrites);
    }

    @Override
    public boolean putIfAbsent(String key, ByteBuffer content) {
      transfer(rejectsWrites);
      return true;
    }

    @Override
    public byte[] get(String key) {
      transfer(rejectsReads);
      return empty.get(key);
    }

    @Override
    public void readInto(String key, long offset, MemorySegment target) {
      get(key);
    }

    @Override
    public MemorySegment map(String key, Arena arena) {
      return MemorySegment.ofArray(get(key));
    }

    @Override
    public List<ObjectStat> list(String prefix) {
      return List.of();
    }

    @Override
    public boolean delete(String key) {
      return false;
    }

    @Override
    public OptionalLong size(String key) {
      return OptionalLong.empty();
    }

    @Override
    public void close() {}
  }

  /// A process without the services of its role.
  private final class Node implements FailureDetector.Local, SessionKeeper.Listener, Connector {
    final String address;
    final Map<String, State> faults = new HashMap<>();
    final SimpleMeterRegistry metrics = new SimpleMeterRegistry();
    final LinkMonitor links = new LinkMonitor(this, threads);
    final Bucket bucket = new Bucket();
    final FailureDetector detector;
    final SessionKeeper keeper;
    @Nullable Session session;
    int calls;

    /// Whether the detector's rounds are late by its own clock.
    boolean isStarved;

    private long lateNanos;

    Node(String address, Role role) {
      this.address = address;
      links.add(bucket, /* writes= */ role != Role.QUERY_NODE);
      NodeId id = threads.await(Session.newNodeId(meta));
      keeper =
          new SessionKeeper(meta, threads, TTL, id, List.of(role), ClusterVersion.LATEST, this);
      detector = new FailureDetector(meta, withOwnClock(), metrics, TTL, keeper, links, this);
      threads.await(detector.start());
      threads.await(keeper.start(address, SessionKeeper.Admission.ALWAYS));
      nodes.add(this);
    }

    private Threads withOwnClock() {
      Clock own =
          new Clock() {
            @Override
            public long wallMs() {
              return threads.clock().wallMs();
            }

            @Override
            public long nanoTime() {
              return threads.clock().nanoTime() + lateNanos;
            }
          };
      return (Threads)
          Proxy.newProxyInstance(
              Threads.class.getClassLoader(),
              new Class<?>[] {Threads.class},
              (_, method, arguments) ->
                  method.getName().equals("clock") ? own : method.invoke(threads, arguments));
    }

    @Override
    public boolean isLeader() {
      return address.equals("leader");
    }

    @Override
    public void resign() {}

    @Override
    public Map<String, State> faults() {
      lateNanos += isStarved ? Duration.ofMillis(100).toNanos() : 0; // Each round calls this once.
      return faults;
    }

    @Override
    public @Nullable Compare resumeCondition() {
      return null;
    }

    @Override
    public void onJoined(Session session, boolean isResumed) {
      this.session = session;
      detector.onJoined(session);
    }

    @Override
    public CompletableFuture<?> fence() {
      return detector.readmission();
    }

    @Override
    public <S> S connect(Member member, Class<S> service) {
      return service.cast((ProbeService) (context, _) -> respond(context, member.address()));
    }

    private CompletableFuture<Done> respond(CallContext context, String callee) {
      calls++;
      if (cuts.contains(List.of(address, callee))) {
        return scheduler.withDeadline(context.deadline(), new CompletableFuture<>());
      }
      return scheduler
          .delay(Duration.ofMillis(1))
          .thenCompose(_ ->
              unprobed.contains(callee)
                  ? CompletableFuture.failedFuture(DbException.of(ErrorCode.UNIMPLEMENTED))
                  : CompletableFuture.completedFuture(Done.INSTANCE));
    }

    @Override
    public void disconnect(Member member) {}
  }

  private void cutOff(String callee, Node... callers) {
    for (Node caller : callers) {
      cuts.add(List.of(caller.address, callee));
    }
  }

  /// Registers a member without a detector, which only obeys requests for its eviction.
  private Session addPassive(String address, Role role) {
    Member member = new Member(threads.await(Session.newNodeId(meta)), List.of(role), address);
    return threads.await(Session.open(meta, threads, threads.loop(address, 64), member, TTL));
  }

  /// Returns the virtual time until `condition` holds.
  private Duration timeUntil(BooleanSupplier condition) {
    Duration elapsed = Duration.ZERO;
    for (; !condition.getAsBoolean(); elapsed = elapsed.plusMillis(100)) {
      assertThat(elapsed).isLessThan(Duration.ofMinutes(5));
      threads.advance(Duration.ofMillis(100));
    }
    return elapsed;
  }

  private int withdrawals() {
    return nodes.stream().mapToInt(node -> node.detector.withdrawals()).sum();
  }

  private long revision() {
    return threads.await(meta.range(KeyRange.prefix(HealthReports.PREFIX))).revision();
  }

  @Test
  void healthyClusterWritesNothingAndSendsOneProbePerSecondAndProcess() {
    for (int i = 0; i < 100; i++) {
      unprobed.add("old-" + i);
      addPassive("old-" + i, Role.QUERY_NODE);
    }
    long revision = revision();

    threads.advance(Duration.ofMinutes(2));

    assertThat(revision()).isEqualTo(revision);
    assertThat(leader.calls).isBetween(104, 121);
    assertThat(queryA.calls).isZero();
    assertThat(leader.bucket.transfers).isZero();
    assertThat(leader.detector.problems()).isEmpty();
  }

  @Test
  void linkWithTrafficIsNotProbed() {
    Session peer = addPassive("query-c", Role.QUERY_NODE);
    threads.advance(LONG);
    int before = streamA.calls;
    threads.advance(LONG);
    int idleProbes = streamA.calls - before;

    before = streamA.calls;
    for (int second = 0; second < LONG.toSeconds(); second++) {
      streamA
          .links
          .connect(peer.member(), ProbeService.class)
          .ping(CallContext.background("traffic"), new ProbeService.Ping());
      threads.advance(Duration.ofSeconds(1));
    }

    assertThat(streamA.calls - before - LONG.toSeconds()).isLessThan(idleProbes - 8);
  }

  @Test
  void startingProcessThatIsShortOfCpuTimeIsEvictedOnlyAfterTwoMinutes() {
    threads.advance(LONG);
    leader.isStarved = true;
    Node starting = new Node("query-c", Role.QUERY_NODE);
    starting.isStarved = true;

    cutOff("query-c", streamA, streamB);

    assertThat(timeUntil(() -> !starting.keeper.isAlive()))
        .isBetween(Duration.ofSeconds(110), Duration.ofSeconds(130));
  }

  @Test
  void startingProcessWithCpuTimeIsEvictedAfterTenSeconds() {
    threads.advance(LONG);
    Node starting = new Node("query-c", Role.QUERY_NODE);

    cutOff("query-c", streamA, streamB);

    assertThat(timeUntil(() -> !starting.keeper.isAlive()))
        .isBetween(Duration.ofSeconds(10), Duration.ofSeconds(20));
  }

  @Test
  void evictedProcessStaysOutAndVisibleUntilItIsReachedAgain() {
    threads.advance(LONG);
    NodeId first = queryA.keeper.id();
    cutOff("query-a", streamA, streamB);
    assertThat(timeUntil(() -> !queryA.keeper.isAlive())).isLessThan(Duration.ofSeconds(10));
    threads.advance(Duration.ofSeconds(10));
    long revision = revision();
    threads.advance(LONG);

    assertThat(queryA.keeper.isAlive()).isFalse();
    assertThat(revision()).as("reports are written only when they change").isEqualTo(revision);
    assertThat(leader.detector.withdrawn())
        .singleElement()
        .extracting(HealthReport::withdrawal)
        .asString()
        .contains("stream-a", "query-a", "unreachable");
    assertThat(streamA.metrics.get("elanus_health_problem").gauge().getId().getTag("subject"))
        .contains("query-a");
    assertThat(streamA.detector.problems()).as("it does not need the evicted peer").isEmpty();

    cuts.clear();
    assertThat(timeUntil(queryA.keeper::isAlive)).isLessThan(Duration.ofSeconds(10));
    threads.advance(Duration.ofSeconds(2));
    assertThat(queryA.keeper.id()).isNotEqualTo(first);
    assertThat(withdrawals()).isOne();
    assertThat(threads.await(meta.range(KeyRange.prefix(HealthReports.PREFIX))).entries())
        .isEmpty();
    assertThat(streamA.metrics.find("elanus_health_problem").gauges()).isEmpty();
  }

  @Test
  void processThatCannotRejoinReportsTheMetadataStore() {
    threads.advance(LONG);
    meta.hold();
    queryA.keeper.abandon(
        Objects.requireNonNull(queryA.session), DbException.of(ErrorCode.NODE_OFFLINE));
    threads.advance(Duration.ofSeconds(6));

    assertThat(queryA.metrics.get("elanus_health_problem").gauge().getId().getTag("subject"))
        .isEqualTo("the metadata store");

    meta.release();
    threads.advance(LONG);
    assertThat(queryA.metrics.find("elanus_health_problem").gauges()).isEmpty();
    assertThat(withdrawals()).isZero();
  }

  /// Returns the seconds for which a stall keeps a process out although it ends at once.
  private long secondsOutAfterAStall() {
    streamA.faults.put("the event loop a", State.STALLED);
    timeUntil(() -> !streamA.keeper.isAlive());
    streamA.faults.clear();
    return timeUntil(streamA.keeper::isAlive).toSeconds();
  }

  @Test
  void backoffDoublesWithEachRelapseAndIsForgotten() {
    threads.advance(LONG);
    long first = secondsOutAfterAStall();

    assertThat(secondsOutAfterAStall()).isEqualTo(first + 5);
    assertThat(secondsOutAfterAStall()).isEqualTo(first + 15);
    threads.advance(Duration.ofMinutes(3));
    assertThat(secondsOutAfterAStall()).isEqualTo(first);
  }

  @Test
  void queryNodeWithAFailingDiskDrainsAndRejoinsAfterwards() {
    threads.advance(LONG);
    NodeId first = queryA.keeper.id();
    queryA.faults.put("the cache disk", State.FAILING);
    threads.advance(LONG);
    assertThat(queryA.keeper.isAlive()).isTrue();
    assertThat(threads.await(meta.get(Session.PREFIX + first + Session.STOPPING_SUFFIX)))
        .isPresent();
    assertThat(queryA.detector.readinessProblems())
        .singleElement()
        .asString()
        .contains("the cache disk is failing");

    queryB.faults.put("the cache disk", State.FAILING);
    queryA.faults.clear();
    threads.advance(LONG);

    assertThat(queryA.keeper.id()).isNotEqualTo(first);
    assertThat(queryA.detector.readinessProblems()).isEmpty();
    assertThat(queryB.detector.withdrawals()).isOne();
  }

  private static void failAWrite(Node node) {
    assertThatThrownBy(() -> node.bucket.put("a", new byte[1])).isInstanceOf(DbException.class);
  }

  @Test
  void processWhoseWritesAreRejectedStaysOutUntilTheySucceed() {
    threads.advance(LONG);
    streamA.bucket.rejectsWrites = true;
    failAWrite(streamA);

    assertThat(timeUntil(() -> !streamA.keeper.isAlive())).isLessThan(Duration.ofSeconds(7));
    threads.advance(LONG);
    assertThat(streamA.keeper.isAlive()).isFalse();
    assertThat(streamA.detector.problems())
        .singleElement()
        .asString()
        .contains("the object store", "access denied");

    streamA.bucket.rejectsWrites = false;
    timeUntil(streamA.keeper::isAlive);
    int transfers = streamA.bucket.transfers + streamB.bucket.transfers;
    threads.advance(LONG);
    assertThat(streamA.bucket.transfers + streamB.bucket.transfers).isEqualTo(transfers);
    assertThat(withdrawals()).isOne();
  }

  @Test
  void queryNodeWhoseReadsAreRejectedDrains() {
    threads.advance(LONG);
    queryB.bucket.rejectsWrites = true; // It needs no such permission.
    queryA.bucket.rejectsReads = true;
    assertThatThrownBy(() -> queryA.bucket.get("a")).isInstanceOf(DbException.class);

    assertThat(timeUntil(() -> queryA.detector.withdrawals() > 0))
        .isLessThan(Duration.ofSeconds(7));
  }

  @Test
  void storeThatRejectsAllWritesIsReportedButEvictsNobody() {
    threads.advance(LONG);
    streamA.bucket.rejectsWrites = true;
    streamB.bucket.rejectsWrites = true;
    failAWrite(streamA);

    threads.advance(LONG);

    assertThat(streamA.detector.problems()).hasSize(1);
    assertThat(withdrawals()).isZero();
  }

  @Test
  void deadPeerGetsNoHealthyProcessEvicted() {
    threads.advance(LONG);
    addPassive("dead", Role.QUERY_NODE);
    cutOff("dead", leader, streamA, streamB);

    threads.advance(TTL);

    assertThat(streamA.detector.problems()).singleElement().asString().contains("dead");
    assertThat(withdrawals()).isZero();
  }

  @Test
  void pauseOfTheObserverIsNoSilence() {
    threads.advance(LONG);
    long revision = revision();
    cutOff("query-a", streamA, streamB);
    int calls = streamA.calls;
    timeUntil(() -> streamA.calls > calls + 2);
    cuts.clear();

    threads.clock().advance(Duration.ofSeconds(20));
    threads.advance(LONG);

    assertThat(revision()).isEqualTo(revision);
  }

  @Test
  void laggardAfterASharedFaultIsNotEvictedAtOnce() {
    threads.advance(LONG);
    cutOff("query-a", streamA, streamB);
    cutOff("query-b", streamA, streamB);
    threads.advance(LONG);
    cuts.removeIf(cut -> cut.getFirst().equals("stream-b"));

    threads.advance(Duration.ofSeconds(25));
    assertThat(withdrawals()).isZero();

    threads.advance(Duration.ofSeconds(15));
    assertThat(streamA.detector.withdrawals()).isOne();
  }

  @Test
  void startingProcessIsGivenTime() {
    threads.advance(LONG);
    Node starting = new Node("query-c", Role.QUERY_NODE);
    cutOff("query-c", leader, streamA, streamB);
    threads.advance(Duration.ofSeconds(8));
    cuts.clear();
    threads.advance(LONG);

    assertThat(starting.detector.withdrawals()).isZero();
  }

  @Test
  void leaderRequestsTheEvictionOfAProcessThatDoesNotWithdraw() {
    threads.advance(LONG);
    Session old = addPassive("old", Role.STREAMING_NODE);
    Membership members = new Membership(meta, threads, threads.loop("members", 64), leader);
    members.setLocalSession(old);
    threads.await(members.start());
    cutOff("old", leader);

    assertThat(timeUntil(() -> !old.isAlive())).isBetween(TTL, TTL.plusSeconds(15));
    assertThat(withdrawals()).isZero();
  }

  /// Google Cloud Storage and Cloudflare R2 allow one write per second to a name.
  @Test
  void probesOfTheObjectStoreDoNotThrottleEachOther() {
    streamA.bucket.rejectsWrites = true;
    assertThatThrownBy(() -> streamA.bucket.put("a", new byte[1])).isInstanceOf(DbException.class);

    threads.advance(LONG);

    assertThat(streamB.bucket.transfers).isGreaterThan(8);
    assertThat(throttled).isEmpty();
    assertThat(writtenNanos).hasSizeLessThanOrEqualTo(4 * nodes.size());
  }
}
