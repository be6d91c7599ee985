package io.elanus.role.proxy.cache;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Threads;
import io.elanus.base.work.FairKey;
import io.elanus.base.work.FairQueue;
import io.elanus.wire.service.CallContext;
import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Timer;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.IntSupplier;
import java.util.function.Supplier;

/// Limits the rate at which the proxy's caches call the coordinator (rule R-32).
///
/// Calls within the budget are sent at once. The others wait in a [FairQueue], by user and then by
/// client, so lookups of absent collections starve neither other users nor route refreshes. A cache
/// has one call per key, which all requests for that key share. The refresh interval therefore
/// adapts by itself: it is zero while few entries are stale, and grows with their number.
///
/// Calls are only delayed, never answered from an earlier response, so rule R-11 is unaffected.
///
/// Thread-safe. Calls are sent and completed outside the lock.
public final class LookupLimiter implements AutoCloseable {
  /// The budget of this much idle time may be spent at once.
  private static final long BURST_NANOS = Duration.ofMillis(100).toNanos();

  /// A queue holds at most the budget of this much time. With three busy queues, a call then waits
  /// less than the caches' timeout of 10 seconds.
  private static final long MAX_BACKLOG_NANOS = Duration.ofSeconds(3).toNanos();

  private static final int MAX_QUEUED = 1 << 16;

  private record Call(
      Supplier<CompletableFuture<?>> sender,
      CompletableFuture<Object> response,
      long queuedNanos) {}

  private final int ratePerSecond;
  private final IntSupplier proxies;
  private final Threads threads;
  private final Executor executor;
  private final Timer waits;
  private final Counter rejections;

  @GuardedBy("this")
  private final FairQueue<Call> waiting = new FairQueue<>();

  /// The time from which the next call is within the budget.
  @GuardedBy("this")
  private long nextSendNanos;

  @GuardedBy("this")
  private boolean timerArmed;

  /// Creates a limiter with an unspent budget.
  ///
  /// @param ratePerSecond the budget of the whole cluster
  /// @param proxies the current number of proxies, which get equal shares of the budget
  public LookupLimiter(
      int ratePerSecond, IntSupplier proxies, Threads threads, MeterRegistry metrics) {
    this.ratePerSecond = ratePerSecond;
    this.proxies = proxies;
    this.threads = threads;
    this.executor = threads.blocking("proxy/lookups");
    this.nextSendNanos = threads.clock().nanoTime() - BURST_NANOS;
    this.waits =
        Timer.builder("elanus_proxy_lookup_wait")
            .description("Time that a cache's call to the coordinator waited for the budget.")
            .register(metrics);
    this.rejections =
        Counter.builder("elanus_proxy_lookup_rejected")
            .description("Calls of the caches that were rejected because too many were waiting.")
            .register(metrics);
  }

  /// Returns a client that has its own queue for each user and forwards calls to `delegate` within
  /// the budget. A call fails with the retriable RATE_LIMIT if the queue is full.
  ///
  /// @param service an interface of `wire.service`, whose methods all take a [CallContext] first
  ///   and return a future
  public <S> S limit(Class<S> service, S delegate) {
    return service.cast(
        Proxy.newProxyInstance(
            service.getClassLoader(),
            new Class<?>[] {service},
            (_, method, arguments) ->
                method.getDeclaringClass() == Object.class
                    ? method.invoke(delegate, arguments)
                    : submit(
                        ((CallContext) arguments[0]).fairKey(service),
                        () -> invoke(delegate, method, arguments))));
  }

  private static CompletableFuture<?> invoke(Object target, Method method, Object[] arguments) {
    try {
      return (CompletableFuture<?>) method.invoke(target, arguments);
    } catch (ReflectiveOperationException e) {
      return CompletableFuture.failedFuture(Objects.requireNonNullElse(e.getCause(), e));
    }
  }

  private CompletableFuture<?> submit(FairKey key, Supplier<CompletableFuture<?>> sender) {
    long intervalNanos = intervalNanos();
    synchronized (this) {
      long now = threads.clock().nanoTime();
      if (!waiting.isEmpty() || !tryAcquire(now, intervalNanos)) {
        if (!waiting.hasRoom(key, Math.clamp(MAX_BACKLOG_NANOS / intervalNanos, 1, MAX_QUEUED))) {
          rejections.increment();
          return CompletableFuture.failedFuture(
              DbException.withMessageSuffix(
                  ErrorCode.RATE_LIMIT,
                  "too many metadata lookups; see the setting elanus.proxy.maxLookupRate"));
        }
        Call call = new Call(sender, new CompletableFuture<>(), now);
        waiting.add(key, call);
        armTimer(now);
        return call.response();
      }
    }
    waits.record(Duration.ZERO);
    return sender.get();
  }

  private long intervalNanos() {
    return Math.ceilDiv(1_000_000_000L * Math.max(1, proxies.getAsInt()), ratePerSecond);
  }

  @GuardedBy("this")
  private boolean tryAcquire(long now, long intervalNanos) {
    if (nextSendNanos - now > 0) {
      return false;
    }
    nextSendNanos = now - Math.min(now - nextSendNanos, BURST_NANOS) + intervalNanos;
    return true;
  }

  @GuardedBy("this")
  private void armTimer(long now) {
    if (!timerArmed && !waiting.isEmpty()) {
      timerArmed = true;
      Duration delay = Duration.ofNanos(Math.max(0, nextSendNanos - now));
      threads.timers().after(delay, executor, this::sendDue);
    }
  }

  private void sendDue() {
    long intervalNanos = intervalNanos();
    List<Call> due = new ArrayList<>();
    long now;
    synchronized (this) {
      now = threads.clock().nanoTime();
      while (!waiting.isEmpty() && tryAcquire(now, intervalNanos)) {
        due.add(waiting.poll());
      }
      timerArmed = false;
      armTimer(now);
    }
    for (Call call : due) {
      waits.record(Duration.ofNanos(now - call.queuedNanos()));
      Futures.forward(call.sender().get(), call.response());
    }
  }

  /// Fails the waiting calls with SERVICE_UNAVAILABLE.
  @Override
  public void close() {
    List<Call> abandoned = new ArrayList<>();
    synchronized (this) {
      while (!waiting.isEmpty()) {
        abandoned.add(waiting.poll());
      }
    }
    DbException stopping =
        DbException.withMessageSuffix(ErrorCode.SERVICE_UNAVAILABLE, "the proxy is stopping");
    abandoned.forEach(call -> call.response().completeExceptionally(stopping));
  }
}
