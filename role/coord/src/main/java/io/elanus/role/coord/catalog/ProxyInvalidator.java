package io.elanus.role.coord.catalog;

import io.elanus.base.id.CollectionId;
import io.elanus.base.id.NodeId;
import io.elanus.base.loop.Loop;
import io.elanus.base.loop.Threads;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.ExponentialBackoff;
import io.elanus.role.coord.context.Waits;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.NodeLinks;
import io.elanus.wire.service.ProxyCacheService;
import io.elanus.wire.service.ProxyCacheService.InvalidateCache;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Makes every proxy forget what a DDL changed, before the DDL answers (rule R-11): also one that
/// came just now, and one that is cut off from here but may well reach its clients. Only a proxy
/// whose session has ended is left out, for it refuses its clients by itself; one that doesn't
/// confirm for [#EVICTION_TIMEOUT] after it was first asked is dismissed, so that it delays DDL by
/// a bound only.
///
/// Thread-safe: stateless.
public final class ProxyInvalidator {
  private static final Logger log = LoggerFactory.getLogger(ProxyInvalidator.class);
  private static final Duration RESPONSE_TIMEOUT = Duration.ofSeconds(3);
  private static final Duration EVICTION_TIMEOUT = Duration.ofSeconds(10);
  private static final ExponentialBackoff BACKOFF =
      new ExponentialBackoff(Duration.ofMillis(10), Duration.ofMillis(500));

  private final NodeLinks<ProxyCacheService> proxies;
  private final Threads threads;
  private final Executor timeouts;

  public ProxyInvalidator(NodeLinks<ProxyCacheService> proxies, Threads threads, Loop loop) {
    this.proxies = proxies;
    this.threads = threads;
    this.timeouts = Waits.unlessClosed(loop);
  }

  /// Completes when no proxy uses what it knew before. Never fails.
  public CompletableFuture<Void> invalidate(String database, List<String> names, CollectionId id) {
    return invalidate(new InvalidateCache(database, names, id));
  }

  /// The same for who may log in.
  CompletableFuture<Void> invalidateRbac() {
    return invalidate(InvalidateCache.ACCESS);
  }

  /// The same for all that proxies know: what an earlier coordinator changed, it may not have told.
  public CompletableFuture<Void> invalidateEverything() {
    return invalidate(InvalidateCache.EVERYTHING);
  }

  private CompletableFuture<Void> invalidate(InvalidateCache request) {
    Round round =
        new Round(
            request,
            ConcurrentHashMap.newKeySet(),
            new ConcurrentHashMap<>(),
            new CompletableFuture<>());
    send(round, 0);
    return round.done();
  }

  /// `evictionDeadlines` says until when each proxy that was asked may stay silent.
  private record Round(
      InvalidateCache request,
      Set<NodeId> confirmed,
      Map<NodeId, Deadline> evictionDeadlines,
      CompletableFuture<Void> done) {}

  /// Asks those that haven't confirmed, until all have. A late answer counts in the next round.
  private void send(Round round, int attempt) {
    Deadline deadline = Deadline.after(threads.clock(), RESPONSE_TIMEOUT);
    CallContext context = new CallContext(deadline, "invalidate-" + round.request().collectionId());
    CompletableFuture<Void> all =
        proxies.refresh().thenCompose(_ -> sendToUnconfirmed(context, round));
    Waits.until(deadline, threads, timeouts, all)
        .whenComplete((_, failure) -> {
          if (failure == null) {
            round.done().complete(null);
            return;
          }
          List<NodeId> unconfirmed =
              proxies.nodes().stream().filter(node -> !round.confirmed().contains(node)).toList();
          if (attempt % 10 == 0) {
            log.atWarn()
                .addKeyValue("proxies", unconfirmed)
                .addKeyValue("attempt", attempt + 1)
                .setCause(failure)
                .log("not every proxy confirmed the invalidation of its cache, asking again");
          }
          unconfirmed.stream()
              .filter(node ->
                  round
                      .evictionDeadlines()
                      .getOrDefault(node, Deadline.NONE)
                      .hasPassed(threads.clock()))
              .forEach(proxies::evict);
          Duration delay = BACKOFF.delay(attempt);
          threads.timers().after(delay, timeouts, () -> send(round, attempt + 1));
        });
  }

  private CompletableFuture<Void> sendToUnconfirmed(CallContext context, Round round) {
    List<CompletableFuture<?>> responses = new ArrayList<>(1);
    for (NodeId node : proxies.nodes()) {
      if (!round.confirmed().contains(node)) {
        round
            .evictionDeadlines()
            .putIfAbsent(node, Deadline.after(threads.clock(), EVICTION_TIMEOUT));
        responses.add(
            send(node, context, round.request()).thenRun(() -> round.confirmed().add(node)));
      }
    }
    return CompletableFuture.allOf(responses.toArray(CompletableFuture[]::new));
  }

  private CompletableFuture<?> send(NodeId node, CallContext context, InvalidateCache request) {
    try {
      return proxies.node(node).invalidate(context, request);
    } catch (RuntimeException e) {
      return CompletableFuture.failedFuture(e);
    }
  }
}
