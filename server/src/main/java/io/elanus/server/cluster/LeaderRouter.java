package io.elanus.server.cluster;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.NodeId;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Loop;
import io.elanus.base.loop.Scheduler;
import io.elanus.base.loop.Threads;
import io.elanus.base.time.Deadline;
import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.service.ServiceRegistry;
import java.net.ConnectException;
import java.net.SocketException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// Routes calls to the active coordinator. A call is retried, within its deadline and
/// [#MAX_LEADER_WAIT], while there is no leader, the leader returns `SERVICE_NOT_READY`, or no
/// connection can be established. If the connection breaks, the call may have been executed, so it
/// is retried only if it [is idempotent][#isIdempotent].
///
/// Thread-safe: the leader is published through a volatile future.
public final class LeaderRouter implements AutoCloseable {
  /// Must exceed the failover time: session expiry plus the successor's recovery.
  private static final Duration MAX_LEADER_WAIT = Duration.ofSeconds(60);

  private static final Duration RETRY_DELAY = Duration.ofMillis(20);

  private final Threads threads;
  private final Scheduler scheduler;
  private final Membership members;
  private final PrefixWatcher watcher;

  /// Incomplete while there is no leader, so that calls can wait on it. Replaced when the leader
  /// changes.
  private volatile CompletableFuture<NodeId> leader = new CompletableFuture<>();

  /// The clock reading at which the last leader disappeared; null until there has been a leader.
  private volatile @Nullable Long vacatedNanos;

  public LeaderRouter(MetaStore meta, Threads threads, Loop loop, Membership members) {
    this.threads = threads;
    this.scheduler = Scheduler.onLoop(threads, loop);
    this.members = members;
    this.watcher =
        new PrefixWatcher(meta, threads, loop, LeaderElection.LEADER_KEY, this::onChange);
  }

  /// Starts watching the leader key. The future completes after the first read, even without a
  /// leader.
  public CompletableFuture<Void> start() {
    return watcher.start();
  }

  private void onChange(Map<String, KeyValue> entries) {
    KeyValue entry = entries.get(LeaderElection.LEADER_KEY);
    if (entry == null) {
      if (leader.isDone()) {
        vacatedNanos = threads.clock().nanoTime();
        leader = new CompletableFuture<>();
      }
      return;
    }
    NodeId leaderId = new NodeId(Long.parseLong(new String(entry.value(), StandardCharsets.UTF_8)));
    if (leader.isDone()) {
      leader = CompletableFuture.completedFuture(leaderId);
    } else {
      leader.complete(leaderId);
    }
  }

  /// Returns a client that follows leader changes.
  ///
  /// @param service an interface of `wire.service` whose methods take a [CallContext] and a request
  ///   and return a future
  public <S> S client(Class<S> service) {
    return client(service, _ -> null);
  }

  /// Like [#client(Class)], but a call does not wait for a leader if `fallback` has a response to
  /// its request. That function returns null otherwise.
  public <S> S client(Class<S> service, Function<Object, @Nullable CompletableFuture<?>> fallback) {
    ServiceRegistry<S> registry = members.registry(Role.COORDINATOR, service);
    return SessionGuard.intercept(
        service, this, (arguments, call) -> callLeader(registry, arguments, call, fallback));
  }

  private CompletableFuture<?> callLeader(
      ServiceRegistry<?> registry,
      Object[] arguments,
      Function<Object, CompletableFuture<?>> call,
      Function<Object, @Nullable CompletableFuture<?>> fallback) {
    CallContext context = (CallContext) arguments[0];
    Deadline deadline =
        context.deadline().earlier(Deadline.after(threads.clock(), MAX_LEADER_WAIT));
    AtomicBoolean isRetry = new AtomicBoolean();
    return scheduler.retry(
        () -> {
          boolean isAbsent = isRetry.getAndSet(true) || !leader.isDone();
          var known = isAbsent ? fallback.apply(arguments[1]) : null;
          return (known == null
                  ? awaitLeader(context, deadline)
                      .thenCompose(node -> call.apply(coordinator(registry, node)))
                  : known)
              .<Object>thenApply(response -> response);
        },
        (cause, _) ->
            isSafeToRetry(cause, arguments) && !deadline.hasPassed(threads.clock())
                ? RETRY_DELAY
                : null);
  }

  private CompletableFuture<NodeId> awaitLeader(CallContext context, Deadline deadline) {
    CompletableFuture<NodeId> current = leader;
    if (current.isDone()) {
      return current;
    }
    return scheduler
        .withDeadline(deadline, current)
        .exceptionallyCompose(failure ->
            CompletableFuture.failedFuture(
                context.deadline().hasPassed(threads.clock())
                    ? Futures.unwrap(failure)
                    : DbException.withMessageSuffix(
                        ErrorCode.SERVICE_UNAVAILABLE, "no coordinator is active")));
  }

  private static boolean isSafeToRetry(Throwable cause, Object[] arguments) {
    return cause instanceof DbException rejected
        && (rejected.code() == ErrorCode.SERVICE_NOT_READY
            || rejected.getCause() instanceof ConnectException
            || (rejected.getCause() instanceof SocketException && isIdempotent(arguments)));
  }

  /// Returns whether a call to the coordinator may be executed twice. That holds for all calls but
  /// DDL requests without an idempotency key.
  public static boolean isIdempotent(Object[] arguments) {
    return !(arguments[1] instanceof DdlRequest)
        || !((CallContext) arguments[0]).idempotencyKey().isEmpty();
  }

  /// Returns whether there is an active coordinator, or was one less than `duration` ago.
  public boolean hadLeaderWithin(Duration duration) {
    if (leader.isDone()) {
      return true;
    }
    Long vacated = vacatedNanos;
    return vacated != null
        && Duration.ofNanos(threads.clock().nanoTime() - vacated).compareTo(duration) < 0;
  }

  /// Throws `SERVICE_NOT_READY` if the node has left: nothing was sent, so the call can be retried.
  private static <S> S coordinator(ServiceRegistry<S> registry, NodeId node) {
    try {
      return registry.node(node);
    } catch (DbException e) {
      throw DbException.withMessageSuffix(ErrorCode.SERVICE_NOT_READY, "no coordinator is active")
          .causedBy(e);
    }
  }

  @Override
  public void close() {
    watcher.close();
    leader.completeExceptionally(
        DbException.withMessageSuffix(ErrorCode.SERVICE_UNAVAILABLE, "the process is stopping"));
  }
}
