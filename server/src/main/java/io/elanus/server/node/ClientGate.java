package io.elanus.server.node;

import io.elanus.base.loop.Scheduler;
import io.elanus.base.loop.Threads;
import io.elanus.base.time.Deadline;
import io.elanus.role.proxy.api.Authenticator;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.server.cluster.SessionGuard;
import io.elanus.server.cluster.SessionKeeper;
import io.elanus.wire.service.CallContext;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;

/// Keeps client requests away from a proxy without a valid session, whose caches may be stale (rule
/// A request waits briefly for the session, so that clients do not notice a leader election
/// in the metadata store or a rejoin.
///
/// Thread-safe.
///
/// @param executor runs the requests that have waited
/// @param maxWait the time after which a waiting request fails with `NODE_NOT_AVAILABLE`
record ClientGate(SessionKeeper session, Threads threads, Executor executor, Duration maxWait) {
  private static final Duration POLL_INTERVAL = Duration.ofMillis(20);

  /// Wraps `api` and its authenticator, since credentials are cached too.
  ProxyApi protect(ProxyApi api) {
    Authenticator authenticator = protect(Authenticator.class, api.authenticator());
    InvocationHandler calls = Proxy.getInvocationHandler(protect(ProxyApi.class, api));
    return (ProxyApi)
        Proxy.newProxyInstance(
            ProxyApi.class.getClassLoader(),
            new Class<?>[] {ProxyApi.class},
            (self, method, arguments) ->
                method.getReturnType() == Authenticator.class
                    ? authenticator
                    : calls.invoke(self, method, arguments));
  }

  private <S> S protect(Class<S> service, S target) {
    return SessionGuard.intercept(
        service,
        target,
        (arguments, call) ->
            session.isAlive()
                ? call.apply(target)
                : whenAlive((CallContext) arguments[0]).thenCompose(_ -> call.apply(target)));
  }

  private CompletableFuture<Void> whenAlive(CallContext context) {
    Deadline deadline = context.deadline().earlier(Deadline.after(threads.clock(), maxWait));
    return Scheduler.on(threads, executor)
        .poll(
            POLL_INTERVAL,
            session::isAlive,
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
