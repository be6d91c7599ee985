package io.elanus.server.node;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.InvariantViolation;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.PChannel;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Loop;
import io.elanus.base.loop.Scheduler;
import io.elanus.role.coord.Coordinator;
import io.elanus.role.coord.context.CoordinatorDeps;
import io.elanus.server.cluster.ChannelRouter;
import io.elanus.server.cluster.Connector;
import io.elanus.server.cluster.LeaderElection;
import io.elanus.server.cluster.LeaderRouter;
import io.elanus.server.cluster.Membership;
import io.elanus.server.cluster.Role;
import io.elanus.server.cluster.SessionGuard;
import io.elanus.server.config.NodeSettings;
import io.elanus.server.repair.channel.ChannelRepair;
import io.elanus.server.storage.StorageBackends;
import io.elanus.wire.service.BroadcastService;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.DataCoordService;
import io.elanus.wire.service.DataNodeService;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.service.ProxyCacheService;
import io.elanus.wire.service.QueryCoordService;
import io.elanus.wire.service.QueryNodeService;
import io.elanus.wire.service.QuotaService;
import io.elanus.wire.service.ReplicationService;
import io.elanus.wire.service.ServiceRegistry;
import io.elanus.wire.service.StreamingService;
import io.elanus.wire.service.TsoService;
import io.elanus.wire.service.WalRetention;
import io.micrometer.core.instrument.composite.CompositeMeterRegistry;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// A [Coordinator] and its candidacy in the leader election. It serves at most one term: a process
/// that loses the leadership or its session closes its candidate and creates another.
///
/// Calls to and from the coordinator are rejected unless it holds the leadership.
///
/// Thread-safe.
final class CoordinatorCandidate implements AutoCloseable {
  /// The services of a coordinator, by their interface.
  static final Map<Class<?>, Function<Coordinator, Object>> SERVICES = new LinkedHashMap<>();

  static {
    SERVICES.put(TsoService.class, Coordinator::tso);
    SERVICES.put(CatalogService.class, Coordinator::catalog);
    SERVICES.put(DataCoordService.class, Coordinator::dataCoord);
    SERVICES.put(BroadcastService.class, Coordinator::acks);
    SERVICES.put(QueryCoordService.class, Coordinator::queryCoord);
    SERVICES.put(QuotaService.class, Coordinator::quotas);
    SERVICES.put(ReplicationService.class, Coordinator::replication);
    SERVICES.put(WalRetention.class, Coordinator::retention);
  }

  private final Host host;
  private final StorageBackends storage;
  private final Loop loop;
  private final Membership members;
  private final Coordinator coordinator;

  /// Records the coordinator's meters, so that they can be unregistered for its successor.
  private final CompositeMeterRegistry metrics = new CompositeMeterRegistry();

  private final CompletableFuture<Void> lost = new CompletableFuture<>();
  private final AtomicLong nextCall = new AtomicLong();
  private final ConcurrentSkipListMap<Long, Runnable> abortsByCall = new ConcurrentSkipListMap<>();
  private final AtomicInteger runningDdl = new AtomicInteger();
  private volatile @Nullable LeaderElection election;
  private volatile boolean hasWon;
  private volatile boolean recovered;
  private volatile boolean recoveryFailed;
  private volatile boolean acceptsDdl = true;
  private volatile boolean resigned;

  /// Creates a candidate that does nothing until [#campaign]. It has a [Membership] of its own, so
  /// that the coordinator's listeners end with it.
  CoordinatorCandidate(
      Host host,
      StorageBackends storage,
      NodeSettings settings,
      Connector connector,
      Loop loop,
      ChannelRouter router) {
    this.host = host;
    this.storage = storage;
    this.loop = loop;
    this.members = new Membership(storage.meta(), host.threads(), loop, connector);
    metrics.add(host.metrics());
    CoordinatorDeps.Stores stores = host.guardedStores(storage, settings, /* standalone= */ false);
    members.requireVersion(stores.version()::current);
    this.coordinator =
        new Coordinator(
            new CoordinatorDeps(
                new CoordinatorDeps.Environment(
                    host.threads(), host.threads().clock(), host.rng(), metrics, host.tracer()),
                stores,
                new CoordinatorDeps.Nodes(
                    nodes(Role.STREAMING_NODE, StreamingService.class),
                    members.delegators(this::isElected),
                    nodes(Role.QUERY_NODE, QueryNodeService.class),
                    nodes(Role.DATA_NODE, DataNodeService.class),
                    nodes(Role.PROXY, ProxyCacheService.class)),
                SessionGuard.guard(StreamingService.class, router, this::isElected),
                this::isElected,
                settings.coord(),
                host.peers()),
            settings.coordinatorOptions().withMemoryBudget(host.memory()));
    Futures.onComplete(coordinator.lost(), (_, cause) -> reportIfBug(Futures.unwrap(cause)));
  }

  /// The successor takes over as after any other loss, which would hide the bug.
  private void reportIfBug(Throwable cause) {
    if (cause instanceof InvariantViolation) {
      host.faults().onFault("coord", cause);
    }
  }

  private <S> ServiceRegistry<S> nodes(Role role, Class<S> service) {
    return members.leaderRegistry(role, service, this::isElected);
  }

