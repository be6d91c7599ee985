package io.elanus.server.cluster;

import io.elanus.base.loop.Scheduler;
import io.elanus.base.loop.Threads;
import io.elanus.base.time.Deadline;
import io.elanus.role.proxy.api.Authenticator;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.wire.service.CallContext;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.BooleanSupplier;

/// Keeps client requests away from a proxy without a valid session, whose caches may be stale (rule
/// A request waits briefly for the session, so that clients do not notice a leader election
/// in the metadata store or a rejoin. Reads also pass while the [Failsafe] allows them.
///
/// Thread-safe.
///
/// @param executor runs the requests that have waited
/// @param maxWait the time after which a waiting request fails with `NODE_NOT_AVAILABLE`
public record ClientGate(
    SessionKeeper session,
    Failsafe failsafe,
    Threads threads,
    Executor executor,
    Duration maxWait) {
  private static final Duration POLL_INTERVAL = Duration.ofMillis(20);

  /// The names of the methods of [ProxyApi] that read rows, or that clients call before they do.
  private static final Set<String> READS =
      Set.of(
          ("search hybridSearch query runAnalyzer connect precheck authorizeMonitoring loadStatus"
                  + " listDatabases describeDatabase listCollections describeCollection hasCollection"
                  + " hasPartition listIndexes describeIndexes")
              .split(" "));

  /// Wraps `api` and its authenticator, since credentials are cached too.
  public ProxyApi protect(ProxyApi api) {
    Authenticator authenticator =
        protect(Authenticator.class, api.authenticator(), failsafe::mayRead);
    InvocationHandler calls =
        Proxy.getInvocationHandler(protect(ProxyApi.class, api, failsafe::isAlive));
    InvocationHandler reads =
        Proxy.getInvocationHandler(protect(ProxyApi.class, api, failsafe::mayRead));
    return (ProxyApi)
        Proxy.newProxyInstance(
            ProxyApi.class.getClassLoader(),
            new Class<?>[] {ProxyApi.class},
            (self, method, arguments) ->
                method.getReturnType() == Authenticator.class
                    ? authenticator
                    : (READS.contains(method.getName()) ? reads : calls)
                        .invoke(self, method, arguments));
  }

  private <S> S protect(Class<S> service, S target, BooleanSupplier isOpen) {
    return SessionGuard.intercept(
        service,
        target,
        (arguments, call) ->
            isOpen.getAsBoolean()
                ? call.apply(target)
                : whenOpen((CallContext) arguments[0], isOpen)
                    .thenCompose(_ -> call.apply(target)));
  }

  private CompletableFuture<Void> whenOpen(CallContext context, BooleanSupplier isOpen) {
    Deadline deadline = context.deadline().earlier(Deadline.after(threads.clock(), maxWait));
    return Scheduler.on(threads, executor)
        .poll(
            POLL_INTERVAL,
            isOpen,
            () ->
                session.isStopping()
                    || context.cancellation().isCancelled()
                    || deadline.remaining(threads.clock()).compareTo(POLL_INTERVAL) < 0)
        .thenAccept(alive -> {
          if (!alive) {
            throw SessionGuard.fenced();
          }
        });
  }
}
