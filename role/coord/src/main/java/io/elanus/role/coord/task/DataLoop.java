package io.elanus.role.coord.task;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Loop;
import io.elanus.base.loop.Scheduler;
import io.elanus.base.loop.Tasks;
import io.elanus.base.loop.Threads;
import io.elanus.base.time.Clock;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.Timers;
import io.elanus.role.coord.context.Invariants;
import io.elanus.wire.service.CallContext;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BiConsumer;
import java.util.function.BooleanSupplier;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// The coordinator's *data loop*: the event loop of `DataCoord`, `QueryCoord` and `ImportCoord`.
/// Remote calls, blocking work and timers run off the loop, and end in futures that complete on it.
///
/// Thread-safe.
public final class DataLoop {

  private final Loop loop;
  private final Scheduler scheduler;

  /// Fails calls on the timer's thread, since their outcome is posted to the loop anyway.
  private final Scheduler timeouts;

  private final Timers timers;
  private final Clock clock;
  private final Executor blocking;
  private final Invariants invariants;
  private final AtomicInteger pendingEvents = new AtomicInteger();
  private volatile boolean closed;

  private DataLoop(Threads threads, Loop loop, Executor blocking, Invariants invariants) {
    this.loop = loop;
    this.scheduler = Scheduler.onLoop(threads, loop);
    this.timeouts = Scheduler.on(threads, Runnable::run);
    this.timers = threads.timers();
    this.clock = threads.clock();
    this.blocking = blocking;
    this.invariants = invariants;
  }

  /// Creates a loop whose mailbox holds at most `mailboxBound` tasks.
  public static DataLoop of(Threads threads, String name, int mailboxBound, Invariants invariants) {
    return new DataLoop(
        threads, threads.loop(name, mailboxBound), threads.blocking(name), invariants);
  }

  /// Returns the checks for the state that is confined to this loop.
  public Invariants invariants() {
    return invariants;
  }

  /// Returns the scheduler whose delayed steps run on this loop.
  public Scheduler scheduler() {
    return scheduler;
  }

  public Clock clock() {
    return clock;
  }

  public long nanoTime() {
    return clock.nanoTime();
  }

  public long wallMs() {
    return clock.wallMs();
  }

  /// Runs a request on the loop.
  ///
  /// @return the request's result. Fails with TOO_MANY_REQUESTS if the mailbox is full, or
  ///   SERVICE_UNAVAILABLE after [#close].
  public <T> CompletableFuture<T> submit(Supplier<CompletableFuture<T>> request) {
    CompletableFuture<T> response = new CompletableFuture<>();
    Tasks.executeOrFail(
        loop::runOrExecute,
        () -> respond(request, response),
        rejected -> response.completeExceptionally(closed ? stopping() : rejected));
    return response;
  }

  /// Like [#submit], for a request that completes in one step.
  public <T> CompletableFuture<T> supply(Supplier<T> request) {
    return submit(() -> CompletableFuture.completedFuture(request.get()));
  }

  /// Like [#supply], for a request without a result.
  public CompletableFuture<Void> run(Runnable request) {
    return submit(() -> {
      request.run();
      return CompletableFuture.completedFuture(null);
    });
  }

  private static DbException stopping() {
    return DbException.withMessageSuffix(ErrorCode.SERVICE_UNAVAILABLE, "coordinator is stopping");
  }

  private static <T> void respond(
      Supplier<CompletableFuture<T>> request, CompletableFuture<T> response) {
    try {
      Futures.onComplete(
          request.get(),
          (value, failure) ->
              Futures.complete(response, value, failure == null ? null : Futures.errorOf(failure)));
    } catch (DbException e) {
      response.completeExceptionally(e);
    }
  }

  /// Runs `event` on the loop, retrying while the mailbox is full. Discards it after [#close].
  public void post(Runnable event) {
    loop.post(counted(event), timers);
  }

  /// Like [#post], after `delay`.
  void postAfter(Duration delay, Runnable event) {
    scheduler.schedule(delay, counted(event));
  }

