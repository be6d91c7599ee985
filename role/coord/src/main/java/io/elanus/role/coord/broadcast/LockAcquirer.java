package io.elanus.role.coord.broadcast;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.InvariantViolation;
import io.elanus.base.id.BroadcastId;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Loop;
import io.elanus.base.loop.Scheduler;
import io.elanus.base.loop.Threads;
import io.elanus.base.time.Timers;
import io.elanus.role.coord.broadcast.BroadcasterDeps.ClusterRole;
import io.elanus.role.coord.context.Invariants;
import io.elanus.wire.message.ResourceKey;
import io.elanus.wire.service.CallContext;
import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// The Lock phase of a broadcast (rules B-02, B-10). Adds deadlines, cancellation and the cluster
/// role check to a [ResourceLockTable].
///
/// Confined to the broadcaster's event loop.
final class LockAcquirer {
  private static final class Waiter {
    final ClusterRole requiredRole;
    final long startNanos;
    final CompletableFuture<ResourceLockTable.Request> result = new CompletableFuture<>();

    /// Null until [ResourceLockTable#acquire] has returned.
    ResourceLockTable.@Nullable Request request;

    Timers.@Nullable Cancellable timeout;

    Waiter(ClusterRole requiredRole, long startNanos) {
      this.requiredRole = requiredRole;
      this.startNanos = startNanos;
    }
  }

  private final Threads threads;
  private final Scheduler scheduler;
  private final Supplier<ClusterRole> role;
  private final BroadcasterMetrics metrics;
  private final ResourceLockTable table;
  private final Set<Waiter> waiters = new LinkedHashSet<>();
  private boolean stopped;

  LockAcquirer(
      Threads threads,
      Loop loop,
      Supplier<ClusterRole> role,
      BroadcasterMetrics metrics,
      Invariants invariants) {
    this.table = new ResourceLockTable(invariants);
    this.threads = threads;
    this.scheduler = Scheduler.onLoop(threads, loop);
    this.role = role;
    this.metrics = metrics;
  }

  /// Acquires `keys`, which must be [normalized][ResourceKeys#normalize].
  ///
  /// @return the held locks, which the caller must release. Fails with DEADLINE_EXCEEDED if they
  ///   are not granted in time, with the reason if the request is cancelled while it waits, with
  ///   UNEXPECTED if the cluster does not have `requiredRole`, or with SERVICE_UNAVAILABLE after
  ///   [#stop].
  CompletableFuture<ResourceLockTable.Request> acquire(
      CallContext context, List<ResourceKey> keys, ClusterRole requiredRole) {
    if (stopped) {
      return CompletableFuture.failedFuture(Broadcaster.closedError());
    }
    if (context.deadline().hasPassed(threads.clock())) {
      return CompletableFuture.failedFuture(DbException.of(ErrorCode.DEADLINE_EXCEEDED));
    }
    Waiter waiter = new Waiter(requiredRole, threads.clock().nanoTime());
    ResourceLockTable.Request request =
        table.acquire(
            keys,
            context.requestId(),
            () -> {
              // An uncontended grant runs this before acquire returns; that case is handled below.
              if (waiter.request != null) {
                onGranted(waiter, waiter.request);
              }
            });
    waiter.request = request;
    request.requestedNanos = waiter.startNanos;
    if (request.holdsAll()) {
      onGranted(waiter, request);
      return waiter.result;
    }
    waiters.add(waiter);
    if (!context.deadline().isNone()) {
      waiter.timeout =
          scheduler.schedule(
              context.deadline().remaining(threads.clock()),
              () -> abandon(waiter, request, DbException.of(ErrorCode.DEADLINE_EXCEEDED)));
    }
    Cancellation.Registration registration =
        context
            .cancellation()
            .onCancel(reason ->
                scheduler.schedule(Duration.ZERO, () -> abandon(waiter, request, reason)));
    Futures.onComplete(waiter.result, (_, _) -> registration.close());
    return waiter.result;
  }

  private void abandon(Waiter waiter, ResourceLockTable.Request request, DbException reason) {
    if (waiters.remove(waiter)) {
      request.release();
      waiter.result.completeExceptionally(reason);
    }
  }

  private void onGranted(Waiter waiter, ResourceLockTable.Request request) {
    waiters.remove(waiter);
    if (waiter.timeout != null) {
      waiter.timeout.cancel();
    }
    // The role is checked only now, because the broadcast that this request waited for may have
    // changed it. A further change needs the exclusive cluster key, and every request holds that
    // key at least shared, so the role is stable until the locks are released (rule B-02).
    if (stopped || role.get() != waiter.requiredRole) {
      request.release();
      waiter.result.completeExceptionally(
          stopped ? Broadcaster.closedError() : wrongRole(waiter.requiredRole));
      return;
    }
    metrics.recordLockWait(threads.clock().nanoTime() - waiter.startNanos);
    waiter.result.complete(request);
  }

  private static DbException wrongRole(ClusterRole requiredRole) {
    return DbException.withExactMessage(
        ErrorCode.UNEXPECTED,
        switch (requiredRole) {
          case PRIMARY -> "cluster is not primary, cannot do any DDL/DCL";
          case SECONDARY ->
              "cluster is not secondary: force promote can only be used on secondary clusters, and the current cluster is primary";
        });
  }

  /// Reacquires the locks of a recovered task without waiting.
  ///
  /// @throws InvariantViolation if another recovered task holds a conflicting key (rule B-30)
  ResourceLockTable.Request reacquire(BroadcastId id, List<ResourceKey> keys) {
    ResourceLockTable.Request request = table.tryAcquire(keys, "recovered " + id);
    if (request == null) {
      throw new InvariantViolation(
          "broadcast " + id + " needs keys that another unfinished broadcast holds: " + keys);
    }
    return request;
  }

  List<LockView> heldLocks() {
    return table.views();
  }

  /// Returns the blocked requests, longest wait first.
  List<LockWaitView> waits() {
    long now = threads.clock().nanoTime();
    return waiters.stream()
        .map(waiter ->
            LockWaitView.of(Objects.requireNonNull(waiter.request), now - waiter.startNanos))
        .toList();
  }

  /// Fails all waiting and future requests.
  void stop() {
    stopped = true;
    List.copyOf(waiters)
        .forEach(waiter -> waiter.result.completeExceptionally(Broadcaster.closedError()));
    waiters.clear();
  }
}
