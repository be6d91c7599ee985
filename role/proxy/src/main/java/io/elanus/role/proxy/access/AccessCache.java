package io.elanus.role.proxy.access;

import io.elanus.base.loop.Futures;
import io.elanus.base.loop.LoopThread;
import io.elanus.base.time.Clock;
import io.elanus.base.time.Deadline;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/// Caches the coordinator's users and grants. They are loaded lazily, and again after each
/// [#clear]. A load that is in flight during a clear serves only the requests already waiting for
/// it.
///
/// Thread-safe.
final class AccessCache {
  private static final Duration LOAD_TIMEOUT = Duration.ofSeconds(10);

  private final CatalogService catalog;
  private final Clock clock;

  /// The loaded snapshot or its load in flight; null if the next request has to start a load.
  private final AtomicReference<@Nullable CompletableFuture<RbacSnapshot>> current =
      new AtomicReference<>();

  AccessCache(CatalogService catalog, Clock clock) {
    this.catalog = catalog;
    this.clock = clock;
  }

  CompletableFuture<RbacSnapshot> get(CallContext context) {
    CompletableFuture<RbacSnapshot> cached = current.get();
    if (cached != null) {
      return cached;
    }
    CompletableFuture<RbacSnapshot> pending = new CompletableFuture<>();
    if (!current.compareAndSet(null, pending)) {
      return get(context);
    }
    // The load is shared, so it must not inherit one caller's deadline.
    CallContext loadContext =
        new CallContext(Deadline.after(clock, LOAD_TIMEOUT), context.requestId());
    Futures.onComplete(
        load(loadContext),
        (snapshot, failure) -> {
          if (failure == null) {
            pending.complete(snapshot);
          } else {
            current.compareAndSet(pending, null);
            pending.completeExceptionally(failure);
          }
        },
        LoopThread::offload);
    return pending;
  }

  private CompletableFuture<RbacSnapshot> load(CallContext context) {
    return Futures.call(() -> catalog.access(context, new CatalogService.FindAccess()))
        .thenApply(RbacSnapshot::new);
  }

  /// Returns whether the cache has not been cleared since [#get] returned `snapshot`.
  @SuppressWarnings("ReferenceEquality") // Each load has its own future.
  boolean isCurrent(CompletableFuture<RbacSnapshot> snapshot) {
    return snapshot == current.get();
  }

  void clear() {
    current.set(null);
  }
}
