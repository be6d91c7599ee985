package io.elanus.sim;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Loop;
import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.engine.storage.meta.LeaseId;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.meta.RangeResult;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.engine.storage.meta.TxnResult;
import io.elanus.engine.storage.meta.Watch;
import io.elanus.engine.storage.meta.WatchEvent;
import io.elanus.engine.storage.meta.WatchListener;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Supplier;

/// One process's connection to the metadata store. Requests arrive in order after a random latency.
/// A request fails with an unknown outcome if the network is partitioned or its response is lost.
///
/// Confined to the simulation thread.
final class SimMetaStore implements MetaStore {
  /// The store's address in the [SimNetwork].
  static final String HOST = "meta";

  private static final Duration TIMEOUT = Duration.ofSeconds(2);

  private final MetaStore store;
  private final SimScheduler scheduler;
  private final SimNetwork network;
  private final SimMachine machine;
  private final Mutation mutation;
  private final Loop responses;

  /// The time at which the latest request reaches the store. The next one arrives strictly later.
  private long lastArrivalNanos;

  SimMetaStore(
      MetaStore store,
      SimScheduler scheduler,
      SimNetwork network,
      SimMachine machine,
      Mutation mutation) {
    this.mutation = mutation;
    this.store = store;
    this.scheduler = scheduler;
    this.network = network;
    this.machine = machine;
    this.responses = machine.blockingLoop("meta", Integer.MAX_VALUE);
  }

  private boolean isPartitioned() {
    return network.isPartitioned(machine.name(), HOST);
  }

  private <T> CompletableFuture<T> send(Supplier<CompletableFuture<T>> request) {
    CompletableFuture<T> response = new CompletableFuture<>();
    if (isPartitioned()) {
      fail(response);
      return response;
    }
    lastArrivalNanos =
        Math.max(
            lastArrivalNanos + 1,
            scheduler.nowNanos() + network.storeLatencyNanos(machine.name(), HOST));
    scheduler.after(
        lastArrivalNanos - scheduler.nowNanos(),
        () -> {
          if (isPartitioned()) {
            fail(response);
            return;
          }
          Futures.onComplete(
              request.get(),
              (value, failure) -> {
                if (isPartitioned() || network.shouldDropResponse()) {
                  fail(response);
                  return;
                }
                scheduler.after(
                    network.latencyNanos(),
                    () ->
                        responses.execute(() -> {
                          if (failure == null) {
                            response.complete(value);
                          } else {
                            response.completeExceptionally(failure);
                          }
                        }));
              });
        });
    return response;
  }

  private void fail(CompletableFuture<?> response) {
    scheduler.after(
        TIMEOUT.toNanos(),
        () ->
            responses.execute(() ->
                response.completeExceptionally(
                    DbException.withMessageSuffix(
                        ErrorCode.IO_FAILED, "the metadata store is unreachable"))));
  }

  @Override
  public CompletableFuture<Optional<KeyValue>> get(String key) {
    return send(() -> store.get(key));
  }

  @Override
  public CompletableFuture<RangeResult> range(KeyRange range, int limit) {
    return send(() -> store.range(range, limit).thenApply(mutation::mutateRange));
  }

  @Override
  public CompletableFuture<TxnResult> txn(Txn txn) {
    return send(() -> store.txn(mutation.mutateTxn(txn)));
  }

  /// Delivers events in order after a random latency. A partition delays events but does not cancel
  /// the watch.
  @Override
  public CompletableFuture<Watch> watch(String prefix, Executor executor, WatchListener listener) {
    long[] lastDeliveryNanos = {0};
    Executor delayed = task -> deliver(prefix, lastDeliveryNanos, executor, task);
    return send(
        () -> store.watch(prefix, delayed, prefix.isEmpty() ? mutated(listener) : listener));
  }

  private WatchListener mutated(WatchListener listener) {
    return new WatchListener() {
      @Override
      public void onEvents(List<WatchEvent> events) {
        listener.onEvents(
            events.stream().filter(event -> !mutation.hidesFromCheckpoint(event.key())).toList());
      }

      @Override
      public void onLost(Throwable reason) {
        listener.onLost(reason);
      }
    };
  }

  private boolean dropsEvents(String prefix) {
    return mutation == Mutation.ASSIGNMENT_EVENTS_ARE_LOST && prefix.startsWith("balance/");
  }

  /// Schedules a watch event after the previous one. `lastDeliveryNanos` is a mutable cell with the
  /// watch's latest delivery time.
  private void deliver(String prefix, long[] lastDeliveryNanos, Executor executor, Runnable task) {
    lastDeliveryNanos[0] =
        Math.max(lastDeliveryNanos[0] + 1, scheduler.nowNanos() + network.latencyNanos());
    scheduler.after(
        lastDeliveryNanos[0] - scheduler.nowNanos(),
        () -> arrive(prefix, lastDeliveryNanos, executor, task));
  }

  private void arrive(String prefix, long[] lastDeliveryNanos, Executor executor, Runnable task) {
    if (machine.isDead() || dropsEvents(prefix)) {
      return;
    }
    if (isPartitioned()) {
      lastDeliveryNanos[0] =
          Math.max(lastDeliveryNanos[0], scheduler.nowNanos() + TIMEOUT.toNanos());
      scheduler.after(TIMEOUT.toNanos(), () -> arrive(prefix, lastDeliveryNanos, executor, task));
      return;
    }
    executor.execute(task);
  }

  @Override
  public CompletableFuture<LeaseId> grantLease(Duration ttl) {
    Duration effectiveTtl = mutation == Mutation.LEASES_NEVER_EXPIRE ? Duration.ofDays(1) : ttl;
    return send(() -> store.grantLease(effectiveTtl));
  }

  @Override
  public CompletableFuture<Void> keepAlive(LeaseId lease) {
    if (network.hasLateKeepAlives(machine.name())) {
      CompletableFuture<Void> late = new CompletableFuture<>();
      Futures.detach("a late keepalive", send(() -> store.keepAlive(lease)));
      fail(late);
      return late;
    }
    return send(() ->
        mutation == Mutation.EXPIRED_LEASES_ARE_RENEWED
            ? store.keepAlive(lease).exceptionally(_ -> null)
            : store.keepAlive(lease));
  }

  @Override
  public CompletableFuture<Void> revokeLease(LeaseId lease) {
    return send(() -> store.revokeLease(lease));
  }

  @Override
  public void close() {}
}
