package io.elanus.role.proxy.access;

import io.elanus.base.time.Clock;
import io.elanus.base.time.Deadline;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/// What the coordinator knows of users and their rights, asked for once and again after each
/// [#clear]. As in the cache of collections, a fill that was under way then serves nobody who comes
/// later.
///
/// Thread-safe: by the one reference.
final class AccessCache {
  private static final Duration FILL_TIMEOUT = Duration.ofSeconds(10);

  private final CatalogService catalog;
  private final Clock clock;
  private final AtomicReference<@Nullable CompletableFuture<Policies>> current =
      new AtomicReference<>();

  AccessCache(CatalogService catalog, Clock clock) {
    this.catalog = catalog;
    this.clock = clock;
  }

  CompletableFuture<Policies> get(CallContext context) {
    CompletableFuture<Policies> known = current.get();
    if (known != null) {
      return known;
    }
    CompletableFuture<Policies> fill = new CompletableFuture<>();
    if (!current.compareAndSet(null, fill)) {
      return get(context);
    }
    // Others join this fill, so it gets time of its own, not what one caller has left.
    CallContext own = new CallContext(Deadline.after(clock, FILL_TIMEOUT), context.requestId());
    ask(own)
        .whenComplete((policies, failure) -> {
          if (failure == null) {
            fill.complete(policies);
          } else {
            current.compareAndSet(fill, null);
            fill.completeExceptionally(failure);
          }
        });
    return fill;
  }

  private CompletableFuture<Policies> ask(CallContext context) {
    try {
      return catalog.access(context, new CatalogService.FindAccess()).thenApply(Policies::new);
    } catch (RuntimeException e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  /// Returns whether no change was announced since [#get] returned `policies`.
  @SuppressWarnings("ReferenceEquality") // Each fill has its own future.
  boolean isCurrent(CompletableFuture<Policies> policies) {
    return policies == current.get();
  }

  void clear() {
    current.set(null);
  }
}
