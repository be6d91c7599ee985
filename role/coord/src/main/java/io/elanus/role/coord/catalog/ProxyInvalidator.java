package io.elanus.role.coord.catalog;

import io.elanus.base.id.CollectionId;
import io.elanus.base.id.NodeId;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Loop;
import io.elanus.base.loop.RetryPolicy;
import io.elanus.base.loop.Scheduler;
import io.elanus.base.loop.Threads;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.ExponentialBackoff;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.ProxyCacheService;
import io.elanus.wire.service.ProxyCacheService.InvalidateCache;
import io.elanus.wire.service.ServiceRegistry;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Invalidates the metadata cache of every proxy before a DDL responds (rule R-11).
///
/// This includes proxies that have just joined, and proxies that are partitioned from the
/// coordinator but may still serve clients. A proxy whose session has expired is skipped because it
/// rejects requests. The failure detector evicts a proxy that the coordinator cannot reach (rule
/// R-27), which bounds the delay.
public final class ProxyInvalidator {
  private static final Logger log = LoggerFactory.getLogger(ProxyInvalidator.class);
  private static final Duration RESPONSE_TIMEOUT = Duration.ofSeconds(3);
  private static final ExponentialBackoff BACKOFF =
      new ExponentialBackoff(Duration.ofMillis(10), Duration.ofMillis(100));

  private final ServiceRegistry<ProxyCacheService> proxies;
  private final Threads threads;
  private final Scheduler scheduler;

  public ProxyInvalidator(ServiceRegistry<ProxyCacheService> proxies, Threads threads, Loop loop) {
    this.proxies = proxies;
    this.threads = threads;
    this.scheduler = Scheduler.onLoop(threads, loop);
  }

  /// Invalidates a collection or a database. Completes when every live proxy has confirmed; never
  /// fails.
  public CompletableFuture<Void> invalidate(String database, List<String> names, CollectionId id) {
    return invalidate(new InvalidateCache(database, names, id));
  }

  /// Invalidates cached credentials and privileges.
  CompletableFuture<Void> invalidateRbac() {
    return invalidate(InvalidateCache.ACCESS);
  }

  /// Invalidates all cached metadata. Used at startup, because the previous coordinator may have
  /// crashed between a change and its invalidation.
  public CompletableFuture<Void> invalidateEverything() {
    return invalidate(InvalidateCache.EVERYTHING);
  }

  private CompletableFuture<Void> invalidate(InvalidateCache request) {
    Round round = new Round(request, ConcurrentHashMap.newKeySet());
    return scheduler.retry(() -> send(round), (cause, retries) -> onFailure(round, cause, retries));
  }

  /// The state of one invalidation across retries.
  private record Round(InvalidateCache request, Set<NodeId> confirmed) {}

  /// Makes one attempt to have all proxies confirm. A late response counts in the next attempt.
  private CompletableFuture<Void> send(Round round) {
    Deadline deadline = Deadline.after(threads.clock(), RESPONSE_TIMEOUT);
    CallContext context = new CallContext(deadline, "invalidate-" + round.request().collectionId());
    return scheduler.withDeadline(
        deadline, proxies.refresh().thenCompose(_ -> sendToUnconfirmed(context, round)));
  }

  private Duration onFailure(Round round, Throwable cause, int retries) {
    List<NodeId> unconfirmed =
        proxies.nodes().stream().filter(node -> !round.confirmed().contains(node)).toList();
    if (RetryPolicy.isWorthLogging(retries + 1)) {
      log.atWarn()
          .addKeyValue("proxies", unconfirmed)
          .addKeyValue("attempt", retries + 1)
          .setCause(cause)
          .log("some proxies did not confirm cache invalidation, retrying");
    }
    return BACKOFF.delay(retries);
  }

  private CompletableFuture<Void> sendToUnconfirmed(CallContext context, Round round) {
    List<CompletableFuture<?>> responses = new ArrayList<>(1);
    for (NodeId node : proxies.nodes()) {
      if (!round.confirmed().contains(node)) {
        responses.add(
            Futures.call(() -> proxies.node(node).invalidate(context, round.request()))
                .thenRun(() -> round.confirmed().add(node)));
      }
    }
    return Futures.allOf(responses);
  }
}
