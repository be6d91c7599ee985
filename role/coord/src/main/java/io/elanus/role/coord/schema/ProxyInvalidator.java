package io.elanus.role.coord.schema;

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
/// confirm for [#PATIENCE] after it was first asked is dismissed, so that it delays DDL by a bound
/// only.
///
/// Thread-safe: stateless.
final class ProxyInvalidator {
  private static final Logger log = LoggerFactory.getLogger(ProxyInvalidator.class);
  private static final Duration ANSWER_WITHIN = Duration.ofSeconds(3);
  private static final Duration PATIENCE = Duration.ofSeconds(10);
  private static final ExponentialBackoff BACKOFF =
      new ExponentialBackoff(Duration.ofMillis(10), Duration.ofMillis(500));

  private final NodeLinks<ProxyCacheService> proxies;
  private final Threads threads;
  private final Executor timeouts;

  ProxyInvalidator(NodeLinks<ProxyCacheService> proxies, Threads threads, Loop loop) {
    this.proxies = proxies;
    this.threads = threads;
    this.timeouts = Waits.unlessClosed(loop);
  }

  /// Completes when no proxy uses what it knew before. Never fails.
  CompletableFuture<Void> invalidate(String database, List<String> names, CollectionId id) {
    return invalidate(new InvalidateCache(database, names, id));
  }

  /// The same for who may log in.
  CompletableFuture<Void> invalidateAccess() {
    return invalidate(InvalidateCache.ACCESS);
  }

  /// The same for all that proxies know: what an earlier coordinator changed, it may not have told.
  CompletableFuture<Void> invalidateEverything() {
    return invalidate(InvalidateCache.EVERYTHING);
  }

  private CompletableFuture<Void> invalidate(InvalidateCache request) {
    Round first =
        new Round(
            request,
            ConcurrentHashMap.newKeySet(),
            new ConcurrentHashMap<>(),
            new CompletableFuture<>());
    tell(first, 0);
    return first.forgotten();
  }

  /// `patience` says until when each proxy that was asked may stay silent.
  private record Round(
      InvalidateCache request,
      Set<NodeId> confirmed,
      Map<NodeId, Deadline> patience,
      CompletableFuture<Void> forgotten) {}

  /// Asks those that haven't confirmed, until all have. A late answer counts in the next round.
  private void tell(Round round, int attempt) {
    Deadline deadline = Deadline.after(threads.clock(), ANSWER_WITHIN);
    CallContext context = new CallContext(deadline, "invalidate-" + round.request().collectionId());
    CompletableFuture<Void> all = proxies.refresh().thenCompose(_ -> tellAll(context, round));
    Waits.until(deadline, threads, timeouts, all)
        .whenComplete((_, failure) -> {
          if (failure == null) {
            round.forgotten().complete(null);
            return;
          }
          List<NodeId> silent =
              proxies.nodes().stream().filter(node -> !round.confirmed().contains(node)).toList();
          if (attempt % 10 == 0) {
            log.atWarn()
                .addKeyValue("proxies", silent)
                .addKeyValue("attempt", attempt + 1)
                .setCause(failure)
                .log("not every proxy confirmed the invalidation of its cache, asking again");
          }
          silent.stream()
              .filter(node ->
                  round.patience().getOrDefault(node, Deadline.NONE).hasPassed(threads.clock()))
              .forEach(proxies::dismiss);
          Duration pause = BACKOFF.delay(attempt);
          threads.timers().after(pause, timeouts, () -> tell(round, attempt + 1));
        });
  }

  private CompletableFuture<Void> tellAll(CallContext context, Round round) {
    List<CompletableFuture<?>> answers = new ArrayList<>(1);
    for (NodeId node : proxies.nodes()) {
      if (!round.confirmed().contains(node)) {
        round.patience().putIfAbsent(node, Deadline.after(threads.clock(), PATIENCE));
        answers.add(
            tell(node, context, round.request()).thenRun(() -> round.confirmed().add(node)));
      }
    }
    return CompletableFuture.allOf(answers.toArray(CompletableFuture[]::new));
  }

  private CompletableFuture<?> tell(NodeId node, CallContext context, InvalidateCache request) {
    try {
      return proxies.node(node).invalidate(context, request);
    } catch (RuntimeException e) {
      return CompletableFuture.failedFuture(e);
    }
  }
}
