package io.elanus.server.cluster;

import static java.util.Collections.disjoint;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.Invariant;
import io.elanus.base.id.NodeId;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Loop;
import io.elanus.base.loop.Scheduler;
import io.elanus.base.loop.Threads;
import io.elanus.base.time.Clock;
import io.elanus.base.time.Deadline;
import io.elanus.engine.storage.meta.Compare;
import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.role.coord.context.FencedStore;
import io.elanus.server.cluster.Session.Member;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.Done;
import io.elanus.wire.service.FailsafeService;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/// Lets a process serve reads while the metadata store is lost to the whole cluster (rule R-11).
/// The protocol is described in docs/internals/membership.md.
///
/// Every change that a client can observe passes through a coordinator, a StreamingNode and a
/// proxy. A process without a valid session [asks][#vouch] all such *grantors* that it knows for a
/// *read lease*. If all grant one, nothing has changed behind its back, and nothing will until the
/// leases end.
///
/// For example, with a TTL of three seconds, etcd fails at 0 s for the processes A and B:
///
/// | Time | Event | A | B |
/// | --- | --- | --- | --- |
/// | 2.5 s | A's session lapses, but B's is valid, so B refuses a lease | `UNAVAILABLE` | `ALIVE` |
/// | 2.7 s | B's lapses too, and each grants the other a lease of 1.5 s | `READ_ONLY` | `READ_ONLY` |
/// | 9.0 s | The last renewal of both leases | | |
/// | 9.1 s | etcd returns for B alone, which refuses from now on | `READ_ONLY` | `READ_ONLY` |
/// | 10.35 s | A stops relying on its lease, after 90% of it | `UNAVAILABLE` | `READ_ONLY` |
/// | 10.5 s | The lease that B has granted ends | `UNAVAILABLE` | `ALIVE` |
///
/// Thread-safe.
public final class Failsafe implements FailsafeService, AutoCloseable {
  /// Limits the harm of processes that have joined beyond a partition, and are therefore not asked.
  public static final Duration MAX_DURATION = Duration.ofMinutes(3);

  private static final Set<Role> GRANTOR_ROLES =
      Set.of(Role.COORDINATOR, Role.STREAMING_NODE, Role.PROXY);

  /// The permitted operations. The state follows from the clock, so that no timer has to be
  /// punctual.
  private enum State {
    /// Its session is valid, and it has granted no lease that still lasts.
    ALIVE,
    /// It has granted a lease although its session is valid again, or holds the leases of all
    /// grantors instead of a valid session.
    READ_ONLY,
    /// It has neither a valid session nor those leases, so its state may be stale.
    UNAVAILABLE
  }

  private final Clock clock;
  private final SessionKeeper session;
  private final Membership members;
  private final Predicate<NodeId> isKept;
  private final Duration lease;
  private final PrefixWatcher terms;
  private final Scheduler scheduler;
  private final long intervalNanos;
  private volatile boolean closed;

  // Values of Clock.nanoTime.
  private volatile long grantedUntil;
  private volatile long readableUntil;
  private volatile long readyUntil;
  private long limit;

  private @Nullable KeyValue term;
  private volatile @Nullable KeyValue leasedTerm;

  /// Creates the failsafe of `session`, whose lease lasts for `ttl`.
  ///
  /// @param isKept tests that no coordinator of this process is active or has seen a member leave
  public Failsafe(
      MetaStore meta,
      Threads threads,
      Loop loop,
      Duration ttl,
      SessionKeeper session,
      Membership members,
      Predicate<NodeId> isKept) {
    this.clock = threads.clock();
    this.session = session;
    this.members = members;
    this.isKept = isKept;
    this.lease = ttl.dividedBy(2);
    limit = readyUntil = readableUntil = grantedUntil = clock.nanoTime();
    String key = FencedStore.TERM_KEY;
    this.terms = new PrefixWatcher(meta, threads, loop, key, entries -> term = entries.get(key));
    this.scheduler = Scheduler.onLoop(threads, loop);
    this.intervalNanos = ttl.dividedBy(10).toNanos();
    scheduleCheck();
  }