  /// Joins the election as `self`, and starts the coordinator after winning it.
  ///
  /// @param isAlive delays the start while the process is bound by a read lease
  /// @param onWatching runs once [#hasKept] knows the members, before the candidate can win
  /// @return fails when the leadership is lost or recovery fails, and never completes normally
  CompletableFuture<Void> campaign(
      NodeId self, Duration ttl, BooleanSupplier isAlive, Runnable onWatching) {
    LeaderElection joined = new LeaderElection(storage.meta(), host.threads(), loop, self, ttl);
    election = joined;
    if (resigned) {
      joined.close();
      return lost;
    }
    Scheduler scheduler = Scheduler.onLoop(host.threads(), loop);
    Futures.onComplete(
        CompletableFuture.anyOf(joined.lost(), coordinator.lost()), (_, cause) -> fail(cause));
    Futures.onComplete(
        members
            .start()
            .thenRun(onWatching)
            .thenCompose(_ -> joined.campaign())
            .thenRun(() -> hasWon = true)
            .thenCompose(_ -> scheduler.poll(ttl.dividedBy(100), isAlive, () -> resigned))
            .thenCompose(alive -> alive ? coordinator.start(this::repair) : Futures.done()),
        (_, failure) -> {
          if (failure == null) {
            recovered = true;
          } else {
            recoveryFailed = isElected();
            fail(failure);
          }
        });
    return lost;
  }

  private CompletableFuture<?> repair(PChannel pchannel, long term) {
    ChannelRepair repair =
        new ChannelRepair(storage.meta(), term, storage.wal(), host.threads().clock());
    return CompletableFuture.runAsync(
        () -> repair.run(pchannel), host.threads().blocking("wal/repair"));
  }

  private void fail(Throwable cause) {
    if (!resigned) {
      lost.completeExceptionally(cause);
    }
  }

  Coordinator coordinator() {
    return coordinator;
  }

  /// Returns whether the coordinator failed to start although it held the leadership.
  boolean hasFailedRecovery() {
    return recoveryFailed;
  }

  /// Returns whether this coordinator is not in office, and has not seen `node` leave the cluster.
  boolean hasKept(NodeId node) {
    return (resigned || !hasWon) && members.contains(node);
  }

  boolean isElected() {
    LeaderElection joined = election;
    return joined != null && !resigned && joined.isHeld();
  }

  /// Returns whether this is the active coordinator and it has finished recovery.
  boolean isActive() {
    return recovered && isElected();
  }

  /// Runs a call to one of [#SERVICES], or rejects it with `SERVICE_NOT_READY` so that the caller
  /// retries with the next leader.
  CompletableFuture<?> serve(
      Class<?> service, Object[] arguments, Function<Object, CompletableFuture<?>> call) {
    boolean isDdl = arguments[1] instanceof DdlRequest;
    // Counted before the check, so that a handover either rejects the call or waits for it.
    runningDdl.addAndGet(isDdl ? 1 : 0);
    CompletableFuture<?> response;
    try {
      response =
          isElected() && (acceptsDdl || !isDdl)
              ? call.apply(Objects.requireNonNull(SERVICES.get(service)).apply(coordinator))
              : CompletableFuture.failedFuture(notLeader());
    } catch (RuntimeException e) {
      response = CompletableFuture.failedFuture(e);
    }
    if (isDdl) {
      Futures.onComplete(response, (_, _) -> runningDdl.decrementAndGet());
    }
    return response.isDone() && !response.isCompletedExceptionally()
        ? response
        : abortOnResignation(response, LeaderRouter.isIdempotent(arguments));
  }

  /// A closed coordinator drops its pending work, so the calls that wait for it must be ended.
  private CompletableFuture<?> abortOnResignation(
      CompletableFuture<?> response, boolean retriable) {
    CompletableFuture<Object> result = new CompletableFuture<>();
    Runnable abort = () -> result.completeExceptionally(retriable ? notLeader() : outcomeUnknown());
    long key = nextCall.incrementAndGet();
    abortsByCall.put(key, abort);
    Futures.onComplete(
        response,
        (value, failure) -> {
          abortsByCall.remove(key);
          if (failure == null) {
            result.complete(value);
          } else if (retriable && !isElected()) {
            abort.run();
          } else {
            result.completeExceptionally(failure);
          }
        });
    if (resigned) {
      abort.run();
    }
    return result;
  }

  private static DbException notLeader() {
    return DbException.withMessageSuffix(
        ErrorCode.SERVICE_NOT_READY, "this process is not the active coordinator");
  }

  private static DbException outcomeUnknown() {
    return DbException.withMessageSuffix(
        ErrorCode.SERVICE_UNAVAILABLE,
        "the coordinator changed while the request was running; it may or may not take effect");
  }

  /// Leaves new DDL requests to the next leader and returns whether all earlier ones have finished.
  boolean finishDdl() {
    acceptsDdl = false;
    return runningDdl.get() == 0;
  }

  /// Resigns if it is elected, and reports that as the loss of the leadership. Does not block.
  void depose() {
    if (isElected()) {
      fail(DbException.withMessageSuffix(ErrorCode.SERVICE_UNAVAILABLE, "the session has expired"));
      resign();
    }
  }

  /// Gives up the leadership or the candidacy and ends the calls in flight. Does not block.
  void resign() {
    resigned = true;
    LeaderElection joined = election;
    if (joined != null) {
      joined.close();
    }
    abortsByCall.values().forEach(Runnable::run);
    abortsByCall.clear();
  }

  /// Resigns and stops the coordinator, blocking until its event loops have drained. Idempotent.
  @Override
  public void close() {
    resign();
    coordinator.close();
    members.close();
    metrics.getMeters().forEach(meter -> host.metrics().removeByPreFilterId(meter.getId()));
    metrics.clear();
  }
}
