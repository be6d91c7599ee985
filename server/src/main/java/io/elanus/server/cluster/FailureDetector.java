package io.elanus.server.cluster;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.Invariant;
import io.elanus.base.id.NodeId;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Loop;
import io.elanus.base.loop.Threads;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.ExponentialBackoff;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.server.cluster.EvictionPolicy.Action;
import io.elanus.server.cluster.EvictionPolicy.Verdict;
import io.elanus.server.cluster.HealthReport.State;
import io.elanus.server.cluster.Session.Member;
import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.MultiGauge;
import io.micrometer.core.instrument.Tags;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Withdraws this process from service while it cannot do work that another one can, and returns it
/// afterwards (rules ). Each round checks the [links][LinkMonitor], publishes a
/// [HealthReport] and follows the [EvictionPolicy].
///
/// It only ends or drains a session, so a wrong verdict costs a failover and never data.
///
/// For example, StreamingNode A loses its route to the bucket, which B still reaches:
///
/// | Round | A | B |
/// | --- | --- | --- |
/// | 0 | `SERVING`; a probe gets no response | |
/// | 4 | Reports the object store as unreachable | Sees the dispute, and probes the store |
/// | 5 | | Reports it as reachable, so the verdict names A |
/// | 9 | The verdict has stood for four rounds: `WITHDRAWN`, and its session ends | Takes A's channels |
/// | n | Reaches the store again, and its backoff is over | |
/// | n + 6 | `SERVING`, under a new node id | |
///
/// If B could not reach the store either, there would be no verdict, and both would keep serving.
///
/// Thread-safe: the state is confined to an event loop of its own.
public final class FailureDetector implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(FailureDetector.class);

  private static final Duration ROUND = Duration.ofMillis(500);
  private static final int MAILBOX_CAPACITY = 65_536;

  /// A new JVM is slow to make and to answer its first calls, so it draws no conclusions from them.
  /// Its start ends after this many rounds in a row that were not late.
  private static final int STARTUP_ROUNDS = 20;

  /// The start ends after this many rounds even if the process is still short of CPU time.
  private static final int MAX_STARTUP_ROUNDS = 240;

  /// A round that begins this long after the previous one is *late*: the process is short of CPU
  /// time.
  private static final long LATE_NANOS = ROUND.plusMillis(75).toNanos();

  /// The factor by which a leader with late rounds waits longer before it evicts a process.
  private static final int LATE_LEADER_FACTOR = 3;

  /// Lets the remaining reports arrive, and lets the peers of a paused process retract theirs.
  private static final int VERDICT_ROUNDS = 4;

  /// After these rounds and a session TTL, a blamed process is neither dead nor about to withdraw.
  /// It may be unable to confirm its session.
  private static final int OVERDUE_ROUNDS = 14;

  /// A process whose keepalives are answered too late serves nothing, but its session never
  /// expires.
  private static final int UNCONFIRMED_ROUNDS = 8;

  private static final int RETURN_ROUNDS = 6;

  /// The least time out of service, by the number of relapses. A withdrawal is a relapse if the
  /// process has been back for less than the maximum.
  private static final ExponentialBackoff BACKOFF =
      new ExponentialBackoff(Duration.ofSeconds(5), Duration.ofMinutes(2));

  private enum Phase {
    /// The process serves, but neither reports problems of its links nor follows a verdict.
    STARTING,
    /// It serves, and withdraws if a verdict names it.
    SERVING,
    /// It is evicted, draining or not ready, until it has been fit for several rounds. A later
    /// verdict can still turn a milder withdrawal into an eviction.
    WITHDRAWN;

    boolean canTransitionTo(Phase next) {
      return next != this && next != STARTING;
    }
  }

  /// The process that a detector belongs to. No method may block.
  public interface Local {
    /// Returns whether it holds the leadership.
    boolean isLeader();

    /// Gives up the leadership without the help of an event loop.
    void resign();

    /// Returns its stalled event loops and failing disks, by subject.
    Map<String, State> faults();
  }

  private final MetaStore meta;
  private final Threads threads;
  private final Membership members;
  private final SessionKeeper keeper;
  private final LinkMonitor links;
  private final Local local;
  private final Loop loop;
  private final HealthReports reports;
  private final MultiGauge problemGauge;
  private final Counter withdrawals;
  private final long overdueRounds;

  private volatile @Nullable Session session;
  private volatile boolean isPolicyStale = true;
  private volatile Phase phase = Phase.STARTING;

  /// The reason of the latest withdrawal.
  private volatile String withdrawal = "";

  private volatile List<String> problems = List.of();
  private volatile boolean cannotServe;

  private EvictionPolicy policy = new EvictionPolicy(List.of(), _ -> false, List.of());
  private List<Member> peers = List.of();
  private Set<String> disputed = Set.of();
  private Map<String, State> measured = Map.of();
  private long rounds;
  private long lastRoundNanos;

  /// The rounds since the last late one.
  private long punctualRounds;

  private @Nullable NodeId blamed;
  private int blamedRounds;
  private int fitRounds;
  private long unconfirmedRounds;
  private int relapses;
  private Deadline backoffEnd;
  private Deadline probationEnd;
  private @Nullable NodeId drained;
  private CompletableFuture<Void> readmission = Futures.done();

  /// Creates a detector that does nothing until it has [started][#start] and [joined][#onJoined].
  ///
  /// @param ttl the TTL of the sessions
  /// @param keeper its listener must wait for [#readmission] before the process joins again
  public FailureDetector(
      MetaStore meta,
      Threads threads,
      MeterRegistry metrics,
      Duration ttl,
      SessionKeeper keeper,
      LinkMonitor links,
      Local local) {
    this.meta = meta;
    this.threads = threads;
    this.keeper = keeper;
    this.links = links;
    this.local = local;
    this.loop = threads.loop("cluster/health", MAILBOX_CAPACITY);
    // Not the membership of the process, whose loop may be the one that is stalled.
    this.members = new Membership(meta, threads, loop, links);
    this.reports = new HealthReports(meta, threads, loop, ttl, () -> isPolicyStale = true);
    this.overdueRounds = OVERDUE_ROUNDS + ttl.dividedBy(ROUND);
    this.backoffEnd = Deadline.after(threads.clock(), Duration.ZERO);
    this.probationEnd = backoffEnd;
    members.onChange(() -> isPolicyStale = true);
    this.problemGauge = problemGauge(metrics);
    Gauge.builder("elanus_health_withdrawn", () -> phase == Phase.WITHDRAWN ? 1 : 0)
        .description("1 while the process is evicted, drained or not ready because of a problem")
        .register(metrics);
    this.withdrawals =
        Counter.builder("elanus_health_withdrawals")
            .description("Times that the process has withdrawn from service")
            .register(metrics);
  }

  /// Returns a new set of rows of the gauge that has all health problems of a process.
  public static MultiGauge problemGauge(MeterRegistry metrics) {
    return MultiGauge.builder("elanus_health_problem")
        .description("1 for each peer, store, disk, event loop or duty that has a problem")
        .register(metrics);
  }

  /// Starts the rounds. The future completes when the members and their reports are loaded.
  public CompletableFuture<Void> start() {
    threads.timers().every(ROUND, loop.unlessClosed(), this::runRound);
    return CompletableFuture.allOf(members.start(), reports.start());
  }

  /// Sets the current session, which ends if the leader requests its eviction.
  public void onJoined(Session joined) {
    session = joined;
    members.setLocalSession(joined);
    isPolicyStale = true;
  }

  /// Returns a future that completes when the process may replace the session that it has lost.
  public CompletableFuture<Void> readmission() {
    Session lost = Objects.requireNonNull(session);
    return Futures.done().thenComposeAsync(_ -> readmissionAfter(lost), loop.unlessClosed());
  }

  private CompletableFuture<Void> readmissionAfter(Session lost) {
    if (lost.wasEvicted()) {
      beginWithdrawal("the coordinator has evicted it");
    }
    return readmission;
  }

  private void runRound() {
    Session current = session;
    if (current == null) {
      return;
    }
    Member self = current.member();
    updatePolicy(self);
    Map<String, State> states = links.check(self, peers, disputed);
    countRound();
    if (phase == Phase.STARTING
        && (punctualRounds > STARTUP_ROUNDS || rounds > MAX_STARTUP_ROUNDS)) {
      transitionTo(Phase.SERVING);
    }
    if (phase == Phase.STARTING) {
      states.values().removeIf(State::isProblem);
    }
    Map<String, State> faults = local.faults();
    states.putAll(faults);
    // After an eviction, the report's lease shows whether the keepalives are still late.
    unconfirmedRounds =
        keeper.isUnconfirmed() || reports.isUnconfirmed() ? unconfirmedRounds + 1 : 0;
    if (unconfirmedRounds > UNCONFIRMED_ROUNDS) {
      states.put("the metadata store", State.STALLED);
    }
    // The loop that would end the leadership together with the session may be stalled.
    if (local.isLeader() && !current.isAlive() && !members.contains(self.node())) {
      local.resign();
    }
    reports.publish(
        new HealthReport(
            self, local.isLeader(), states, phase == Phase.WITHDRAWN ? withdrawal : ""));
    states.values().removeIf(state -> !state.isProblem());
    measure(states);
    List<String> found = links.problems(policy::isInService);
    faults.forEach((subject, state) -> found.add(state.describe(subject)));
    problems = List.copyOf(found);
    cannotServe =
        !found.isEmpty() && (faults.containsValue(State.STALLED) || links.isCutFromWal(self));
    if (phase == Phase.WITHDRAWN) {
      considerReturn(current);
    }
    if (phase != Phase.STARTING) {
      followVerdict(current);
    }
  }

  private void countRound() {
    long nowNanos = threads.clock().nanoTime();
    punctualRounds =
        rounds++ > 0 && nowNanos - lastRoundNanos > LATE_NANOS ? 0 : punctualRounds + 1;
    lastRoundNanos = nowNanos;
  }

  private void transitionTo(Phase next) {
    Invariant.check(phase.canTransitionTo(next), "illegal transition from %s to %s", phase, next);
    Invariant.check(
        readmission.isDone() == (phase != Phase.WITHDRAWN),
        "a %s process has the wrong admission",
        phase);
    phase = next;
    fitRounds = 0;
  }

  private void updatePolicy(Member self) {
    if (isPolicyStale) {
      isPolicyStale = false;
      policy = new EvictionPolicy(members.all(), members::isStopping, reports.all());
      peers = policy.peersOf(self);
      disputed = policy.disputedFor(self);
    }
  }

  private void measure(Map<String, State> found) {
    if (!found.equals(measured)) {
      measured = found;
      log.atWarn().addKeyValue("problems", found).log("the problems of this process have changed");
      problemGauge.register(
          found.entrySet().stream()
              .map(each -> Tags.of("subject", each.getKey(), "state", each.getValue().label()))
              .map(tags -> MultiGauge.Row.of(tags, 1))
              .toList());
    }
  }

  private void followVerdict(Session current) {
    NodeId self = current.member().node();
    NodeId node = current.isAlive() ? policy.verdict().map(Verdict::node).orElse(null) : null;
    blamedRounds = node != null && node.equals(blamed) ? blamedRounds + 1 : 1;
    blamed = node;
    if (self.equals(node) && blamedRounds % VERDICT_ROUNDS == 0) {
      // A watch that lags might hide that the substitute has left.
      Futures.detach(
          "confirming a verdict",
          CompletableFuture.allOf(members.refresh(), reports.refresh())
              .thenRunAsync(() -> withdrawIfBlamed(current), loop.unlessClosed()));
    } else if (node != null
        && blamedRounds % overdueRounds == 0
        && (punctualRounds > STARTUP_ROUNDS || blamedRounds >= LATE_LEADER_FACTOR * overdueRounds)
        && local.isLeader()
        && policy.verdict().orElseThrow().action() == Action.EVICT) {
      Session.requestEviction(meta, node);
    }
    if (self.equals(drained) && current.isAlive() && !members.isStopping(self)) {
      Futures.detach("announcing the drain", current.markStopping());
    }
  }

  private void withdrawIfBlamed(Session current) {
    updatePolicy(current.member());
    Verdict verdict = policy.verdict().orElse(null);
    if (verdict == null || !verdict.node().equals(current.member().node()) || !current.isAlive()) {
      return;
    }
    beginWithdrawal(verdict.reason());
    if (verdict.action() == Action.EVICT) {
      abandon(current, verdict.reason());
    } else if (verdict.action() == Action.DRAIN) {
      drained = verdict.node();
      Futures.detach("announcing the drain", current.markStopping());
    }
  }

  private void beginWithdrawal(String reason) {
    if (phase != Phase.WITHDRAWN) {
      withdrawal = "withdrawn from service, because " + reason;
      transitionTo(Phase.WITHDRAWN);
      relapses = probationEnd.hasPassed(threads.clock()) ? 0 : relapses + 1;
      backoffEnd = Deadline.after(threads.clock(), BACKOFF.delay(relapses));
      readmission = new CompletableFuture<>();
      withdrawals.increment();
      log.atWarn().addKeyValue("relapses", relapses).log(withdrawal);
    }
  }

  private void considerReturn(Session current) {
    Member self = current.member();
    fitRounds = policy.mayReturn(self, backoffEnd.hasPassed(threads.clock())) ? fitRounds + 1 : 0;
    if (fitRounds < RETURN_ROUNDS) {
      return;
    }
    log.atInfo().log("returning to service");
    transitionTo(Phase.SERVING);
    probationEnd = Deadline.after(threads.clock(), BACKOFF.max());
    readmission.complete(null);
    if (self.node().equals(drained)) {
      abandon(current, "a session that has drained cannot take work again");
    }
  }

  private void abandon(Session ended, String reason) {
    keeper.abandon(ended, DbException.withMessageSuffix(ErrorCode.SERVICE_UNAVAILABLE, reason));
  }

  /// Returns the reasons for which this process should get no requests.
  public List<String> readinessProblems() {
    if (phase == Phase.WITHDRAWN) {
      return List.of(withdrawal);
    }
    return cannotServe ? problems : List.of();
  }

  /// Describes the local faults, and the lasting problems with the stores and the peers in service.
  public List<String> problems() {
    return problems;
  }

  /// Returns how often this process has withdrawn from service.
  public int withdrawals() {
    return (int) withdrawals.count();
  }

  /// Returns the reports of the processes that have withdrawn, some of which are not members.
  public List<HealthReport> withdrawn() {
    return reports.all().stream().filter(HealthReport::hasWithdrawn).toList();
  }

  /// Stops the rounds and deletes the report. Idempotent.
  @Override
  public void close() {
    loop.close();
    members.close();
    reports.close();
  }
}