  /// Sleeps until the session is about to lapse, so that an idle process rarely wakes up.
  private void scheduleCheck() {
    scheduler.schedule(
        Duration.ofNanos(Math.max(intervalNanos, session.remainingNanos() - intervalNanos)),
        () -> {
          if (!closed) {
            scheduleCheck();
            check();
          }
        });
  }

  /// Starts to follow the coordinator term. The future completes after the first read.
  public CompletableFuture<Void> start() {
    return terms.start();
  }

  private State state() {
    if (session.isAlive()) {
      return isBefore(grantedUntil) ? State.READ_ONLY : State.ALIVE;
    }
    return isBefore(readableUntil) ? State.READ_ONLY : State.UNAVAILABLE;
  }

  /// Returns whether the process may serve any call.
  public boolean isAlive() {
    return state() == State.ALIVE;
  }

  /// Returns whether the state of this process is certain to be current.
  public boolean mayRead() {
    return state() != State.UNAVAILABLE;
  }

  /// Returns whether the process [may read][#mayRead], or could a moment ago. Sessions lapse and
  /// return at different times, which must not take all proxies out of a load balancer.
  public boolean isReady() {
    return mayRead() || isBefore(readyUntil);
  }

  private boolean isBefore(long nanos) {
    return clock.nanoTime() - nanos < 0;
  }

  /// Returns the condition under which an expired session may be stored again, or null if there is
  /// none: no coordinator has started since this process last obtained its read leases.
  public @Nullable Compare resumeCondition() {
    KeyValue known = leasedTerm;
    return known == null ? null : new Compare.Value(known.key(), known.value());
  }

  /// Continues to ask after the limit, so that the session can still be resumed.
  private void check() {
    long now = clock.nanoTime();
    readyUntil = mayRead() ? now + lease.toNanos() : readyUntil;
    if (session.isAlive()) {
      limit = now + MAX_DURATION.toNanos();
      return;
    }
    Vouch request = new Vouch(session.id(), lease.toMillis());
    CallContext context = new CallContext(Deadline.after(clock, lease), "failsafe");
    List<Member> grantors = new ArrayList<>(members.all());
    grantors.removeIf(
        it -> it.node().equals(request.node()) || disjoint(it.roles(), GRANTOR_ROLES));
    // A lease counts from the request, with a margin for clock drift.
    long until = now + Math.min(limit - now, lease.toNanos() / 10 * 9);
    Invariant.check(
        until - now <= request.durationMs() * 1_000_000, "reads would outlast the requested lease");
    KeyValue askedAt = term;
    if (!grantors.isEmpty()) {
      Futures.onSuccess(
          Futures.allOf(grantors, grantor -> ask(grantor, context, request)),
          _ -> {
            readableUntil = until;
            leasedTerm = askedAt;
          });
    }
  }

  private CompletableFuture<Done> ask(Member grantor, CallContext context, Vouch request) {
    return Futures.call(
        () -> members.connect(grantor, FailsafeService.class).vouch(context, request));
  }

  @Override
  public synchronized CompletableFuture<Done> vouch(CallContext context, Vouch request) {
    if (mayGrant(request.node())) {
      grantedUntil = Math.max(grantedUntil, clock.nanoTime() + request.durationMs() * 1_000_000);
      // Another thread may have renewed the session and acted before it could see the lease.
      if (mayGrant(request.node())) {
        return CompletableFuture.completedFuture(Done.INSTANCE);
      }
    }
    return CompletableFuture.failedFuture(DbException.of(ErrorCode.SERVICE_NOT_READY));
  }

  private boolean mayGrant(NodeId node) {
    return !session.isAlive() && members.contains(node) && isKept.test(node);
  }

  @Override
  public void close() {
    closed = true;
    terms.close();
  }
}
