package io.elanus.server.cluster;

import static java.util.Collections.disjoint;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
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
/// proxy. A process without a valid session asks all such *witnesses* that it knows to
/// [vouch][#vouch] for it. If all do, nothing has changed behind its back, and nothing will until
/// their pledges end.
///
/// Thread-safe.
public final class Failsafe implements FailsafeService, AutoCloseable {
  /// Limits the harm of processes that have joined beyond a partition, and are therefore not asked.
  public static final Duration MAX_DURATION = Duration.ofMinutes(3);

  private static final Set<Role> WITNESSES =
      Set.of(Role.COORDINATOR, Role.STREAMING_NODE, Role.PROXY);

  private final Clock clock;
  private final SessionKeeper session;
  private final Membership members;
  private final Predicate<NodeId> isKept;
  private final Duration pledge;
  private final PrefixWatcher terms;
  private final Scheduler scheduler;
  private final long intervalNanos;
  private volatile boolean closed;

  // Values of Clock.nanoTime.
  private volatile long pledgedUntil;
  private volatile long readableUntil;
  private volatile long readyUntil;
  private long limit;

  private @Nullable KeyValue term;
  private volatile @Nullable KeyValue vouchedTerm;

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
    this.pledge = ttl.dividedBy(2);
    limit = readyUntil = readableUntil = pledgedUntil = clock.nanoTime();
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

  /// Returns whether the process may serve any call: its session is valid, and no pledge binds it.
  public boolean isAlive() {
    return session.isAlive() && !isBefore(pledgedUntil);
  }

  /// Returns whether the state of this process is certain to be current.
  public boolean mayRead() {
    return session.isAlive() || isBefore(readableUntil);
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
  /// none: no coordinator has started since the witnesses last vouched for this process.
  public @Nullable Compare resumeCondition() {
    KeyValue known = vouchedTerm;
    return known == null ? null : new Compare.Value(known.key(), known.value());
  }

  /// Continues to ask after the limit, so that the session can still be resumed.
  private void check() {
    long now = clock.nanoTime();
    readyUntil = mayRead() ? now + pledge.toNanos() : readyUntil;
    if (session.isAlive()) {
      limit = now + MAX_DURATION.toNanos();
      return;
    }
    Vouch request = new Vouch(session.id(), pledge.toMillis());
    CallContext context = new CallContext(Deadline.after(clock, pledge), "failsafe");
    List<Member> witnesses = new ArrayList<>(members.all());
    witnesses.removeIf(it -> it.node().equals(request.node()) || disjoint(it.roles(), WITNESSES));
    // Like a lease, a pledge counts from the request, with a margin for clock drift.
    long until = now + Math.min(limit - now, pledge.toNanos() / 10 * 9);
    KeyValue askedAt = term;
    if (!witnesses.isEmpty()) {
      Futures.allOf(witnesses, witness -> ask(witness, context, request))
          .thenRun(() -> {
            readableUntil = until;
            vouchedTerm = askedAt;
          });
    }
  }

  private CompletableFuture<Done> ask(Member witness, CallContext context, Vouch request) {
    return Futures.call(
        () -> members.connect(witness, FailsafeService.class).vouch(context, request));
  }

  @Override
  public synchronized CompletableFuture<Done> vouch(CallContext context, Vouch request) {
    if (mayVouch(request.node())) {
      pledgedUntil = Math.max(pledgedUntil, clock.nanoTime() + request.durationMs() * 1_000_000);
      // Another thread may have renewed the session and acted before it could see the pledge.
      if (mayVouch(request.node())) {
        return CompletableFuture.completedFuture(Done.INSTANCE);
      }
    }
    return CompletableFuture.failedFuture(DbException.of(ErrorCode.SERVICE_NOT_READY));
  }

  private boolean mayVouch(NodeId node) {
    return !session.isAlive() && members.contains(node) && isKept.test(node);
  }

  @Override
  public void close() {
    closed = true;
    terms.close();
  }
}