  private Runnable counted(Runnable event) {
    pendingEvents.incrementAndGet();
    return () -> {
      pendingEvents.decrementAndGet();
      event.run();
    };
  }

  /// Returns whether a posted event has yet to run. Between two of its steps, a workflow may exist
  /// only as such an event.
  public boolean hasPendingEvents() {
    return pendingEvents.get() > 0;
  }

  /// Runs `task` on the loop after `delay`.
  public Timers.Cancellable schedule(Duration delay, Runnable task) {
    return scheduler.schedule(delay, task);
  }

  /// Returns a future that mirrors `future` but completes in a new task on the loop. It fails only
  /// with a [DbException].
  public <T> CompletableFuture<T> onLoop(CompletableFuture<T> future) {
    CompletableFuture<T> result = new CompletableFuture<>();
    finish(future, (value, error) -> Futures.complete(result, value, error));
    return result;
  }

  /// Ends a chain of futures: passes the value, or else the error, to `last` in a new task on the
  /// loop. What `last` throws is a fault, whereas a future would swallow it.
  public <T> void finish(CompletableFuture<T> future, BiConsumer<T, @Nullable DbException> last) {
    Futures.onComplete(
        future,
        (value, failure) ->
            post(() -> last.accept(value, failure == null ? null : Futures.errorOf(failure))));
  }

  /// Calls another role. The future completes [on the loop][#onLoop]. After `timeout` it fails with
  /// DEADLINE_EXCEEDED, and a late response is discarded.
  ///
  /// @param description identifies the call in logs and error messages
  public <T> CompletableFuture<T> rpc(
      String description, Duration timeout, Function<CallContext, CompletableFuture<T>> call) {
    CallContext context = new CallContext(Deadline.after(clock, timeout), description);
    return onLoop(withTimeout(description, timeout, Futures.call(() -> call.apply(context))));
  }

  /// Like the other `rpc`, but the future fails as soon as `cancellation` is cancelled. The callee
  /// is cancelled then, and also when the call fails or times out.
  public <T> CompletableFuture<T> rpc(
      String description,
      Duration timeout,
      Cancellation cancellation,
      Function<CallContext, CompletableFuture<T>> call) {
    Cancellation callee = new Cancellation();
    CallContext context =
        new CallContext(Deadline.after(clock, timeout), description).withCancellation(callee);
    CompletableFuture<T> response = new CompletableFuture<>();
    Cancellation.Registration registration = cancellation.onCancel(response::completeExceptionally);
    if (!response.isDone()) {
      Futures.forward(Futures.call(() -> call.apply(context)), response);
    }
    return onLoop(
        withTimeout(description, timeout, response)
            .whenComplete((_, failure) -> {
              registration.close();
              if (failure != null) {
                callee.cancel(Futures.errorOf(failure));
              }
            }));
  }

  private <T> CompletableFuture<T> withTimeout(
      String description, Duration timeout, CompletableFuture<T> response) {
    return timeouts.withTimeout(
        timeout,
        response,
        () ->
            DbException.withMessageSuffix(
                ErrorCode.DEADLINE_EXCEEDED, description + " took more than " + timeout));
  }

  /// Runs `task` on a thread that may block. The future does not complete on the loop.
  public <T> CompletableFuture<T> blocking(Supplier<T> task) {
    return Futures.submit(blocking, task);
  }

  /// Tests `condition` on the loop at each `interval`. The future completes on the loop: with true
  /// as soon as the condition holds, or with false after `maxWait`.
  public CompletableFuture<Boolean> poll(
      Duration interval, Duration maxWait, BooleanSupplier condition) {
    CompletableFuture<Boolean> met = new CompletableFuture<>();
    Deadline deadline = Deadline.after(clock, maxWait);
    post(() ->
        Futures.forward(scheduler.poll(interval, condition, () -> deadline.hasPassed(clock)), met));
    return met;
  }

  /// Rejects all further work.
  public void close() {
    closed = true;
    loop.close();
  }
}
